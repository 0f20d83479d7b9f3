using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Routes;

/// <summary>The kernel changes that result from a route table update.</summary>
/// <param name="Adds">Routes to add. One with the same prefix as a removed route replaces it.</param>
/// <param name="Rejected">Routes that are newly rejected or whose rejection reason changed.</param>
public sealed record RouteChanges(
    ImmutableArray<Route> Adds,
    ImmutableArray<Route> Removes,
    ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)> Rejected
)
{
    public bool AffectKernel => !Adds.IsEmpty || !Removes.IsEmpty;
}

/// <summary>
/// Computes routes to peers' blocks from the registry's ownership data and the owners' advertised next hops. Updates
/// are incremental, so adding or removing a block does not revalidate the others.
/// </summary>
/// <remarks>
/// After a crash or upgrade, the node has no advertisements yet, but containers still use the routes in the kernel.
/// Each is retained until its owner sends an update or the registry reports the block as unowned.
/// </remarks>
public sealed class RouteTable(RouteBasis basis)
{
    private static readonly ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Nothing =
        ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>>.Empty;

    /// <summary>The advertisements received from each host.</summary>
    private readonly Dictionary<HostId, Dictionary<HopKey, HopAd>> _hops = [];

    /// <summary>Cached validation results for the advertisements under the current basis.</summary>
    private readonly Dictionary<(HostId, HopKey), HopVerdict> _judged = [];
    private readonly Dictionary<Prefix, Route> _kept = [];
    private readonly Dictionary<Prefix, Route> _desired = [];
    private readonly NetworksByPrefix _byPrefix = new();

    /// <summary>
    /// Hosts assumed to be on another segment because their link-local next hop does not respond. The address alone
    /// does not reveal the segment.
    /// </summary>
    private readonly HashSet<(LinkName Link, Ip Tunnel)> _beyond = [];
    private IReadOnlyList<Route>? _stillKept;

    /// <summary>
    /// Whether existing kernel routes have been imported. Tracked separately, because the basis may already be known at
    /// construction.
    /// </summary>
    private bool _hasKept;

    /// <summary>The inputs used for the latest validation.</summary>
    public RouteBasis Basis { get; private set; } = basis;

    /// <summary>The routes that should be installed in the kernel.</summary>
    public IReadOnlyDictionary<Prefix, Route> Desired => _desired;

    /// <summary>Routes found in the kernel at startup and retained until their owners send an update.</summary>
    public IReadOnlyList<Route> StillKept => _stillKept ??= [.. _kept.Values];

    /// <summary>The validation result for each peer-owned block of a routed network, by peer.</summary>
    public ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Verdicts { get; private set; } = Nothing;

    /// <summary>Replaces the basis and revalidates the affected routes.</summary>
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

    /// <summary>Applies a peer's advertisements and withdrawals.</summary>
    /// <param name="whole">Whether this is a full update, which withdraws everything it omits.</param>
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
    /// Handles dead next hops. Switches to a tunnel if the host accepts one and nothing else indicates that it is on
    /// this segment.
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

    /// <param name="block">The block to revalidate along with its loans, or null for the whole network.</param>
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

    /// <summary>
    /// Whether a peer owns the routed block. An address that is only offered still belongs to its lender.
    /// </summary>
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
    /// Chooses between the computed route and one retained from startup, based on the current owner and whether it has
    /// sent an update. A cached catalogue never overrides a retained route, which may be newer.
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

    /// <summary>Accumulates one update to the table.</summary>
    private sealed class Step(ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> verdicts)
    {
        private readonly Dictionary<HostId, HashMap<Prefix, RouteVerdict>.Builder> _touched = [];

        /// <summary>The prefixes being revalidated and the route computed for each, if any.</summary>
        public Dictionary<Prefix, Route?> Next { get; } = [];

        public ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)>.Builder Rejected { get; } =
            ImmutableArray.CreateBuilder<(HostId Owner, Prefix Block, RouteRejection Why)>();

        /// <summary>
        /// Records a result. A route wins over null in either order, because a network may have replaced another with
        /// the same prefixes.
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
