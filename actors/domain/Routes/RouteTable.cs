using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Routes;

/// <summary>What a change to the table means for the kernel.</summary>
/// <param name="Adds">One with the prefix of a removed route takes its place.</param>
/// <param name="Rejected">What was not rejected before, or for another reason.</param>
public sealed record RouteChanges(
    ImmutableArray<Route> Adds,
    ImmutableArray<Route> Removes,
    ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)> Rejected
)
{
    public bool AffectKernel => !Adds.IsEmpty || !Removes.IsEmpty;
}

/// <summary>
/// Routes to the blocks of peers: a block's owner as the registry has it, by the next hop that the owner tells of.
/// Judges what a change touches and nothing else: a block that comes or goes costs the same whether there are ten
/// others or ten thousand.
/// </summary>
/// <remarks>
/// A node that was killed or upgraded knows no peer's hops for a while, but the kernel still has the routes and
/// containers use them. Each stays until its owner has been heard, or the registry says that it is nobody's.
/// </remarks>
public sealed class RouteTable(RouteBasis basis)
{
    private static readonly ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Nothing =
        ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>>.Empty;

    /// <summary>Of each host that was heard.</summary>
    private readonly Dictionary<HostId, Dictionary<HopKey, HopAd>> _hops = [];

    /// <summary>What they are worth, by the basis.</summary>
    private readonly Dictionary<(HostId, HopKey), HopVerdict> _judged = [];
    private readonly Dictionary<Prefix, Route> _kept = [];
    private readonly Dictionary<Prefix, Route> _desired = [];
    private readonly NetworksByPrefix _byPrefix = new();

    /// <summary>
    /// Hosts whose link-local next hop does not answer on a link, so that their segment is another one: such an address
    /// alone does not say.
    /// </summary>
    private readonly HashSet<(LinkName Link, Ip Tunnel)> _beyond = [];
    private IReadOnlyList<Route>? _stillKept;

    /// <summary>
    /// Not whether the basis was known at first: the kernel may have been looked at before this table was made.
    /// </summary>
    private bool _hasKept;

    /// <summary>By which everything was judged last.</summary>
    public RouteBasis Basis { get; private set; } = basis;

    /// <summary>What should stand in the kernel.</summary>
    public IReadOnlyDictionary<Prefix, Route> Desired => _desired;

    /// <summary>Routes that this node found in the kernel, and that stand until their owners are heard.</summary>
    public IReadOnlyList<Route> StillKept => _stillKept ??= [.. _kept.Values];

    /// <summary>Every block of a routed network that is a peer's, by peer.</summary>
    public ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Verdicts { get; private set; } = Nothing;

    /// <summary>Everything may look different now.</summary>
    public RouteChanges Rebase(RouteBasis next)
    {
        var old = Basis;
        Basis = next;
        if (!next.IsKnown)
            return new([], [], []);
        var doubts = _hasKept && old.IsKept == next.IsKept ? next.DoubtsSince(old) : null;
        var step = new Step(doubts is null ? Nothing : Verdicts);
        if (!_hasKept)
            Keep(next.Kernel);
        _hasKept = true;
        if (doubts is null || doubts.Any(d => d.Block is null))
            _judged.Clear();
        if (doubts is null)
            LookAtAll(step);
        foreach (var (network, block) in doubts ?? [])
            Look(network, block, old.Catalogue, step);
        if (!ReferenceEquals(old.Catalogue, next.Catalogue) || doubts is null)
            Doubt(_kept.Keys, step);
        return Settle(step);
    }

    /// <summary>A peer told of these, and takes those back.</summary>
    /// <param name="whole">What it does not tell of now, it does not tell of any more.</param>
    public RouteChanges Hear(
        HostId host,
        bool whole,
        IReadOnlyCollection<HopAd> told,
        IReadOnlyCollection<HopKey> withdrawn
    )
    {
        var isFirst = !_hops.TryGetValue(host, out var hops);
        hops ??= _hops[host] = [];
        if (whole)
            withdrawn = [.. hops.Keys.Except(told.Select(t => t.Key))];
        var changed = withdrawn.Where(hops.Remove).ToHashSet();
        foreach (var ad in told.Where(t => !hops.TryGetValue(t.Key, out var old) || old != t))
        {
            hops[ad.Key] = ad;
            changed.Add(ad.Key);
        }

        var step = new Step(Verdicts);
        var affected = changed.Select(k => k with { Network = Basis.Catalogue.KeyOf(k.Network) }).ToHashSet();
        foreach (var key in changed)
            _judged.Remove((host, key));
        foreach (
            var (block, before) in changed.Count > 0 && Verdicts.TryGetValue(host, out var blocks)
                ? blocks
                : HashMap<Prefix, RouteVerdict>.Empty
        )
        {
            if (affected.Contains(new(before.Network, block.Family)))
                Put(host, before.Network, block, step);
        }

        if (isFirst && Basis.IsKnown)
            Doubt(_kept.Keys.Where(k => OwnerOf(k) == host), step);
        return Settle(step);
    }

    /// <summary>
    /// These next hops are dead. Hosts that take tunnels are reached by one from now on, if nothing else says that they
    /// share a segment with this one.
    /// </summary>
    public RouteChanges Lose(IReadOnlySet<Hop> dead)
    {
        var step = new Step(Verdicts);
        foreach (var hop in dead.Where(h => h is { IsBeyond: false, Address: { IsV6: true, IsLinkLocal: true } }))
        {
            foreach (var (host, hops) in _hops)
            {
                if (hops.Values.FirstOrDefault(a => a.NextHop == hop.Address) is { Tunnel: { } tunnel })
                    LookBeyond(host, (hop.Link, tunnel), step);
            }
        }

        return Settle(step);
    }

    private void LookBeyond(HostId host, (LinkName, Ip) tunnel, Step step)
    {
        if (!_beyond.Add(tunnel))
            return;
        foreach (var key in _hops[host].Keys)
            _judged.Remove((host, key));
        foreach (var (block, before) in Verdicts.GetValueOrDefault(host, HashMap<Prefix, RouteVerdict>.Empty))
            Put(host, before.Network, block, step);
    }

    private void LookAtAll(Step step)
    {
        foreach (var (network, entry) in Basis.Catalogue.Networks)
        {
            foreach (var (block, owner) in entry.Blocks)
            {
                if (IsPeers(entry, owner))
                    Put(owner.Host, network, block, step);
            }
        }

        Doubt(_desired.Keys, step);
    }

    /// <param name="block">And the addresses that are lent from it; none: all of the network.</param>
    private void Look(NetworkId network, Prefix? block, Catalogue old, Step step)
    {
        var (was, now) = (old.Networks.GetValueOrDefault(network), Basis.Catalogue.Networks.GetValueOrDefault(network));
        IEnumerable<Prefix> blocks = block is { } one
            ? [one, .. now?.Blocks.Inside(one).Select(b => b.Key) ?? []]
            : [.. was?.Blocks.Keys ?? [], .. now?.Blocks.Keys.Where(b => was?.Blocks.ContainsKey(b) != true) ?? []];
        foreach (var each in blocks)
        {
            var owner =
                now is not null && now.Blocks.TryGetValue(each, out var found) && IsPeers(now, found)
                    ? found.Host
                    : (HostId?)null;
            if (was is not null && was.Blocks.TryGetValue(each, out var before) && before.Host != owner)
                step.Drop(before.Host, network, each);
            if (owner is { } host)
                Put(host, network, each, step);
            else
                step.Lead(each, null);
        }
    }

    /// <summary>An address that is only offered is its lender's still.</summary>
    private bool IsPeers(CatalogueEntry entry, BlockOwner owner) =>
        entry.Spec.IsRouted && !owner.IsOffered && owner.Host != Basis.View.Host.Id;

    private void Put(HostId owner, NetworkId network, Prefix block, Step step)
    {
        var verdict = Judge(owner, network, block);
        step.Put(owner, block, verdict);
        step.Lead(block, verdict.Route);
        if (verdict is not { Why: { } why, IsTold: true, IsRouters: false })
            return;
        var before =
            Verdicts.TryGetValue(owner, out var verdicts) && verdicts.TryGetValue(block, out var old) ? old.Why : null;
        if ((before?.Code, before?.NextHop) != (why.Code, why.NextHop))
            step.Rejected.Add((owner, block, why));
    }

    private RouteVerdict Judge(HostId owner, NetworkId network, Prefix block)
    {
        if (HopOf(owner, new(network, block.Family)) is not { } advertised)
            return new(network, null, RouteRejection.Untold);
        var ad = advertised with { Network = network };
        if (!_judged.TryGetValue((owner, advertised.Key), out var judged))
            judged = _judged[(owner, advertised.Key)] = RouteVerifier.Judge(ad, Basis, _beyond);
        return RouteVerifier.Judge(block, ad, judged, Basis);
    }

    /// <summary>Finds a peer's next hop. A peer advertises a unified network under the ID that it uses.</summary>
    private HopAd? HopOf(HostId owner, HopKey key)
    {
        if (!_hops.TryGetValue(owner, out var hops))
            return null;
        if (hops.TryGetValue(key, out var ad))
            return ad;
        foreach (var id in Basis.Catalogue.IdsOf(key.Network))
        {
            if (hops.TryGetValue(key with { Network = id }, out ad))
                return ad;
        }

        return null;
    }

    private void Keep(ObservedKernel kernel)
    {
        foreach (var route in kernel.Routes.Where(r => r.Metric == Ownership.PeerMetric))
        {
            _kept.TryAdd(route.Destination, route);
            if (route is { Tunnel: { } host, Device: { } link })
                _beyond.Add((link, host));
        }

        _stillKept = null;
    }

    private static void Doubt(IEnumerable<Prefix> prefixes, Step step)
    {
        foreach (var prefix in prefixes)
            step.Lead(prefix, null);
    }

    /// <summary>
    /// The route that was found, or one that this node found in the kernel: whose it is now, and whether that host has
    /// spoken, decides. A catalogue from before this start may be older than the kernel's route, and takes the place of
    /// none.
    /// </summary>
    private Route? Right(Prefix prefix, Route? found)
    {
        if (_kept.Count == 0 || !_kept.TryGetValue(prefix, out var kept))
            return found;
        if (found is not null && Basis.IsKept)
            return kept;
        var owner = OwnerOf(prefix);
        if (
            found is null
            && (owner is null ? Basis.IsKept : owner != Basis.View.Host.Id && !_hops.ContainsKey(owner.Value))
        )
        {
            return kept;
        }

        _kept.Remove(prefix);
        _stillKept = null;
        return found;
    }

    private HostId? OwnerOf(Prefix prefix) => _byPrefix.Around(prefix, Basis.Catalogue)?.OwnerOf(prefix)?.Host;

    private RouteChanges Settle(Step step)
    {
        var (adds, removes) = (ImmutableArray.CreateBuilder<Route>(), ImmutableArray.CreateBuilder<Route>());
        foreach (var (prefix, route) in step.Next)
        {
            var (held, right) = (_desired.GetValueOrDefault(prefix), Right(prefix, route));
            if (right == held)
                continue;
            if (held is not null)
                removes.Add(held);
            if (right is not null)
                adds.Add(_desired[prefix] = right);
            else
                _desired.Remove(prefix);
        }

        Verdicts = step.End();
        return new(adds.DrainToImmutable(), removes.DrainToImmutable(), step.Rejected.DrainToImmutable());
    }

    /// <summary>One change to the table while it is being worked out.</summary>
    private sealed class Step(ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> verdicts)
    {
        private readonly Dictionary<HostId, HashMap<Prefix, RouteVerdict>.Builder> _touched = [];

        /// <summary>What is in doubt, and which route to it has been found.</summary>
        public Dictionary<Prefix, Route?> Next { get; } = [];

        public ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)>.Builder Rejected { get; } =
            ImmutableArray.CreateBuilder<(HostId Owner, Prefix Block, RouteRejection Why)>();

        /// <summary>
        /// A network may have taken the place of another with the same prefixes: what is found counts, whichever is
        /// looked at first.
        /// </summary>
        public void Lead(Prefix prefix, Route? route)
        {
            if (route is not null)
                Next[prefix] = route;
            else
                Next.TryAdd(prefix, null);
        }

        public void Put(HostId owner, Prefix block, RouteVerdict verdict) => Of(owner)[block] = verdict;

        public void Drop(HostId owner, NetworkId network, Prefix block)
        {
            if (Of(owner).TryGetValue(block, out var verdict) && verdict.Network == network)
                Of(owner).Remove(block);
        }

        public ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> End()
        {
            foreach (var (host, blocks) in _touched)
                verdicts = blocks.Count > 0 ? verdicts.SetItem(host, blocks.ToImmutable()) : verdicts.Remove(host);
            return verdicts;
        }

        private HashMap<Prefix, RouteVerdict>.Builder Of(HostId host) =>
            _touched.TryGetValue(host, out var blocks)
                ? blocks
                : _touched[host] = (
                    verdicts.GetValueOrDefault(host) ?? HashMap<Prefix, RouteVerdict>.Empty
                ).ToBuilder();
    }
}
