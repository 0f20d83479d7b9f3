using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.HostGuard;

/// <summary>
/// Keeps L3 and L3S containers from their own host. ipvlan delivers their packets through the loopback link, which
/// every firewall trusts.
/// </summary>
/// <param name="Change">The operation that corrects the installed table, or null if that is as desired.</param>
public sealed record DesiredHostGuard(SetHostGuard? Change) : IDesiredFeature
{
    public static ValueList<Prefix> GetSubnets(HostView view) =>
        [
            .. view
                .Networks.Values.Select(n => n.Spec)
                .Where(IsGuarded)
                .SelectMany(spec => spec!.Subnets, (_, subnet) => subnet.Prefix)
                .OrderBy(subnet => subnet.First),
        ];

    public static bool IsGuarded(NetworkSpec? spec) =>
        spec is { IsRouted: true, IsIsolated: false, HasNat: false, HasHostAccess: false, Parents.InContainer: false };

    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available) =>
        new() { BeforeParents = Change is null ? [] : [Change] };
}

/// <summary>Writes the table that drops the packets from these subnets to the host, or deletes it for none.</summary>
public sealed record SetHostGuard(ValueList<Prefix> Subnets) : KernelOp
{
    /// <summary>The name of the table, in the <c>inet</c> family.</summary>
    public const string Table = "ipvland_host";

    public override string ToString() => $"nft {(Subnets.IsEmpty ? "delete" : "add")} table inet {Table}";
}

/// <summary>The host guard's part of <see cref="IKernel"/>.</summary>
public interface IHostGuardKernel
{
    bool IsInstalled(SetHostGuard guard);
}
