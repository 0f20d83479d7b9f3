using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Discovery;
using IpvlanActors.Runtime.Dns;
using IpvlanActors.Runtime.Policy;

namespace IpvlanActors.Runtime.State;

/// <summary>
/// Read-only views of the state that the APIs read without querying actors. <see cref="ReadModelWriters"/> has each
/// model's writer.
/// </summary>
public sealed record ReadModels(HostViewStore View) : IContainerModels
{
    private readonly NetworkNameIndex _nameIndex = new();
    private readonly HostLiveness _liveness = new();

    /// <summary>Exposed to the owners as <see cref="NodeContext.Writers"/>.</summary>
    internal ReadModelWriters Writers { get; } = new();

    public DnsProgress Dns { get; } = new();

    public ILatest<KernelReport> Kernel => Writers.Kernel;

    public ILatest<KernelFeatures> Features => Writers.Features;

    public ILatest<Catalogue> Catalogue => Writers.Catalogue;

    public ImmutableArray<NetworkId> FindNetworksByName(string network) =>
        _nameIndex.FindByName(network, View.Current, Catalogue.Current);

    public NetworkSpec? GetSpec(NetworkId network) =>
        View.Current.Networks.GetValueOrDefault(network)?.Spec
        ?? Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec;

    public NetworkSpec? GetNewestSpec(NetworkId network)
    {
        var local = View.Current.Networks.GetValueOrDefault(network)?.Spec;
        var listed = Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec;
        return listed is null || local?.IsNewerThan(listed) == true ? local : listed;
    }

    /// <summary>Returns whether a token or its holder is revoked. See <see cref="AccessRevoked"/>.</summary>
    /// <param name="hash">SHA-256 of the token, in hex.</param>
    public bool IsRevoked(string name, string hash) =>
        Catalogue.Current.Revoked is { IsEmpty: false } revoked
        && (revoked.ContainsKey(name) || revoked.ContainsKey(hash));

    public bool IsRevoked(PeerCertificate certificate) =>
        Catalogue.Current.Revoked is { IsEmpty: false } revoked
        && revoked.Keys.Any(holder => Revocations.Covers(holder, certificate));

    public RevocationListState RevocationList => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <inheritdoc cref="WaitUntil(Func{bool}, Task)"/>
    public async Task<bool> WaitUntil(Func<bool> condition, TimeSpan timeout) =>
        condition() || await WaitUntil(condition, Task.Delay(timeout));

    /// <summary>Waits for a condition on the models, and evaluates it again after any of them has changed.</summary>
    /// <param name="condition">It must not publish a value, because that would wake it again.</param>
    /// <returns>Whether it came true in time.</returns>
    [SuppressMessage("Performance", "CA1822:Mark members as static", Justification = "Callers wait for these models")]
    public async Task<bool> WaitUntil(Func<bool> condition, Task deadline)
    {
        while (!deadline.IsCompleted)
        {
            var change = ChangeSignal.Any;
            if (condition())
                return true;
            await Task.WhenAny(change, deadline);
        }

        return condition();
    }

    public ILatest<CatalogueCompared> Compared => Writers.Compared;

    public ILatest<RouteReadModel> Routes => Writers.Routes;

    public IEnumerable<(Prefix Block, HopAdvertisement Ad)> OwnRoutes =>
        from ad in IsFenced ? [] : Routes.Current.Own
        from block in View.Current.Networks.GetValueOrDefault(ad.Network)?.Blocks.Keys ?? []
        where block.Family == ad.Family
        select (block, ad);

    public ILatest<ImmutableHashSet<Hop>> Hops => Writers.Hops;

    public ILatest<PeerReadModel> Peers => Writers.Peers;

    public ILatest<ClusterReadModel> Cluster => Writers.Cluster;

    public ILatest<EndpointDirectory> Directory => Writers.Directory;

    public PolicyState Policy => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public ILatest<ImmutableDictionary<NetworkId, string>> UnsupportedFilters => Writers.UnsupportedFilters;

    public RolloutState Rollout => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>This host's networks that have service addresses.</summary>
    public ILatest<ImmutableHashSet<NetworkId>> ServiceNetworks => Writers.ServiceNetworks;

    /// <summary>The local endpoints that could serve a service address.</summary>
    public ILatest<ImmutableHashSet<(EndpointId Endpoint, Ip Address)>> ReadyMembers => Writers.ReadyMembers;

    /// <summary>The claims to service addresses that are in force, but still wait for the disk.</summary>
    public ILatest<ImmutableDictionary<(EndpointId Endpoint, Ip Address), long>> UnjournaledClaims =>
        Writers.UnjournaledClaims;

    /// <summary>This host's networks that have <c>discovery=on</c>.</summary>
    public ILatest<ImmutableHashSet<NetworkId>> DiscoveryNetworks => Writers.DiscoveryNetworks;

    public LocalDiscovery Discovery { get; } = new();

    public ILatest<IReadOnlyList<DuplicateAddress>> Duplicates => Writers.Duplicates;

    public ILatest<SortedMap<NetworkId, string>> DockerNetworkNames => Writers.DockerNetworkNames;

    /// <summary>The Engine API version of the local dockerd, or null if it is unknown.</summary>
    public ILatest<Version?> DockerApi => Writers.DockerApi;

    public ILatest<DockerContainers?> DockerContainers => Writers.DockerContainers;

    public ILatest<SortedMap<EndpointId, string>> PodmanHealth => Writers.PodmanHealth;

    /// <summary>The endpoints whose container has a health check in any runtime, with its result.</summary>
    public SortedMap<EndpointId, string> ContainerHealth =>
        DockerContainers.Current?.Health is { Count: > 0 } docker
            ? PodmanHealth.Current.Aggregate(docker, (all, podman) => all.SetItem(podman.Key, podman.Value))
            : PodmanHealth.Current;

    /// <summary>The endpoints whose container has disabled IPv6, according to Docker or to the last scan.</summary>
    public ImmutableHashSet<EndpointId> EndpointsWithoutIpv6 =>
        (DockerContainers.Current?.WithoutIpv6 ?? []).Union(
            Kernel
                .Current.Differences.Where(d =>
                    d.Value.Contains(LinkDifferences.Ipv6Disabled, StringComparison.Ordinal)
                )
                .Select(d => d.Key)
        );

    public bool IsHostStale(HostId host) =>
        host != View.Current.Host.Id && !_liveness.IsReachable(host, Cluster.Current);

    public bool IsHostDown(HostId host) =>
        IsHostForgotten(host) || _liveness.IsDead(host, Hops.Current, Peers.Current.Dead, OtherHosts.Current);

    public bool IsHostForgotten(HostId host) => IsHostStale(host) && !Catalogue.Current.Hosts.ContainsKey(host);

    public ILatest<Fabric> Fabric => Writers.Fabric;

    public bool HasSeeds => Writers.HasSeeds.Current;

    /// <summary>
    /// The host's own addresses as of the last reconciliation. The kernel does not prevent assigning one to a
    /// container.
    /// </summary>
    public ImmutableArray<Ip> OwnAddresses => [.. Kernel.Current.Observed.Addresses.Select(a => a.Address.Address)];

    public ILatest<ImmutableDictionary<Ip, HostId>> OtherHosts => Writers.OtherHosts;

    public ILatest<RegistrationReadModel> Registration => Writers.Registration;

    /// <summary>The registry's cluster and version when it last accepted this host.</summary>
    public ILatest<(Guid Cluster, long Version)> Accepted => Writers.Accepted;

    public bool IsRegistryDown =>
        Registration.Current.IsUnanswered || Cluster.Current is { Problem: not null, Registry: null };

    /// <summary>The election that the last announced leader has won, or 0 if the registry has no voters.</summary>
    public ILatest<long> Election => Writers.Election;

    /// <summary>The entries that each responding voter lacked when this host last led them.</summary>
    public ILatest<ImmutableDictionary<HostId, long>> VoterLag => Writers.VoterLag;

    public ILatest<DatabaseReadModel> Database => Writers.Database;

    public CommitLoss? LostCommits =>
        Writers.ReportedLoss.Current is { } loss && !ReferenceEquals(loss, Writers.RecordedLoss.Current) ? loss : null;

    /// <summary>The last takeover of the registry's database from this process, or null.</summary>
    public ILatest<TermLoss?> LostTerm => Writers.LostTerm;

    /// <summary>The hosts in the registry's journal while it recovers on this host. Otherwise empty.</summary>
    public ILatest<ImmutableList<HostId>> RecoveringHosts => Writers.RecoveringHosts;

    /// <summary>
    /// Completes when the registry has confirmed this host's blocks or the wait is no longer needed. No address is
    /// allocated until then.
    /// </summary>
    public ILatest<Task<Done>> Confirmation => Writers.Confirmation;

    /// <summary>
    /// Completes when the registry has stopped using the journal. Set when the host's actor system stops, because the
    /// registry runs in a separate actor system that can outlive it.
    /// </summary>
    public ILatest<Task> RegistryShutdown => Writers.RegistryShutdown;

    public ILatest<RegistryClock> Clock => Writers.Clock;

    public ReportedConditions Reported { get; } = new();

    /// <summary>The conditions that the node's features derive from these models.</summary>
    public IEnumerable<HealthCondition> FeatureConditions => Writers.FeatureConditions.Current.SelectMany(f => f(this));

    /// <summary>
    /// The reason this host must not allocate addresses or advertise routes, or null if it may. Existing allocations
    /// are unaffected.
    /// </summary>
    public Refusal? Fence => FenceRule(View.Current.Host, Cluster.Current, Registration.Current);

    public bool IsFenced => Fence is not null;

    public Refusal? Hold => Writers.Hold.Current;

    public ImmutableDictionary<string, Refusal> CreationFailures => Writers.CreationFailures.Current;

    public Refusal? AllocationRefusal => Hold ?? Fence;

    /// <summary>
    /// Decides when to suspend address allocation. Tests disable it to verify that the resulting faults are detected.
    /// </summary>
    public Func<HostState, ClusterReadModel, RegistrationReadModel, Refusal?> FenceRule { get; init; } =
        State.Fence.Evaluate;

    public ILatest<ImmutableDictionary<EndpointId, Refusal>> Adoptions => Writers.Adoptions;

    /// <summary>The leases in the copy outside the data directory, by endpoint ID.</summary>
    public ILatest<ImmutableDictionary<EndpointId, Lease>> LeaseCopies => Writers.LeaseCopies;

    /// <summary>Whether <see cref="Reported"/> would show a slow disk by now. False just after the start.</summary>
    public bool IsDiskMeasured { get; set; }

    public string? OwnName { get; init; }

    public AdoptedEndpoints Adopted { get; } = new();

    /// <summary>The MAC address that last responded for each of this host's addresses found in use elsewhere.</summary>
    public ILatest<ImmutableDictionary<(NetworkId Network, Ip Address), string>> AddressResponders =>
        Writers.AddressResponders;

    /// <summary>The devices on the LAN that use an address of one of this host's endpoints.</summary>
    public ILatest<ImmutableDictionary<NetworkId, ImmutableArray<ProbeReply>>> LanConflicts => Writers.LanConflicts;

    /// <summary>The unallocated addresses that local containers added to their links, when last searched.</summary>
    public ILatest<ImmutableDictionary<NetworkId, AddressSearchResult>> AddedAddresses => Writers.AddedAddresses;

    /// <summary>Address probes that could not run and have not succeeded since.</summary>
    public ILatest<ImmutableDictionary<(NetworkId Network, IpFamily Family), ProbeFailure>> ProbeFailures =>
        Writers.ProbeFailures;

    /// <summary>Returns the addresses of running containers in the network that the journal does not know.</summary>
    public IEnumerable<Ip> GetUnjournaledAddresses(NetworkId network) =>
        CatalogueCheck.GetUnjournaled(Catalogue.Current, network, Kernel.Current.Orphans.ByNetwork);

    /// <summary>Conflicts with another cluster that this host has met but not merged with.</summary>
    public ILatest<ImmutableList<Conflict>> ClusterConflicts => Writers.ClusterConflicts;

    /// <summary>The preview of the latest merge that this host has begun since the daemon started, or null.</summary>
    public MergePreview? LastMerge => Writers.LastMerge.Current;

    /// <summary>
    /// All unresolved conflicts, such as overlapping subnets. No address is allocated in the affected prefixes.
    /// </summary>
    public ImmutableArray<Conflict> Conflicts =>
        ClusterConflicts.Current is { IsEmpty: false } local
            ? Catalogue.Current.Conflicts.AddRange(local)
            : Catalogue.Current.Conflicts;

    public ILatest<ImmutableSortedDictionary<NetworkId, Refusal>> AttachFailures => Writers.AttachFailures;
}

/// <param name="Peers">The status of the route to each block, by peer.</param>
/// <param name="Own">The next hops that this host advertises.</param>
/// <param name="Rejected">
/// The number of routes and route messages rejected since startup, by <see cref="RejectCodes"/>.
/// </param>
public sealed record RouteReadModel(
    ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Peers,
    IReadOnlyList<HopAdvertisement> Own,
    ImmutableSortedDictionary<string, long> Rejected
)
{
    public static RouteReadModel Empty { get; } =
        new(
            ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>>.Empty,
            [],
            ImmutableSortedDictionary<string, long>.Empty.WithComparers(StringComparer.Ordinal)
        );

    /// <summary>The state against which <see cref="Peers"/> were validated, or null until it is known.</summary>
    public RouteBasis? Basis { get; init; }

    /// <summary>Kernel routes from the previous run, kept until their owners send an update.</summary>
    public IReadOnlyList<Route> Retained { get; init; } = [];

    /// <summary>The tunnelled routes to the addresses of hosts with NAT networks, or null until known.</summary>
    public IReadOnlyList<Route>? HostRoutes { get; init; }

    /// <summary>Whether every registered host has reported its addresses since this one started.</summary>
    public bool KnowsAllHosts { get; init; }

    /// <summary>The peers for WireGuard. They are known only while this host has the link.</summary>
    public EncryptedHosts EncryptedHosts { get; init; } = EncryptedHosts.Unknown;

    /// <summary>The routes to hosts that have advertised their next hops.</summary>
    public IEnumerable<(HostId Owner, Prefix Block, RouteVerdict Verdict)> Advertised =>
        Peers.SelectMany(p => p.Value.Where(v => v.Value.IsAdvertised).Select(v => (p.Key, v.Key, v.Value)));
}

/// <param name="Dead">Hops whose routes are withdrawn.</param>
/// <param name="Problem">Why hops cannot be probed; empty otherwise.</param>
public sealed record PeerReadModel(
    ImmutableDictionary<HostId, PeerHealth> Peers,
    ImmutableHashSet<Hop> Dead,
    string Problem
)
{
    public static PeerReadModel Empty { get; } = new([], [], "");

    /// <summary>
    /// Returns a peer's health, or <c>Stale</c> if this node has not seen it in the cluster since startup.
    /// </summary>
    public PeerState GetState(HostId host) => Peers.TryGetValue(host, out var health) ? health.State : PeerState.Stale;
}

/// <param name="Registry">The address of the member that runs the registry, or null if unknown.</param>
/// <param name="Problem">The reason this host is not in a cluster, or null if it is.</param>
public sealed record ClusterReadModel(ImmutableArray<ClusterMember> Members, string? Registry, string? Problem = null)
{
    public static ClusterReadModel Empty { get; } = new([], null);

    /// <summary>Whether voters have been announced. This host journals them shortly afterwards.</summary>
    public bool HasVoters { get; init; }

    public bool IsRegistryHere => Members.Any(m => m.IsSelf && m.Address == Registry);
}

/// <param name="Status">The Akka member status: Joining, WeaklyUp, Up, Leaving, Exiting or Down.</param>
/// <param name="OlderDuplicate">
/// The address of an older reachable member with the same host ID, or null. The older member takes precedence, and this
/// one is treated as a copy.
/// </param>
public sealed record ClusterMember(
    HostId? Host,
    string Address,
    string Status,
    bool Reachable,
    bool CanRunRegistry,
    bool IsSelf,
    string? OlderDuplicate = null
)
{
    /// <summary>Whether the host is attached to the cluster without being an Akka.Cluster member.</summary>
    public bool IsAgent { get; init; }

    /// <summary>The address of the member that forwards this host's connection, or null if it is direct.</summary>
    public string? Via { get; init; }

    /// <summary>Why this host last rejected the member's certificate, or null if it has accepted it since.</summary>
    public string? Rejection { get; init; }

    /// <summary>The version of ipvland, or null if the member advertises none.</summary>
    public Version? Version { get; init; }

    /// <summary>Whether the member is a host whose version is too old for this cluster.</summary>
    public bool IsOutdated { get; init; }

    /// <summary>The member's IP address, or null if it is addressed by host name.</summary>
    public Ip? Ip =>
        Domain.Addressing.Ip.TryParse(
            Address[(Address.IndexOf('@', StringComparison.Ordinal) + 1)..Math.Max(Address.LastIndexOf(':'), 0)]
                .Trim('[', ']'),
            out var ip
        )
            ? ip
            : null;
}

/// <param name="Refusal">The registry's refusal, or null if it accepted this host or has not replied yet.</param>
/// <param name="NewerIncarnation">
/// This host's start count as recorded by the registry if it is ahead of the local journal, otherwise 0.
/// </param>
public sealed record RegistrationReadModel(Refusal? Refusal, long NewerIncarnation)
{
    public static RegistrationReadModel Initial { get; } = new(null, 0);

    /// <summary>The first registration since the node started has neither completed nor timed out.</summary>
    public bool IsPending => ReferenceEquals(this, Initial);

    /// <summary>Whether the last registration reached no registry. An election is normally shorter.</summary>
    public bool IsUnanswered => Refusal is { Code: RefusalCodes.RegistryUnreachable };

    /// <summary>
    /// Whether the registry was working when this host last registered with it. Hosts register every few seconds.
    /// </summary>
    public bool IsRegistryAvailable =>
        Refusal
            is not {
                Code: RefusalCodes.RegistryUnreachable or RefusalCodes.JournalFailed or RefusalCodes.OutcomeUnknown
            };

    /// <summary>
    /// Whether this host has rebooted and is waiting for the cluster to confirm that it still owns its address blocks.
    /// </summary>
    public bool IsAwaitingConfirmation { get; init; }
}

/// <param name="Problem">Which database is unavailable, since when and why. Empty if it is available.</param>
/// <param name="UnavailableSince">Null if the database responds or the registry does not run here.</param>
/// <param name="Advice">A recommendation for the database administrator, or empty.</param>
/// <param name="Failures">The number of failed registry writes.</param>
public sealed record DatabaseReadModel(string Problem, DateTimeOffset? UnavailableSince, string Advice, long Failures)
{
    public static DatabaseReadModel Healthy { get; } = new("", null, "", 0);
}

/// <summary>A report of committed writes that the registry database has lost. Compare it by reference.</summary>
public sealed record CommitLoss(string Details);

/// <summary>A report that another host has taken over the registry's database. Compare it by reference.</summary>
public sealed record TermLoss(string Details);

/// <summary>An address probe that could not run.</summary>
/// <param name="Address">One of its addresses, with which the probe is retried.</param>
public sealed record ProbeFailure(Ip Address, string Cause);

/// <summary>
/// Published in-process once this host has applied the cluster's list of networks and block owners (the catalogue) and
/// journaled the resulting changes.
/// </summary>
public sealed record CatalogueCompared(long Version)
{
    /// <summary>The cluster that the version belongs to, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    public bool Includes(Guid cluster, long version) =>
        Version >= version && (Cluster == cluster || Cluster == default || cluster == default);
}
