using System.Collections.Concurrent;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Tracing;

/// <summary>Handles the host queries of a trace by collecting the state of one local endpoint.</summary>
public sealed class TraceCollector(NodeContext node, IPathInspector inspector)
{
    internal const int MaxWatches = 16;

    /// <summary>The time after which a capture is closed if the tracing host never collects it.</summary>
    internal static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(25);

    private readonly ConcurrentDictionary<TraceTargetQuery, Watch> _watches = new();

    public void Register()
    {
        node.Queries.Register<TraceSourceQuery, TraceStateReply>(
            (query, cancel) => Collect(query.End, (endpoint, known) => Probe(query, endpoint, known), cancel)
        );
        node.Queries.Register<TraceTargetQuery, TraceStateReply>(
            (query, cancel) =>
                Collect(
                    query.End,
                    (endpoint, known) =>
                        query.IsAfterProbe ? EndWatch(query, endpoint, known) : StartWatch(query, endpoint, known),
                    cancel
                )
        );
    }

    private async Task<Result<TraceStateReply>> Collect(
        TracedEndpoint end,
        Func<InspectedEndpoint, EndState, EndState> inspect,
        CancellationToken cancel
    )
    {
        var view = node.View.Current;
        if (
            !view.Endpoints.TryGetValue(end.Endpoint, out var state)
            || !(state.AllAddresses.Any(a => a.Address == end.Address) || HasService(state, end.Address))
            || view.Networks.GetValueOrDefault(state.Network) is not { Spec: { } spec, Parent: { } parent } network
        )
        {
            return new Refusal(RefusalCodes.EndpointUnknown, $"{end.Address} is no longer in use on {node.HostName}.");
        }

        var parentName = state.Parent ?? parent.Name;
        var known = GetRouteStatus(end.Peer) with
        {
            Type = spec.LinkType,
            IsIsolated = spec.IsIsolated,
            ParentName = parentName.Value,
            IsParentInContainer = state.Parent is not null,
            GatewayLink = spec.HasNat ? PrivateLink.GetGatewayName(state.Network).Value : "",
            Block = network.Blocks.Keys.Where(b => b.Contains(end.Address)).Cast<Prefix?>().FirstOrDefault(),
        };
        if (state is not { IsJoined: true, Sandbox: { } sandbox })
            return new TraceStateReply(known);
        var alias = Ownership.SlaveAlias(state.Network, state.Endpoint);
        var endpoint = new InspectedEndpoint(sandbox, alias, parentName, end.Address, end.Peer)
        {
            PrivateLinks = spec.HasNat
                ? [PrivateLink.GetGatewayName(state.Network), PrivateLink.GetEndName(state.Network)]
                : [],
        };
        try
        {
            // The inspector blocks for seconds, so it must not use a pool thread.
            return new TraceStateReply(
                await Task.Factory.StartNew(
                    () => inspect(endpoint, known with { Netns = sandbox.Path }),
                    cancel,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
            );
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return new Refusal(
                RefusalCodes.KernelRefused,
                $"cannot inspect {end.Address} on {node.HostName}: {e.Message}. Run 'ipvlanctl doctor' there."
            );
        }
    }

    private static bool HasService(EndpointState endpoint, Ip address) =>
        endpoint.Held?.Exists(h => h.Address == address) == true;

    /// <summary>Returns a state that contains only the reason, if any, why ipvland has no route to the peer.</summary>
    private EndState GetRouteStatus(Ip peer)
    {
        var verdict = node
            .ReadModels.Routes.Current.Peers.Values.SelectMany(blocks => blocks)
            .Where(block => block.Key.Contains(peer))
            .OrderByDescending(block => block.Key.Length)
            .Select(block => block.Value)
            .FirstOrDefault();
        return new()
        {
            DeadHop =
                Hop.FromRoute(verdict.Route) is { } hop && node.ReadModels.Peers.Current.Dead.Contains(hop)
                    ? hop.Address
                    : null,
            RouteRejection = verdict.IsViaRouter ? "" : verdict.Rejection?.Reason ?? "",
        };
    }

    private EndState Probe(TraceSourceQuery query, InspectedEndpoint endpoint, EndState known)
    {
        known = known with
        {
            IsTranslated = DesiredNat.IsMasqueraded(node.View.Current, endpoint.Address, endpoint.Peer),
        };
        var before = inspector.Inspect(endpoint, known);
        if (!before.CanProbe || endpoint.Peer.Family != endpoint.Address.Family)
            return before;
        using var capture = inspector.StartCapture(endpoint, query.Plan.EchoId);
        var probe = inspector.Probe(endpoint, query.Plan);

        // Read the state again, because only the probe makes the kernel resolve the next hop.
        var state = inspector.Inspect(endpoint, known) with
        {
            Seen = capture?.Read(),
            DroppedBy = capture?.FindDrop() ?? "",
        };
        var isUnanswered = probe is { RoundTrip: null } && state.Seen?.HasFlag(Sightings.RequestOut) == true;
        if (
            query.PingsFromHost
            && isUnanswered
            && state is { IsRoutedByHost: true, IsIsolated: false, HasGateway: false }
        )
        {
            probe = probe! with { RepliesToHost = inspector.PingFromHost(endpoint) };
        }
        return state with { Probe = probe };
    }

    /// <summary>Starts observing the probe. Above the limit, the trace proceeds without these observations.</summary>
    private EndState StartWatch(TraceTargetQuery query, InspectedEndpoint endpoint, EndState known)
    {
        var state = inspector.Inspect(endpoint, known);
        if (_watches.Count >= MaxWatches)
            return state;
        var counters = inspector.ReadCounters(endpoint);
        var watch = new Watch(
            counters,
            inspector.StartCapture(endpoint, query.EchoId),
            node.Clock.CreateTimer(_ => Take(query)?.Dispose(), null, WatchTimeout, Timeout.InfiniteTimeSpan)
        );
        if (!_watches.TryAdd(query, watch))
            watch.Dispose();
        return state;
    }

    private EndState EndWatch(TraceTargetQuery query, InspectedEndpoint endpoint, EndState known)
    {
        using var watch = Take(query with { IsAfterProbe = false });
        return inspector.Inspect(endpoint, known) with
        {
            Seen = watch?.Capture?.Read(),
            DroppedBy = watch?.Capture?.FindDrop() ?? "",
            Echoes = watch?.Counters is { } before ? inspector.ReadCounters(endpoint)?.Since(before) : null,
        };
    }

    private Watch? Take(TraceTargetQuery start) => _watches.TryRemove(start, out var watch) ? watch : null;

    private sealed record Watch(EchoCounters? Counters, IProbeCapture? Capture, ITimer Expiry) : IDisposable
    {
        public void Dispose()
        {
            Expiry.Dispose();
            Capture?.Dispose();
        }
    }
}
