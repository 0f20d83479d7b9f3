using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime;

/// <summary>
/// What the APIs show without asking any actor: each read model is written by one actor and read by whoever wants.
/// </summary>
/// <param name="View">Everything that happened on this host.</param>
public sealed record ReadModels(HostViewStore View)
{
    private readonly KnownNetworks _known = new();

    /// <summary>What the last run found and did.</summary>
    public Latest<KernelReport> Kernel { get; } = new(KernelReport.Empty);

    /// <summary>The newest catalogue that the registry sent, or that was kept from before this start.</summary>
    public Latest<Catalogue> Catalogue { get; } = new(Domain.Registry.Catalogue.Empty);

    /// <summary>What the networks of <see cref="View"/> and <see cref="Catalogue"/> are called.</summary>
    public ImmutableArray<NetworkId> Named(string network) => _known.Named(network, View.Current, Catalogue.Current);

    /// <summary>Of a network of <see cref="View"/> or <see cref="Catalogue"/>.</summary>
    public NetworkSpec? SpecOf(NetworkId network) =>
        View.Current.Networks.GetValueOrDefault(network)?.Spec
        ?? Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec;

    /// <summary>
    /// Whether the holder of a certificate or token is let in nowhere: see <see cref="AccessRevoked"/>.
    /// </summary>
    /// <param name="hash">SHA-256 of the certificate or token, in hex.</param>
    public bool IsRevoked(string name, string hash) =>
        Catalogue.Current.Revoked is { IsEmpty: false } revoked
        && (revoked.ContainsKey(name) || revoked.ContainsKey(hash));

    public RevocationListState RevocationList => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>
    /// Waits for a condition on <see cref="View"/>, <see cref="Catalogue"/> and <see cref="Waiting"/>.
    /// </summary>
    /// <returns>Whether it came true in time.</returns>
    public async Task<bool> WaitUntil(Func<bool> condition, TimeSpan timeout)
    {
        var end = Task.Delay(timeout);
        while (!end.IsCompleted)
        {
            Task[] changes = [View.NextChange, Catalogue.NextChange, Waiting.NextChange, end];
            if (condition())
                return true;
            await Task.WhenAny(changes);
        }

        return condition();
    }

    /// <summary>The newest catalogue that this start of the node has compared with its journal.</summary>
    public Latest<CatalogueCompared> Compared { get; } = new(new CatalogueCompared(0));

    /// <summary>What became of a route to each block of a peer, and what this host tells.</summary>
    public Latest<RouteReadModel> Routes { get; } = new(RouteReadModel.Empty);

    /// <summary>
    /// The routes to this host's own blocks, which other programs may export. There are none while the host is fenced,
    /// since the blocks may be another host's.
    /// </summary>
    public IEnumerable<(Prefix Block, HopAd Ad)> OwnRoutes =>
        from ad in IsFenced ? [] : Routes.Current.Own
        from block in View.Current.Networks.GetValueOrDefault(ad.Network)?.Blocks.Keys ?? []
        where block.Family == ad.Family
        select (block, ad);

    /// <summary>Hops of the routes to peers that should stand, whether or not they are alive.</summary>
    public Latest<ImmutableHashSet<Hop>> Hops { get; } = new([]);

    /// <summary>Which peers are there, and which hops to them are dead.</summary>
    public Latest<PeerReadModel> Peers { get; } = new(PeerReadModel.Empty);

    public Latest<ClusterReadModel> Cluster { get; } = new(ClusterReadModel.Empty);

    /// <summary>The configuration names seeds, so this host is not standalone. Set once at startup.</summary>
    public bool HasSeeds { get; internal set; }

    /// <summary>
    /// Addresses of this host itself, as the last run saw them. The kernel would not complain of a container with one.
    /// </summary>
    public ImmutableArray<Ip> OwnAddresses => [.. Kernel.Current.Observed.Addresses.Select(a => a.Address.Address)];

    /// <summary>Addresses of other hosts, and whose each is: see <see cref="HostAddresses"/>.</summary>
    public Latest<ImmutableDictionary<Ip, HostId>> OtherHosts { get; } = new([]);

    /// <summary>What the registry last said to this host about itself.</summary>
    public Latest<RegistrationReadModel> Registration { get; } = new(RegistrationReadModel.Initial);

    /// <summary>The registry's database, as the host sees it on which the registry runs.</summary>
    public Latest<DatabaseReadModel> Database { get; } = new(DatabaseReadModel.Fine);

    /// <summary>
    /// What the registry's database lacks of what was committed to it; empty: nothing, or the registry has journaled
    /// that it is in doubt.
    /// </summary>
    public Latest<string> LostCommits { get; } = new("");

    /// <summary>
    /// Ends when the registry has said which blocks are still this host's, or need not be waited for: no new address is
    /// given out before.
    /// </summary>
    public Latest<Task<Done>> Confirmation { get; } = new(Task.FromResult(Done.Instance));

    /// <summary>Against the clock of the registry's host, as of this host's last registration.</summary>
    public Latest<RegistryClock> Clock { get; } = new(RegistryClock.Unknown);

    /// <summary>Conditions found by the daemon's own checks. <see cref="NodeHealth"/> has the full list.</summary>
    public ReportedConditions Reported { get; } = new();

    /// <summary>
    /// Why this host may give out no new address and tell of no route; null: it may. What it gave out before stays.
    /// </summary>
    public Refusal? Fence => FenceRule(View.Current.Host, Cluster.Current, Registration.Current);

    public bool IsFenced => Fence is not null;

    /// <summary>Whether this host may. A test lets a node go without, to see that the wrong is found.</summary>
    public Func<HostState, ClusterReadModel, RegistrationReadModel, Refusal?> FenceRule { get; init; } =
        Runtime.Fence.Of;

    /// <summary>
    /// Why containers that the journal does not know could not be taken back into it yet, by the endpoint that they are
    /// to be.
    /// </summary>
    public Latest<ImmutableDictionary<EndpointId, Refusal>> Adoptions { get; } = new([]);

    /// <summary>Whose link address has answered last for an address that this host should have for itself.</summary>
    public Latest<ImmutableDictionary<(NetworkId Network, Ip Address), string>> Answering { get; } = new([]);

    /// <summary>Address probes that could not run and have not succeeded since.</summary>
    public Latest<ImmutableDictionary<(NetworkId Network, IpFamily Family), ProbeFailure>> ProbeFailures { get; } =
        new([]);

    /// <summary>Returns the addresses of running containers in the network that the journal does not know.</summary>
    public IEnumerable<Ip> UnjournaledIn(NetworkId network) =>
        CatalogueCheck.UnjournaledIn(Catalogue.Current, network, Kernel.Current.Strays.ByNetwork);

    /// <summary>Conflicts with another cluster that this host has met but not merged with.</summary>
    public Latest<ImmutableList<Conflict>> ClusterConflicts { get; } = new([]);

    /// <summary>All open conflicts. No address is allocated within their prefixes.</summary>
    public ImmutableArray<Conflict> Conflicts =>
        ClusterConflicts.Current is { IsEmpty: false } local
            ? Catalogue.Current.Conflicts.AddRange(local)
            : Catalogue.Current.Conflicts;

    /// <summary>Networks of the catalogue that this host cannot attach, and why.</summary>
    public Latest<ImmutableSortedDictionary<NetworkId, Refusal>> Waiting { get; } =
        new(ImmutableSortedDictionary<NetworkId, Refusal>.Empty);
}

/// <param name="Peers">What became of a route to each of a peer's blocks, by peer.</param>
/// <param name="Own">By which next hops this host says that it is reached.</param>
/// <param name="Rejected">
/// How many routes and route messages were rejected since the node started, by <see cref="RejectCodes"/>.
/// </param>
public sealed record RouteReadModel(
    ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Peers,
    IReadOnlyList<HopAd> Own,
    ImmutableSortedDictionary<string, long> Rejected
)
{
    public static RouteReadModel Empty { get; } =
        new(
            ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>>.Empty,
            [],
            ImmutableSortedDictionary<string, long>.Empty.WithComparers(StringComparer.Ordinal)
        );

    /// <summary>What an earlier instance of this node has left in the kernel, until its owners are heard.</summary>
    public IReadOnlyList<Route> Kept { get; init; } = [];

    /// <summary>Of hosts that say how they are reached.</summary>
    public IEnumerable<(HostId Owner, Prefix Block, RouteVerdict Verdict)> Told =>
        Peers.SelectMany(p => p.Value.Where(v => v.Value.IsTold).Select(v => (p.Key, v.Key, v.Value)));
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
    /// A peer that has been no member since this node started is stale: all that is known of it is older.
    /// </summary>
    public PeerState StateOf(HostId host) => Peers.TryGetValue(host, out var health) ? health.State : PeerState.Stale;
}

/// <param name="Registry">The address of the member that the registry runs on; none if it is not known.</param>
/// <param name="Trouble">Why this host is in no cluster now; none if it is.</param>
public sealed record ClusterReadModel(ImmutableArray<ClusterMember> Members, string? Registry, string? Trouble = null)
{
    public static ClusterReadModel Empty { get; } = new([], null);

    public bool IsRegistryHere => Members.Any(m => m.IsSelf && m.Address == Registry);
}

/// <param name="Status">Akka's word: Joining, WeaklyUp, Up, Leaving, Exiting, Down.</param>
/// <param name="Elder">
/// Where the member is that bears the same host id, can be reached, and has been here longer: that one counts, and this
/// one is a copy of it. None: there is no such member.
/// </param>
public sealed record ClusterMember(
    HostId? Host,
    string Address,
    string Status,
    bool Reachable,
    bool MayRegistry,
    bool IsSelf,
    string? Elder = null
)
{
    /// <summary>Its certificate is of before there were roles.</summary>
    public bool HasNoRole { get; init; }

    /// <summary>None: it is known by a name.</summary>
    public Ip? Ip =>
        Domain.Addressing.Ip.TryParse(
            Address[(Address.IndexOf('@', StringComparison.Ordinal) + 1)..Math.Max(Address.LastIndexOf(':'), 0)]
                .Trim('[', ']'),
            out var ip
        )
            ? ip
            : null;
}

/// <param name="Refusal">Why the registry does not accept this host; null: it does, or has not answered yet.</param>
/// <param name="Later">
/// The start of this host that the registry has on record although this journal has not come so far; 0: none.
/// </param>
public sealed record RegistrationReadModel(Refusal? Refusal, long Later)
{
    public static RegistrationReadModel Initial { get; } = new(null, 0);

    /// <summary>The first registration since the node started has neither completed nor timed out.</summary>
    public bool IsPending => ReferenceEquals(this, Initial);

    /// <summary>
    /// Whether the registry could do anything for this host when it was last asked; hosts ask every few seconds.
    /// </summary>
    public bool IsServed =>
        Refusal
            is not {
                Code: RefusalCodes.RegistryUnreachable or RefusalCodes.JournalFailed or RefusalCodes.OutcomeUnknown
            };

    /// <summary>
    /// The machine was off, and is about to hear from its cluster which blocks are still this host's.
    /// </summary>
    public bool IsAwaited { get; init; }
}

/// <param name="Trouble">Which database is away, since when, and why; empty: none.</param>
/// <param name="AwaySince">None: it answers, or the registry does not run here.</param>
/// <param name="Advice">What its administrator should see to; empty: nothing.</param>
/// <param name="Failures">Writes of the registry that failed.</param>
public sealed record DatabaseReadModel(string Trouble, DateTimeOffset? AwaySince, string Advice, long Failures)
{
    public static DatabaseReadModel Fine { get; } = new("", null, "", 0);
}

/// <summary>The newest of something that one actor makes and many read.</summary>
public sealed class Latest<T>(T first)
    where T : class
{
    private readonly ChangeSignal _changed = new();
    private T _current = first;

    public T Current
    {
        get => Volatile.Read(ref _current);
        set
        {
            Volatile.Write(ref _current, value);
            _changed.Raise();
        }
    }

    /// <inheritdoc cref="ChangeSignal.Next"/>
    public Task NextChange => _changed.Next;

    /// <summary>For one that several actors write to.</summary>
    public void Change(Func<T, T> change)
    {
        T seen;
        do
        {
            seen = Current;
        } while (!ReferenceEquals(Interlocked.CompareExchange(ref _current, change(seen), seen), seen));
        _changed.Raise();
    }
}
