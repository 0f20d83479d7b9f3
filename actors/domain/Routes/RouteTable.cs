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

    /// <summary>Whether a <see cref="RoutedLoan"/> may have changed. The reconciler finds their routes.</summary>
    public bool AffectRoutedLoans { get; init; }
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
    private static readonly ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> NoVerdicts =
        ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>>.Empty;

    /// <summary>The advertisements received from each host.</summary>
    private readonly Dictionary<HostId, Dictionary<HopKey, HopAdvertisement>> _hops = [];

    /// <summary>Next-hop validation results, cached for the current registry, host and kernel state.</summary>
    private readonly Dictionary<(HostId, HopKey), HopVerdict> _hopVerdicts = [];
    private readonly Dictionary<Prefix, Route> _retained = [];
    private readonly Dictionary<Prefix, Route> _desired = [];
    private readonly NetworksByPrefix _byPrefix = new();
    private readonly PeerHostRoutes _hostRoutes = new();

    /// <summary>
    /// Peers assumed to be on another L2 segment because their link-local next hop does not respond. A link-local
    /// address does not reveal which segment it is on.
    /// </summary>
    private readonly HashSet<(LinkName Link, Ip Tunnel)> _offSegment = [];
    private IReadOnlyList<Route>? _retainedSnapshot;
    private ILookup<HostId?, Prefix>? _retainedByOwner;

    /// <summary>
    /// Whether the routes found in the kernel at startup have been imported. Known kernel state does not imply this,
    /// because the constructor may receive that state without importing them.
    /// </summary>
    private bool _hasImportedRoutes;

    /// <summary>The registry, host and kernel state against which routes were last validated.</summary>
    public RouteBasis Basis { get; private set; } = basis;

    /// <summary>The routes that should be installed in the kernel.</summary>
    public IReadOnlyDictionary<Prefix, Route> Desired => _desired;

    /// <summary>Routes found in the kernel at startup and retained until their owners send an update.</summary>
    public IReadOnlyList<Route> RetainedRoutes => _retainedSnapshot ??= [.. _retained.Values];

    /// <inheritdoc cref="PeerHostRoutes.All"/>
    public IReadOnlyList<Route>? HostRoutes => _hostRoutes.All;

    /// <summary>The validation result for each peer-owned block of a routed network, by peer.</summary>
    public ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> Verdicts { get; private set; } = NoVerdicts;

    /// <summary>Returns a host's advertisements, or null if it has sent no update yet.</summary>
    public IEnumerable<HopAdvertisement>? GetAdvertisements(HostId host) => _hops.GetValueOrDefault(host)?.Values;

    /// <summary>Takes new registry, host and kernel state, and revalidates the affected routes.</summary>
    public RouteChanges Rebase(RouteBasis next)
    {
        var old = Basis;
        (Basis, _retainedByOwner) = (next, null);
        if (!next.IsReady)
            return new([], [], []);
        var invalidations =
            _hasImportedRoutes && old.IsCatalogueCached == next.IsCatalogueCached
                ? next.GetInvalidationsSince(old)
                : null;
        var update = new TableUpdate(invalidations is null ? NoVerdicts : Verdicts);
        if (!_hasImportedRoutes)
            ImportKernelRoutes(next.Kernel);
        _hasImportedRoutes = true;
        var affectsHops = invalidations is null || invalidations.Any(d => d.Block is null);
        if (affectsHops)
            _hopVerdicts.Clear();
        if (affectsHops || !ReferenceEquals(old.Catalogue.Hosts, next.Catalogue.Hosts))
        {
            foreach (var host in _hops.Keys)
                UpdateHostRoutes(host);
        }

        if (invalidations is null)
            RevalidateAll(update);
        foreach (var (network, block) in invalidations ?? [])
            Revalidate(network, block, old.Catalogue, update);
        if (!ReferenceEquals(old.Catalogue, next.Catalogue) || invalidations is null)
            Invalidate(_retained.Keys, update);
        return Commit(update);
    }

    /// <summary>Applies a peer's advertisements and withdrawals.</summary>
    /// <param name="isFullUpdate">Whether this is a full update, which withdraws everything it omits.</param>
    public RouteChanges ApplyPeerUpdate(
        HostId host,
        bool isFullUpdate,
        IReadOnlyCollection<HopAdvertisement> advertised,
        IReadOnlyCollection<HopKey> withdrawn
    )
    {
        var isFirst = !_hops.TryGetValue(host, out var hops);
        hops ??= _hops[host] = [];
        if (isFullUpdate)
            withdrawn = [.. hops.Keys.Except(advertised.Select(t => t.Key))];
        var changed = withdrawn.Where(hops.Remove).ToHashSet();
        foreach (var ad in advertised.Where(t => !hops.TryGetValue(t.Key, out var old) || old != t))
        {
            hops[ad.Key] = ad;
            changed.Add(ad.Key);
        }

        var update = new TableUpdate(Verdicts);
        var affected = changed.Select(k => k with { Network = Basis.Catalogue.GetKey(k.Network) }).ToHashSet();
        foreach (var key in changed)
            _hopVerdicts.Remove((host, key));
        foreach (
            var (block, before) in changed.Count > 0 && Verdicts.TryGetValue(host, out var blocks)
                ? blocks
                : HashMap<Prefix, RouteVerdict>.Empty
        )
        {
            if (affected.Contains(new(before.Network, block.Family)))
                UpdateBlock(host, before.Network, block, update);
        }

        if (_hasImportedRoutes)
            UpdateHostRoutes(host);
        if (isFirst && Basis.IsReady && _retained.Count > 0)
        {
            _retainedByOwner ??= _retained.Keys.ToLookup(FindOwner);
            Invalidate(_retainedByOwner[host].Where(_retained.ContainsKey), update);
        }

        return Commit(update);
    }

    /// <summary>
    /// Switches peers whose link-local next hop is dead to a tunnel. Skips peers that accept no tunnels or are known to
    /// be on this L2 segment.
    /// </summary>
    public RouteChanges OnHopsDown(IReadOnlySet<Hop> dead)
    {
        var update = new TableUpdate(Verdicts);
        foreach (var hop in dead.Where(h => h is { IsTunnelled: false, Address: { IsV6: true, IsLinkLocal: true } }))
        {
            // A reinstalled machine has the addresses of its predecessor, so several hosts can match.
            var switched = (
                from peer in _hops
                let tunnel = peer.Value.Values.FirstOrDefault(a => a.NextHop == hop.Address).Tunnel
                where tunnel is not null && !_offSegment.Contains((hop.Link, tunnel.Value))
                select (Host: peer.Key, Tunnel: tunnel.Value)
            ).ToList();
            _offSegment.UnionWith(switched.Select(peer => (hop.Link, peer.Tunnel)));
            foreach (var (host, _) in switched)
                RevalidateHost(host, update);
        }

        return Commit(update);
    }

    private void RevalidateHost(HostId host, TableUpdate update)
    {
        foreach (var key in _hops[host].Keys)
            _hopVerdicts.Remove((host, key));
        foreach (var (block, before) in Verdicts.GetValueOrDefault(host, HashMap<Prefix, RouteVerdict>.Empty))
            UpdateBlock(host, before.Network, block, update);
    }

    private void UpdateHostRoutes(HostId host) =>
        _hostRoutes.Update(host, _hops[host].Values, Basis, ad => RouteVerifier.Validate(ad, Basis, _offSegment));

    private void RevalidateAll(TableUpdate update)
    {
        foreach (var (network, entry) in Basis.Catalogue.Networks)
        {
            update.AffectsRoutedLoans |= UsesRouter(entry);
            foreach (var (block, owner) in entry.Blocks)
            {
                if (IsOwnedByPeer(entry, owner))
                    UpdateBlock(owner.Host, network, block, update);
            }
        }

        Invalidate(_desired.Keys, update);
    }

    /// <param name="block">
    /// The address block to revalidate, along with its addresses that other hosts have borrowed. Null for all blocks.
    /// </param>
    private void Revalidate(NetworkId network, Prefix? block, Catalogue old, TableUpdate update)
    {
        var (oldEntry, newEntry) = (
            old.Networks.GetValueOrDefault(network),
            Basis.Catalogue.Networks.GetValueOrDefault(network)
        );
        IEnumerable<Prefix> blocks = block is { } changedBlock
            ? [changedBlock, .. newEntry?.Blocks.GetContained(changedBlock).Select(b => b.Key) ?? []]
            :
            [
                .. oldEntry?.Blocks.Keys ?? [],
                .. newEntry?.Blocks.Keys.Where(b => oldEntry?.Blocks.ContainsKey(b) != true) ?? [],
            ];
        foreach (var prefix in blocks)
        {
            update.AffectsRoutedLoans |= prefix.IsSingle && (UsesRouter(oldEntry) || UsesRouter(newEntry));
            var owner =
                newEntry is not null
                && newEntry.Blocks.TryGetValue(prefix, out var found)
                && IsOwnedByPeer(newEntry, found)
                    ? found.Host
                    : (HostId?)null;
            if (oldEntry is not null && oldEntry.Blocks.TryGetValue(prefix, out var before) && before.Host != owner)
                update.RemoveVerdict(before.Host, network, prefix);
            if (owner is { } host)
                UpdateBlock(host, network, prefix, update);
            else
                update.SetRoute(prefix, null);
        }
    }

    /// <summary>
    /// Whether the network is routed and another host owns the address block. A pending request to borrow an address
    /// does not count as ownership.
    /// </summary>
    private bool IsOwnedByPeer(CatalogueEntry entry, BlockOwner owner) =>
        entry.Spec.IsRouted && !owner.IsOffered && owner.Host != Basis.View.Host.Id;

    private bool UsesRouter(CatalogueEntry? entry) =>
        entry is { Spec.IsRouted: true } && Basis.Fabric.GetMode(entry.Spec) == BetweenRacks.Routed;

    private void UpdateBlock(HostId owner, NetworkId network, Prefix block, TableUpdate update)
    {
        var verdict = Validate(owner, network, block);
        update.SetVerdict(owner, block, verdict);
        update.SetRoute(block, verdict.Route);
        update.AffectsRoutedLoans |= block.IsSingle && verdict.IsViaRouter;
        if (verdict is not { Rejection: { } rejection, IsAdvertised: true, IsViaRouter: false })
            return;
        var before =
            Verdicts.TryGetValue(owner, out var verdicts) && verdicts.TryGetValue(block, out var old)
                ? old.Rejection
                : null;
        if ((before?.Code, before?.NextHop) != (rejection.Code, rejection.NextHop))
            update.Rejected.Add((owner, block, rejection));
    }

    private RouteVerdict Validate(HostId owner, NetworkId network, Prefix block)
    {
        if (FindHop(owner, new(network, block.Family)) is not { } advertised)
            return new(network, null, RouteRejection.NotAdvertised);
        var ad = advertised with { Network = network };
        if (!_hopVerdicts.TryGetValue((owner, advertised.Key), out var hopVerdict))
            hopVerdict = _hopVerdicts[(owner, advertised.Key)] = RouteVerifier.Validate(ad, Basis, _offSegment);
        return RouteVerifier.Validate(block, ad, hopVerdict, Basis);
    }

    /// <summary>
    /// Finds a peer's next hop for a network. After clusters merge, a network can have several IDs, so all are tried.
    /// </summary>
    private HopAdvertisement? FindHop(HostId owner, HopKey key)
    {
        if (!_hops.TryGetValue(owner, out var hops))
            return null;
        if (hops.TryGetValue(key, out var ad))
            return ad;
        foreach (var id in Basis.Catalogue.GetIds(key.Network))
        {
            if (hops.TryGetValue(key with { Network = id }, out ad))
                return ad;
        }

        return null;
    }

    private void ImportKernelRoutes(ObservedKernel kernel)
    {
        foreach (var route in kernel.Routes.Where(r => r.Metric == Ownership.PeerMetric))
        {
            _retained.TryAdd(route.Destination, route);
            if (route is { Tunnel: { } host, Device: { } link })
                _offSegment.Add((link, host));
        }

        _retainedSnapshot = null;
        _hostRoutes.Import(kernel);
    }

    private static void Invalidate(IEnumerable<Prefix> prefixes, TableUpdate update)
    {
        foreach (var prefix in prefixes)
            update.SetRoute(prefix, null);
    }

    /// <summary>
    /// Chooses between the computed route and one found in the kernel at startup. The kernel's route is kept until its
    /// peer sends an update or the prefix has no remote owner. Registry state cached on disk never overrides the
    /// kernel's route, which may be newer.
    /// </summary>
    private Route? SelectRoute(Prefix prefix, Route? computed)
    {
        if (_retained.Count == 0 || !_retained.TryGetValue(prefix, out var retained))
            return computed;
        if (computed is not null && Basis.IsCatalogueCached)
            return retained;
        var owner = FindOwner(prefix);
        if (
            computed is null
            && (
                owner is null ? Basis.IsCatalogueCached : owner != Basis.View.Host.Id && !_hops.ContainsKey(owner.Value)
            )
        )
        {
            return retained;
        }

        _retained.Remove(prefix);
        _retainedSnapshot = null;
        return computed;
    }

    private HostId? FindOwner(Prefix prefix) =>
        _byPrefix.FindContaining(prefix, Basis.Catalogue)?.FindOwner(prefix)?.Host;

    private RouteChanges Commit(TableUpdate update)
    {
        var (adds, removes) = (ImmutableArray.CreateBuilder<Route>(), ImmutableArray.CreateBuilder<Route>());
        foreach (var (prefix, route) in update.PendingRoutes)
        {
            var (current, selected) = (_desired.GetValueOrDefault(prefix), SelectRoute(prefix, route));
            if (selected == current)
                continue;
            if (current is not null)
                removes.Add(current);
            if (selected is not null)
                adds.Add(_desired[prefix] = selected);
            else
                _desired.Remove(prefix);
        }

        Verdicts = update.BuildVerdicts();
        return new(adds.DrainToImmutable(), removes.DrainToImmutable(), update.Rejected.DrainToImmutable())
        {
            AffectRoutedLoans = update.AffectsRoutedLoans,
        };
    }

    /// <summary>Accumulates one update to the table.</summary>
    private sealed class TableUpdate(ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> verdicts)
    {
        private readonly Dictionary<HostId, HashMap<Prefix, RouteVerdict>.Builder> _touched = [];

        /// <summary>The prefixes being revalidated and the route computed for each, if any.</summary>
        public Dictionary<Prefix, Route?> PendingRoutes { get; } = [];

        public bool AffectsRoutedLoans { get; set; }

        public ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)>.Builder Rejected { get; } =
            ImmutableArray.CreateBuilder<(HostId Owner, Prefix Block, RouteRejection Why)>();

        /// <summary>
        /// Records the route computed for a prefix. Null never overwrites a route, because one update may remove a
        /// network and add another with the same prefixes.
        /// </summary>
        public void SetRoute(Prefix prefix, Route? route)
        {
            if (route is not null)
                PendingRoutes[prefix] = route;
            else
                PendingRoutes.TryAdd(prefix, null);
        }

        public void SetVerdict(HostId owner, Prefix block, RouteVerdict verdict) => GetBuilder(owner)[block] = verdict;

        public void RemoveVerdict(HostId owner, NetworkId network, Prefix block)
        {
            if (GetBuilder(owner).TryGetValue(block, out var verdict) && verdict.Network == network)
                GetBuilder(owner).Remove(block);
        }

        public ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> BuildVerdicts()
        {
            foreach (var (host, blocks) in _touched)
                verdicts = blocks.Count > 0 ? verdicts.SetItem(host, blocks.ToImmutable()) : verdicts.Remove(host);
            return verdicts;
        }

        private HashMap<Prefix, RouteVerdict>.Builder GetBuilder(HostId host) =>
            _touched.TryGetValue(host, out var blocks)
                ? blocks
                : _touched[host] = (
                    verdicts.GetValueOrDefault(host) ?? HashMap<Prefix, RouteVerdict>.Empty
                ).ToBuilder();
    }
}
