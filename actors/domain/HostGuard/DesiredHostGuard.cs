using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.HostGuard;

/// <summary>
/// Keeps L3 and L3S containers from their own host. ipvlan delivers their packets through the loopback link, which
/// every firewall trusts. Also keeps masqueraded clients from other hosts' tunnels, which trust this host's address.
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

    /// <summary>Returns whether a macvlan network's parent is a bridge, or a VLAN on one.</summary>
    public static bool HasMacvlanOnBridge(HostView view, ObservedKernel observed) =>
        view.Networks.Values.Any(network =>
            network is { Spec: { HasOwnMacs: true, HasNat: false, Parents.InContainer: false }, Parent: { } parent }
            && observed.Link(parent.Base ?? parent.Name) is { } link
            && (link.Kind == "vlan" ? observed.Link(link.ParentIndex) : link) is { Kind: "bridge" }
        );

    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available) =>
        new() { BeforeParents = Change is null ? [] : [Change] };
}

/// <summary>Writes the host guard's table, or deletes it if it is empty.</summary>
/// <param name="Subnets">The sources whose packets to the host are dropped.</param>
/// <param name="Tunnel">This host's tunnel endpoint, while it has tunnels.</param>
public sealed record SetHostGuard(ValueList<Prefix> Subnets, TunnelEndpoint? Tunnel = null) : KernelOp
{
    /// <summary>The name of the table, in the <c>inet</c> family.</summary>
    public const string Table = "ipvland_host";

    /// <summary>Whether a macvlan link can make a bridge promiscuous, which endangers neighbour discovery.</summary>
    public bool HasMacvlanOnBridge { get; init; }

    public bool IsEmpty => Subnets.IsEmpty && Tunnel is null && !HasMacvlanOnBridge;

    public override string ToString() => $"nft {(IsEmpty ? "delete" : "add")} table inet {Table}";
}

/// <summary>The host guard's part of <see cref="IKernel"/>.</summary>
public interface IHostGuardKernel
{
    bool IsInstalled(SetHostGuard guard);
}
