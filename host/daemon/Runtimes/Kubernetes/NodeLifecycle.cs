using static IpvlanActors.Daemon.Runtimes.Kubernetes.LifecycleStep;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Chooses a node's next step from the record and its own state. See actors/design/kubernetes.md.</summary>
/// <param name="Node">The UID of this host's Node.</param>
internal sealed record NodeLifecycle(ClusterRecord Record, Guid Host, string Name, string Node)
{
    /// <summary>How long a founder has to record its cluster before another node may try.</summary>
    public static readonly TimeSpan FoundingTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Lets a host that has just started learn the current voters before it acts.</summary>
    public static readonly TimeSpan RegistryTimeout = TimeSpan.FromSeconds(8);

    /// <summary>Replaces that time for a host that has followed the voters until the outage.</summary>
    public static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long the record has been unchanged.</summary>
    public TimeSpan RecordAge { get; init; }

    /// <summary>The SHA-256 of this host's CA certificate, or null if it has not enrolled.</summary>
    public string? Authority { get; init; }

    /// <summary>The UID of the Node for which the data was last accepted, or null if it never was.</summary>
    public string? AcceptedNode { get; init; }

    /// <summary>Whether this host created its cluster as the founder, even if it has since lost that claim.</summary>
    public bool HasFounded { get; init; }

    public bool MayAllocate { get; init; }

    public string Address { get; init; } = "";

    public bool HasContainers { get; init; }

    public bool HasNetworks { get; init; }

    /// <summary>The other hosts that this host remembers.</summary>
    public ImmutableHashSet<Guid> Peers { get; init; } = [];

    /// <summary>Whether a peer is named like a Node. Set only if <see cref="IsUnrecorded"/>.</summary>
    public bool HasPeerNode { get; init; }

    /// <summary>The addresses at which this host searches for its cluster.</summary>
    public ImmutableHashSet<string> KnownAddresses { get; init; } = [];

    /// <summary>The hosts that the registry lists.</summary>
    public ImmutableHashSet<Guid> Registered { get; init; } = [];

    /// <summary>The reachable hosts, including this one. Empty while it searches for its cluster.</summary>
    public ImmutableHashSet<Guid> Reachable { get; init; } = [];

    /// <summary>The contacts through which the last attempt to join failed.</summary>
    public ImmutableHashSet<Guid> FailedContacts { get; init; } = [];

    public ImmutableArray<Guid> Voters { get; init; } = [];

    public bool IsRegistryHere { get; init; }

    /// <summary>The registry has confirmed this host, and is not recovering.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>How long this host has known no registry, or null if it knows one.</summary>
    public TimeSpan? RegistryOutage { get; init; }

    /// <summary>Whether this host has known a registry since it started.</summary>
    public bool HasSeenRegistry { get; init; }

    /// <summary>The UIDs of those <see cref="Suspects"/> whose Nodes the API server has reported as deleted.</summary>
    public ImmutableHashSet<string> DeletedNodes { get; init; } = [];

    /// <summary>Whether the host is enrolled, but its data names no Node and the record names no cluster.</summary>
    public bool IsUnrecorded => Authority is not null && AcceptedNode is null && Record.Authority.Length == 0;

    /// <summary>Whether this host must react to deletions. Otherwise the registry's host does.</summary>
    public bool IsResponsible => Authority == Record.Authority && (IsRegistryHere || RegistryOutage is not null);

    /// <summary>The hosts whose Nodes this host must look up.</summary>
    public IEnumerable<RecordedHost> Suspects =>
        Others.Where(h =>
            h.Standing != HostStanding.Removed
            && (Authority is null ? FailedContacts.Contains(h.Id) : IsResponsible && !Reachable.Contains(h.Id))
        );

    private IEnumerable<RecordedHost> Others => Record.Hosts.Where(h => h.Id != Host);

    private RecordedHost Self =>
        Authority is null
            ? new(Host, Name, Node, "", HostStanding.Joining)
            : new(Host, Name, Node, Address, HostStanding.Member);

    /// <summary>Returns the next step, or null if there is nothing to do.</summary>
    public LifecycleStep? Decide() =>
        Authority is null ? Enrol()
        : Record.Authority.Length == 0 ? RecordCluster()
        : Record.Authority != Authority ? SetAside()
        : Bind() ?? RecordDeletions() ?? (IsRegistryHere ? RemoveHosts() : RestoreRegistry());

    private LifecycleStep Enrol()
    {
        if (!Peers.IsEmpty)
            return SetAside();
        if (Record.Authority.Length == 0)
            return ChooseFounder();
        if ((RecordSelf() ?? RecordDeletions()) is { } update)
            return update;
        ImmutableArray<RecordedHost> members = [.. Others.Where(h => h.Standing == HostStanding.Member)];
        return members.IsEmpty
            ? new Update(
                ClusterRecord.Empty with
                {
                    Founder = Node,
                    IsAutomatic = Record.IsAutomatic,
                },
                "every host of the recorded cluster is gone, so this node creates a new one"
            )
            : new Join(members);
    }

    private LifecycleStep ChooseFounder() =>
        Record.Founder == Node ? new Found()
        : Record.Founder.Length == 0
            ? new Update(Record with { Founder = Node, IsAutomatic = true }, "this node creates the cluster")
        : RecordAge >= FoundingTimeout
            ? new Update(Record with { Founder = Node }, "the founder has timed out, so this node creates the cluster")
        : new Wait("another node is creating the cluster.");

    /// <summary>Fills an empty record. The first host to succeed decides which cluster all nodes belong to.</summary>
    private LifecycleStep RecordCluster()
    {
        var isUnused = Peers.IsEmpty && !HasNetworks;
        var belongsHere = AcceptedNode is not null
            ? AcceptedNode == Node || isUnused
            : HasContainers || HasPeerNode || Peers.IsEmpty;
        if (!belongsHere)
            return SetAside();
        var isFromChart = HasFounded || Record.Founder == Node || (isUnused && AcceptedNode is not null);
        var record = ClusterRecord.Empty with
        {
            Authority = Authority!,
            IsAutomatic = Record.IsAutomatic && Peers.IsEmpty && isFromChart,
            Registry = IsRegistryHere ? Host : default,
        };
        return new Update(record.With(Self), "recording this host's cluster");
    }

    private LifecycleStep SetAside() =>
        HasContainers
            ? new Wait(
                "its data belongs to another cluster, whose containers are still connected. Drain the node, and the "
                    + "data is set aside automatically."
            )
            : new End(IdentityEnd.Foreign);

    /// <summary>Ties an enrolled host to its current Node, unless its removal was recorded first.</summary>
    private LifecycleStep? Bind()
    {
        var isRemoved = Record.Find(Host) is { } own
            ? own.Standing == HostStanding.Removed
            : AcceptedNode is not null && AcceptedNode != Node;
        return isRemoved ? new End(IdentityEnd.Retired)
            : RecordSelf() is { } update ? update
            : AcceptedNode != Node || !MayAllocate ? new Accept()
            : null;
    }

    /// <summary>Records this host. Its Node's UID shows what has become of earlier hosts with the same name.</summary>
    private Update? RecordSelf()
    {
        var earlier = Others
            .Where(h => h.Name == Name && h.Standing != HostStanding.Removed)
            .Select(h => h with { Standing = h.Node == Node ? HostStanding.Superseded : HostStanding.Removed });
        var changes = earlier.Append(Self).Except(Record.Hosts).ToList();
        return changes.Count == 0
            ? null
            : new(changes.Aggregate(Record, (record, host) => record.With(host)), $"recording Node {Name}");
    }

    private Update? RecordDeletions()
    {
        var deleted = Suspects.Where(h => DeletedNodes.Contains(h.Node)).ToList();
        return deleted.Count == 0
            ? null
            : new(
                deleted.Aggregate(Record, (record, h) => record.With(h with { Standing = HostStanding.Removed })),
                $"recording the deletion of Node {string.Join(", ", deleted.Select(h => h.Name))}"
            );
    }

    private LifecycleStep? RemoveHosts()
    {
        if (Record.Registry != Host || Record.IsPromoting)
            return new Update(Record with { Registry = Host, IsPromoting = false }, "the registry runs on this host");
        if (ForgetRemoved(Registered) is { } forget)
            return forget;
        var remaining = Record.Hosts.RemoveAll(h =>
            IsGone(h.Id) && !Registered.Contains(h.Id) && !Voters.Contains(h.Id)
        );
        return IsConfirmed && remaining.Length < Record.Hosts.Length
            ? new Update(Record with { Hosts = remaining }, "dropping removed hosts from the record")
            : null;
    }

    /// <summary>Replaces a registry that can never return. Hosts that are only unreachable are waited for.</summary>
    private LifecycleStep? RestoreRegistry()
    {
        if (RegistryOutage is not { } outage || outage < (HasSeenRegistry ? HandOverTimeout : RegistryTimeout))
            return null;
        var owner = Record.Find(Record.Registry) is { Standing: HostStanding.Member } member ? member : null;
        if (owner is not null && owner.Id != Host)
            return KnownAddresses.Contains(owner.Address) ? ShrinkQuorum() : new Reconnect(owner.Address);
        if (owner is not null && Record.IsPromoting)
            return new Promote(IsAlone: Others.All(h => IsGone(h.Id)));

        var survivors = Voters.RemoveAll(IsGone);
        var isLost = Voters.IsEmpty ? IsGone(Record.Registry) : 2 * survivors.Length <= Voters.Length;

        // A surviving voter is preferred, because it has the CA key.
        var isEligible = owner is not null || survivors.IsEmpty || survivors.Contains(Host);
        return isLost && isEligible
            ? new Update(Record with { Registry = Host, IsPromoting = true }, "this host replaces the lost registry")
            : ShrinkQuorum();
    }

    /// <summary>Keeps a searching host from counting removed hosts towards the quorum.</summary>
    private Forget? ShrinkQuorum() => Reachable.IsEmpty ? ForgetRemoved(Peers) : null;

    private Forget? ForgetRemoved(ImmutableHashSet<Guid> known) =>
        Record.Hosts.RemoveAll(h =>
            h.Standing != HostStanding.Removed || !known.Contains(h.Id) || Reachable.Contains(h.Id)
        )
            is { IsEmpty: false } removed
            ? new(removed)
            : null;

    private bool IsGone(Guid host) => Record.Find(host)?.Standing is HostStanding.Removed or HostStanding.Superseded;
}
