using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// The desired routes to peers. A route with a dead next hop is withdrawn, so that senders get an error from the
/// fallback unreachable route instead of silently losing packets.
/// </summary>
internal sealed class PeerRouteTable(NodeContext node)
{
    /// <summary>The number of routes through each next hop.</summary>
    private readonly Dictionary<Hop, int> _hops = [];

    /// <summary>The number of routes through each tunnel, per link and address family.</summary>
    private readonly Dictionary<TunnelHop, int> _tunnels = [];

    private Dictionary<Prefix, Route>? _routes;
    private ImmutableHashSet<Hop> _dead = [];

    /// <summary>The routes to install, or null until they are known. Until then, installed routes are kept.</summary>
    public IEnumerable<Route>? Standing => _routes?.Values.Where(Stands);

    /// <returns>Whether any hop has died or come back.</returns>
    public bool Follow(ImmutableHashSet<Hop> dead)
    {
        if (_dead.SetEquals(dead))
            return false;
        _dead = dead;
        return true;
    }

    /// <summary>
    /// All routes, including withdrawn ones, so that a dead host's tunnel is still in place when it returns.
    /// </summary>
    public IEnumerable<Route>? All => _routes?.Values;

    /// <summary>Returns whether the change adds the first route through a tunnel.</summary>
    public bool NeedTunnel(PeerRoutes change) =>
        change.Adds.Any(r => TunnelHop.Of(r) is { } tunnel && !_tunnels.ContainsKey(tunnel));

    /// <returns>The kernel operations to apply, or null if a delta arrives before the full table.</returns>
    public ImmutableArray<KernelOp>? Change(PeerRoutes change)
    {
        if (change.IsWhole)
        {
            _routes = [];
            _hops.Clear();
            _tunnels.Clear();
        }
        else if (_routes is null)
        {
            return null;
        }

        foreach (var gone in change.Removes.Where(r => _routes.Remove(r.Destination)))
            Count(gone, -1);
        foreach (var route in change.Adds)
        {
            _routes[route.Destination] = route;
            Count(route, 1);
        }

        if (!node.ReadModels.Hops.Current.SetEquals(_hops.Keys))
            node.ReadModels.Hops.Current = [.. _hops.Keys];
        return
        [
            .. change.Removes.Select(r => new DeleteRoute(r)),
            .. change.Adds.Where(Stands).Select(r => new AddRoute(r)),
        ];
    }

    private bool Stands(Route route) => Hop.Of(route) is not { } hop || !_dead.Contains(hop);

    private void Count(Route route, int more)
    {
        if (Hop.Of(route) is { } hop)
            Count(_hops, hop, more);
        if (TunnelHop.Of(route) is { } tunnel)
            Count(_tunnels, tunnel, more);
    }

    private static void Count<T>(Dictionary<T, int> counts, T what, int more)
        where T : notnull
    {
        var count = counts.GetValueOrDefault(what) + more;
        if (count > 0)
            counts[what] = count;
        else
            counts.Remove(what);
    }
}
