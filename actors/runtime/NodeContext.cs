using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Runtime;

/// <summary>The identity, clock and read models shared by all actors of the host system.</summary>
/// <param name="AddressCooldown">The delay before a released address is automatically allocated again.</param>
/// <param name="CrashPoint">Called with the name of each critical point, so that tests can inject a crash.</param>
public sealed record NodeContext(
    HostId Host,
    string HostName,
    string BootId,
    TimeProvider Clock,
    ReadModels ReadModels,
    TimeSpan AddressCooldown,
    Action<string> CrashPoint
)
{
    /// <summary>Identifies the journal file and its machine. Empty if not determined.</summary>
    public string Journal { get; init; } = "";

    /// <inheritdoc cref="HostRegistered.Machine"/>
    public string Machine { get; init; } = "";

    /// <summary>
    /// Uniquely identifies this run of the node, even among nodes started from copies of its journal.
    /// </summary>
    public Guid InstanceId { get; } = Guid.NewGuid();

    /// <summary>The clock's timestamp at the node's start.</summary>
    public long StartedAt { get; } = Clock.GetTimestamp();

    /// <summary>The clock's timestamp at the node's start if the machine has rebooted since the last one.</summary>
    public long? RebootedAt { get; } =
        ReadModels.View.Current.Host.BootId is { Length: > 0 } previous && previous != BootId
            ? Clock.GetTimestamp()
            : null;

    /// <summary>Completes when this host learns that it needs a new ID. The node must then be restarted.</summary>
    public TaskCompletionSource<IdentityEnd> Ended { get; init; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The endpoints that this machine had when its previous ID was retired.</summary>
    public ImmutableHashSet<EndpointId> RetiredEndpoints { get; init; } = [];

    /// <summary>The delay before a released address block may be assigned to another host.</summary>
    public TimeSpan BlockCooldown { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Lists the networks stored in the registry's journal, skipping those that match the predicate.</summary>
    public Func<Func<NetworkId, bool>, Task<ImmutableArray<NetworkId>>> FindNetworks { get; init; } =
        static _ => Task.FromResult(ImmutableArray<NetworkId>.Empty);

    /// <summary>Lists the host ports that the daemon needs, and that no container may publish.</summary>
    public Func<IEnumerable<PublishedPort>> ListOwnPorts { get; init; } = static () => [];

    /// <summary>Whether this host must not become a voter or receive the CA key.</summary>
    public bool IsExcludedFromVoting { get; init; }

    /// <summary>The configured name of this host's rack, or empty.</summary>
    public string Rack { get; init; } = "";

    /// <summary>The pools for networks that do not specify a subnet.</summary>
    public DefaultPools Pools { get; init; } = DefaultPools.Create(Host, []);

    /// <inheritdoc cref="BlockAnnouncements.Table"/>
    public uint BgpTable { get; init; }

    /// <summary>The current tunnel settings, which follow this host's cluster address.</summary>
    public Fabric Fabric
    {
        get => ReadModels.Fabric.Current;
        init => Writers.Fabric.Current = value;
    }

    public BlockAnnouncements Announcements => new(BgpTable, !ReadModels.IsFenced);

    public HostQueries Queries { get; } = new(Host, ReadModels);

    public ReadModelWriters Writers => ReadModels.Writers;

    public HostViewStore View => ReadModels.View;

    /// <summary>
    /// Compares this host's address blocks with the registry's list. Tests can inject a faulty check.
    /// </summary>
    public BlockEvaluator CheckBlocks { get; init; } = BlockCheck.GetCommands;

    /// <summary>See <see cref="CopyRules.IsCopy"/>. Tests can inject a faulty rule.</summary>
    public Func<TwinStatus, TwinStatus, bool, bool> IsCopy { get; init; } = CopyRules.IsCopy;

    /// <summary>
    /// Filters endpoints to those that the journal has ever recorded. Any other endpoint indicates journal data loss.
    /// The default keeps them all.
    /// </summary>
    public Func<ImmutableArray<EndpointId>, ImmutableHashSet<EndpointId>> FindJournaledEndpoints { get; init; } =
        static endpoints => [.. endpoints];

    /// <summary>Filters networks to those whose removal the host has journaled.</summary>
    public Func<HostId, ImmutableArray<NetworkId>, ImmutableArray<NetworkId>> FindRemovedNetworks { get; init; } =
        static (_, _) => [];

    /// <param name="caller">See <see cref="Stamp.Asker"/>.</param>
    public Stamp Now(string caller = Stamp.Node) => new(Clock.GetUtcNow(), Host) { Asker = caller };

    /// <summary>Sets the initial value. The Docker integration owns it once the node has started.</summary>
    internal void InitializeDockerNetworkNames(SortedMap<NetworkId, string> names) =>
        Writers.DockerNetworkNames.Current = names;
}

/// <summary>Why a host ID can no longer be used.</summary>
public enum IdentityEnd
{
    /// <summary>The cluster has forgotten or replaced the host.</summary>
    Retired,

    /// <summary>Another host has the ID.</summary>
    Copied,

    /// <summary>A running member has the ID, and its machine has the same product UUID and machine-id.</summary>
    Duplicated,

    /// <summary>The host belongs to another cluster than the one that its machine is part of now.</summary>
    Foreign,
}
