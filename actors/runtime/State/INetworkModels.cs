using IpvlanActors.Domain.Routes;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Discovery;

namespace IpvlanActors.Runtime.State;

/// <summary>
/// The networks of this host and its cluster. Each interface below adds more of <see cref="ReadModels"/>. A class takes
/// the first one that has what it reads.
/// </summary>
public interface INetworkModels
{
    /// <summary>The state built from this host's events.</summary>
    HostViewStore View { get; }

    /// <summary>
    /// The cluster's networks, hosts and address block owners, as last received from the registry or loaded from disk.
    /// </summary>
    ILatest<Catalogue> Catalogue { get; }

    /// <summary>Finds networks by name in this host's state and in the cluster's network list.</summary>
    ImmutableArray<NetworkId> FindNetworksByName(string network);

    /// <summary>
    /// Returns a network's specification from <see cref="View"/> or <see cref="Catalogue"/>, or null.
    /// </summary>
    NetworkSpec? GetSpec(NetworkId network);

    /// <summary>
    /// Returns the specification that an update must build on, or null. It is the catalogue's, unless that is a cached
    /// one from before this host's last update.
    /// </summary>
    NetworkSpec? GetNewestSpec(NetworkId network);

    /// <summary>The cluster's networks that could not be set up on this host, with the reasons.</summary>
    ILatest<ImmutableSortedDictionary<NetworkId, Refusal>> AttachFailures { get; }

    /// <summary>Why the daemon failed to create the networks that it provides itself, by name.</summary>
    ImmutableDictionary<string, Refusal> CreationFailures { get; }
}

/// <summary>Adds the cluster's hosts, their endpoints, and this host's standing among them.</summary>
public interface IClusterModels : INetworkModels
{
    ILatest<ClusterReadModel> Cluster { get; }

    /// <summary>The registry's latest response to this host's registration.</summary>
    ILatest<RegistrationReadModel> Registration { get; }

    /// <summary>The endpoints of every host, including this one. It lags a change by a fraction of a second.</summary>
    ILatest<EndpointDirectory> Directory { get; }

    /// <summary>This host's name, for the time before any list of hosts has it. Null if it is not set.</summary>
    string? OwnName { get; }

    /// <summary>Returns whether another host is unreachable, so that its published data may be outdated.</summary>
    bool IsHostStale(HostId host);

    /// <summary>Returns whether another host is neither reachable nor registered.</summary>
    bool IsHostForgotten(HostId host);

    bool IsFenced { get; }

    /// <summary>Whether this host's last registration got no reply, or it has no cluster to register with.</summary>
    bool IsRegistryDown { get; }

    /// <summary>The configuration names seeds, so this host is not standalone.</summary>
    bool HasSeeds { get; }

    /// <summary>
    /// Suspends allocation until the daemon has verified that this host is in the right cluster. Unlike
    /// <see cref="ReadModels.Fence"/>, it withdraws no routes.
    /// </summary>
    Refusal? Hold { get; }

    /// <summary>The reason this host must not allocate addresses, or null if it may.</summary>
    Refusal? AllocationRefusal { get; }

    /// <summary>The clock offset from the registry host, measured at the last registration.</summary>
    ILatest<RegistryClock> Clock { get; }

    /// <summary>
    /// Conditions found by the daemon's own checks. <see cref="Runtime.Health.NodeHealth"/> has the full list.
    /// </summary>
    ReportedConditions Reported { get; }

    /// <summary>The latest version of the cluster's network list that this host has applied since it started.</summary>
    ILatest<CatalogueCompared> Compared { get; }

    RolloutState Rollout { get; }

    /// <summary>The addresses that <see cref="DuplicateAudit"/> has found in use on several hosts.</summary>
    ILatest<IReadOnlyList<DuplicateAddress>> Duplicates { get; }

    /// <summary>The status of the registry database, as seen by the registry host.</summary>
    ILatest<DatabaseReadModel> Database { get; }

    /// <summary>
    /// The committed writes that the registry database has lost. Null if there are none, or once the registry has
    /// recorded that it needs recovery.
    /// </summary>
    CommitLoss? LostCommits { get; }
}

/// <summary>Adds the kernel's state and the paths to other hosts.</summary>
public interface IRouteModels : IClusterModels
{
    /// <summary>The report of the last reconciliation.</summary>
    ILatest<KernelReport> Kernel { get; }

    /// <summary>The link types that the kernel supports. All are assumed until the daemon has probed them.</summary>
    ILatest<KernelFeatures> Features { get; }

    /// <summary>The networks whose policy filters the kernel cannot install, with the cause and its fix.</summary>
    ILatest<ImmutableDictionary<NetworkId, string>> UnsupportedFilters { get; }

    /// <inheritdoc cref="NodeContext.Fabric"/>
    ILatest<Fabric> Fabric { get; }

    /// <summary>The status of the route to each peer block, and this host's own advertisements.</summary>
    ILatest<RouteReadModel> Routes { get; }

    /// <summary>The next hops of all desired peer routes, including dead hops.</summary>
    ILatest<ImmutableHashSet<Hop>> Hops { get; }

    /// <summary>The health of each peer and the set of dead next hops.</summary>
    ILatest<PeerReadModel> Peers { get; }

    /// <summary>Maps other hosts' IP addresses to their host IDs. See <see cref="HostAddresses"/>.</summary>
    ILatest<ImmutableDictionary<Ip, HostId>> OtherHosts { get; }

    /// <summary>
    /// Returns whether another host's containers are presumed gone, because all its next hops are dead or it was
    /// forgotten. A host that this one has no routes to is down only once it is forgotten.
    /// </summary>
    bool IsHostDown(HostId host);

    /// <summary>
    /// The routes to this host's address blocks, which other programs may export. Empty while address allocation is
    /// suspended, because the blocks may have been reassigned to another host.
    /// </summary>
    IEnumerable<(Prefix Block, HopAdvertisement Ad)> OwnRoutes { get; }
}

/// <summary>Adds what the local runtimes report about their containers.</summary>
public interface IContainerModels : IRouteModels
{
    /// <summary>The local Docker's containers, or null if ipvland cannot inspect them.</summary>
    ILatest<DockerContainers?> DockerContainers { get; }

    /// <summary>The local Docker's name for each network, where it differs from the network's own.</summary>
    ILatest<SortedMap<NetworkId, string>> DockerNetworkNames { get; }

    /// <summary>The results of the health checks of the local Podman's containers.</summary>
    ILatest<SortedMap<EndpointId, string>> PodmanHealth { get; }

    LocalDiscovery Discovery { get; }

    AdoptedEndpoints Adopted { get; }

    /// <summary>The reason each container missing from the journal has not been adopted yet, by endpoint ID.</summary>
    ILatest<ImmutableDictionary<EndpointId, Refusal>> Adoptions { get; }
}
