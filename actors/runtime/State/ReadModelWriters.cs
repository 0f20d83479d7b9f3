using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.State;

/// <summary>
/// The write handle of each model in <see cref="ReadModels"/>, which documents them. Only one source file may use each
/// handle, and <c>ReadModelWriterTests</c> checks that. Other code sends that owner a message.
/// </summary>
public sealed class ReadModelWriters
{
    // Actors of the host system.
    public Latest<RegistrationReadModel> Registration { get; } = new(RegistrationReadModel.Initial);
    public Latest<(Guid Cluster, long Version)> Accepted { get; } = new(default);
    public Latest<Task<Done>> Confirmation { get; } = new(Task.FromResult(Done.Instance));
    public Latest<Catalogue> Catalogue { get; } = new(Domain.Registry.Catalogue.Empty);
    public Latest<CatalogueCompared> Compared { get; } = new(new CatalogueCompared(0));
    public Latest<ImmutableSortedDictionary<NetworkId, Refusal>> AttachFailures { get; } =
        new(ImmutableSortedDictionary<NetworkId, Refusal>.Empty);
    public Latest<KernelReport> Kernel { get; } = new(KernelReport.Empty);
    public Latest<ImmutableHashSet<Hop>> Hops { get; } = new([]);
    public Latest<RouteReadModel> Routes { get; } = new(RouteReadModel.Empty);
    public Latest<ImmutableDictionary<Ip, HostId>> OtherHosts { get; } = new([]);
    public Latest<PeerReadModel> Peers { get; } = new(PeerReadModel.Empty);
    public Latest<EndpointDirectory> Directory { get; } = new(EndpointDirectory.Empty);
    public Latest<IReadOnlyList<DuplicateAddress>> Duplicates { get; } = new([]);
    public Latest<ImmutableDictionary<EndpointId, Refusal>> Adoptions { get; } = new([]);
    public Latest<ImmutableDictionary<EndpointId, Lease>> LeaseCopies { get; } = new([]);
    public Latest<ImmutableDictionary<NetworkId, string>> UnsupportedFilters { get; } = new([]);
    public Latest<ImmutableHashSet<NetworkId>> ServiceNetworks { get; } = new([]);

    public Latest<ImmutableHashSet<NetworkId>> DiscoveryNetworks { get; } = new([]);

    public Latest<ImmutableHashSet<(EndpointId Endpoint, Ip Address)>> ReadyMembers { get; } = new([]);

    public Latest<ImmutableDictionary<(EndpointId Endpoint, Ip Address), long>> UnjournaledClaims { get; } = new([]);

    public Latest<ImmutableArray<Func<ReadModels, IEnumerable<HealthCondition>>>> FeatureConditions { get; } = new([]);

    public Latest<AppliedConfiguration> Applied { get; } = new(AppliedConfiguration.None);

    // The actors of the networks. Each changes only its own entries, with Update.
    public Latest<ImmutableDictionary<(NetworkId Network, Ip Address), string>> AddressResponders { get; } = new([]);
    public Latest<ImmutableDictionary<NetworkId, ImmutableArray<ProbeReply>>> LanConflicts { get; } = new([]);
    public Latest<ImmutableDictionary<NetworkId, AddressSearchResult>> AddedAddresses { get; } = new([]);
    public Latest<ImmutableDictionary<(NetworkId Network, IpFamily Family), ProbeFailure>> ProbeFailures { get; } =
        new([]);

    // The cluster connection and the registry.
    public Latest<bool> HasSeeds { get; } = new(false);
    public Latest<ClusterReadModel> Cluster { get; } = new(ClusterReadModel.Empty);
    public Latest<RegistryClock> Clock { get; } = new(RegistryClock.Unknown);
    public Latest<ImmutableList<Conflict>> ClusterConflicts { get; } = new([]);
    public Latest<MergePreview?> LastMerge { get; } = new(null);
    public Latest<Task> RegistryShutdown { get; } = new(Task.CompletedTask);
    public Latest<ImmutableList<HostId>> RecoveringHosts { get; } = new([]);

    public Latest<CommitLoss?> RecordedLoss { get; } = new(null);

    // Services of the daemon.
    public Latest<KernelFeatures> Features { get; } = new(KernelFeatures.Complete);
    public Latest<Fabric> Fabric { get; } = new(Domain.Kernel.Fabric.None);
    public Latest<long> Election { get; } = new(0);
    public Latest<ImmutableDictionary<HostId, long>> VoterLag { get; } = new([]);
    public Latest<DatabaseReadModel> Database { get; } = new(DatabaseReadModel.Healthy);
    public Latest<CommitLoss?> ReportedLoss { get; } = new(null);
    public Latest<TermLoss?> LostTerm { get; } = new(null);
    public Latest<SortedMap<NetworkId, string>> DockerNetworkNames { get; } = new(SortedMap<NetworkId, string>.Empty);

    public Latest<Version?> DockerApi { get; } = new(null);
    public Latest<DockerContainers?> DockerContainers { get; } = new(null);

    public Latest<SortedMap<EndpointId, string>> PodmanHealth { get; } = new(SortedMap<EndpointId, string>.Empty);
    public Latest<Refusal?> Hold { get; } = new(null);
    public Latest<ImmutableDictionary<string, Refusal>> CreationFailures { get; } = new([]);
    public Latest<Workloads> Workloads { get; } = new(Domain.Policy.Workloads.None);
}
