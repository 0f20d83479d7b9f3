using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Dhcp;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// The node's state that dockerd's is compared with. It is read first, so that a newer endpoint or network does not
/// count as missing, and a concurrent <c>docker network rm</c> is not undone.
/// </summary>
internal sealed record DockerFacts(HostView View, Catalogue Catalogue)
{
    /// <summary>Whether <c>docker.auto-create</c> is on.</summary>
    public bool IsMirroring { get; init; }

    /// <summary>Whether the absence of a network from the catalogue means that it does not exist.</summary>
    public bool IsCatalogueKnown { get; init; }

    public bool IsFenced { get; init; }

    public bool IsRegistryDown { get; init; }

    /// <summary>Whether the journal's disk hangs or cannot be written.</summary>
    public bool HasDiskFailed { get; init; }

    /// <summary>The bound networks whose DHCP server does not respond.</summary>
    public ImmutableHashSet<NetworkId> WithoutLeases { get; init; } = [];

    /// <summary>The bound networks whose parent link is missing or unusable. A NAT container needs none.</summary>
    public ImmutableHashSet<NetworkId> WithoutParent { get; init; } = [];

    /// <summary>Docker's <see cref="AdoptedEndpoints"/> in bound networks.</summary>
    public ImmutableHashSet<EndpointId> Adopted { get; init; } = [];

    /// <summary>Resolves the value of <c>-o network=NAME</c>.</summary>
    public Func<string, NetworkId?> Resolve { get; init; } = _ => null;

    public IEnumerable<HostNetworkState> Bound => View.Networks.Values.Where(n => n.Binding is { IsRemoved: false });

    /// <summary>The networks without a Docker network.</summary>
    public IEnumerable<HostNetworkState> Unbound =>
        View.Networks.Values.Where(n => n is { Binding: null, Spec.Parents.InContainer: false });

    public static DockerFacts Read(IContainerModels models, bool isMirroring)
    {
        var facts = new DockerFacts(models.View.Current, models.Catalogue.Current);
        return facts with
        {
            IsMirroring = isMirroring,
            IsCatalogueKnown = ReferenceResolver.CheckCatalogueAvailable("", models) is null,
            IsFenced = models.IsFenced,
            IsRegistryDown = models.IsRegistryDown,
            HasDiskFailed = DiskConditions.GetOwnState(models.Reported) is DiskState.Hung or DiskState.Unwritable,
            WithoutLeases = [.. facts.Bound.Select(n => n.Network).Where(n => LeaseConditions.IsFailing(n, models))],
            WithoutParent =
            [
                .. facts
                    .Bound.Where(n => !n.Spec!.HasNat && models.Kernel.Current.GetNetworkProblem(n.Network) is not null)
                    .Select(n => n.Network),
            ],
            Adopted =
            [
                .. models
                    .Adopted.GetIncomplete(facts.View)
                    .Where(e => e.IsHandedOver && facts.View.Networks.GetValueOrDefault(e.Network)?.Binding is not null)
                    .Select(e => e.Endpoint),
            ],
            Resolve = name => ReferenceResolver.ResolveOwnName(name, models) is (var id, null) ? id : null,
        };
    }

    /// <summary>Returns whether a change since the last poll can change the plan.</summary>
    /// <param name="hasWarnings">Whether that poll found a network without its protection.</param>
    public bool NeedsPoll(DockerFacts polled, bool hasWarnings) =>
        !WithoutLeases.SetEquals(polled.WithoutLeases)
        || !WithoutParent.SetEquals(polled.WithoutParent)
        || (
            (IsFenced, IsRegistryDown, HasDiskFailed) != (polled.IsFenced, polled.IsRegistryDown, polled.HasDiskFailed)
            && Bound.Any()
        )
        || !polled.Adopted.IsSupersetOf(Adopted)
        || !GetPublishedUnbound().SequenceEqual(polled.GetPublishedUnbound())
        || View.Networks.ChangedSince(polled.View.Networks)
            .Any(id =>
                IsRelevant(polled.View.Networks.GetValueOrDefault(id), View.Networks.GetValueOrDefault(id), hasWarnings)
            );

    private bool IsRelevant(HostNetworkState? before, HostNetworkState? after, bool hasWarnings) =>
        before is null || after is null || before.Binding?.Key != after.Binding?.Key
            ? IsMirroring || (hasWarnings && before?.Binding is not null)
            : before.Binding is not null && GetProtection(before) != GetProtection(after);

    private IEnumerable<NetworkId> GetPublishedUnbound() =>
        Unbound.Select(n => n.Network).Where(Catalogue.Networks.ContainsKey);

    private static (string Policy, bool IsEncrypted) GetProtection(HostNetworkState network) =>
        (PolicyOption.GetValue(network.Spec), network.Spec?.IsEncrypted == true);
}
