namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Keeps a <see cref="StateTable"/> in sync with the read models. A read model replaces its value on every change, so
/// only parts whose input references changed are recomputed.
/// </summary>
internal sealed class StateProjection
{
    /// <summary>Refresh cost grows with the table size. This factor caps it at a tenth of one CPU.</summary>
    private const int RefreshDelayFactor = 10;

    /// <summary>Coalesces changes, so that a burst of 10,000 routes takes only a few replies.</summary>
    private static readonly TimeSpan MinRefreshInterval = TimeSpan.FromMilliseconds(100);

    private readonly NodeContext _node;
    private readonly StateTable _table;
    private readonly Part[] _parts;
    private object _second = 0L;
    private long? _clusterRequested;

    public StateProjection(NodeContext node)
    {
        var models = node.ReadModels;
        _node = node;
        _table = new(BitConverter.ToUInt32(node.InstanceId.ToByteArray()));
        _parts =
        [
            new(StateItemKind.Host, () =>
                [
                    models.Cluster.Current,
                    models.Catalogue.Current,
                    models.Routes.Current.Peers,
                    models.Routes.Current.Own,
                    models.Peers.Current,
                    GetFenceState(models),
                ]
            ),
            new(StateItemKind.Network, () =>
                [
                    models.View.Current,
                    models.Catalogue.Current,
                    models.AttachFailures.Current,
                    models.Directory.Current.NetworkNamesVersion,
                    models.Features.Current,
                    models.UnsupportedFilters.Current,
                    models.Kernel.Current,
                ]
            ),
            new(StateItemKind.Block, () => [models.View.Current.Networks, models.Catalogue.Current]),
            new(StateItemKind.Endpoint, () =>
                [models.View.Current.Endpoints, models.View.Current.Networks, models.Kernel.Current]
            ),
            new(StateItemKind.Route, () =>
                [
                    models.Routes.Current.Peers,
                    models.Routes.Current.Own,
                    models.Routes.Current.Retained,
                    models.Peers.Current,
                    models.Catalogue.Current,
                    models.Kernel.Current,
                    models.View.Current.Networks,
                    GetFenceState(models),
                ]
            ),
            new(StateItemKind.ClusterEndpoint, GetDirectoryInputs),
            new(StateItemKind.DirectoryHost, GetDirectoryInputs),
            new(StateItemKind.Rule, () => [models.Catalogue.Current.Policy]),
            new(StateItemKind.Node, () =>
                [
                    models.View.Current.Host,
                    models.View.Current.Networks,
                    models.Cluster.Current,
                    models.Registration.Current,
                    models.Kernel.Current,
                    models.AttachFailures.Current,
                    models.Routes.Current.Peers,
                    models.Peers.Current,
                    models.Catalogue.Current,
                    CurrentSecond(),
                ]
            ),
        ];

        object[] GetDirectoryInputs() => [models.Directory.Current, models.Cluster.Current, models.Catalogue.Current];
    }

    private bool IncludesCluster =>
        _clusterRequested is { } requested && _node.Clock.GetElapsedTime(requested) < 2 * WatchCommand.MaxWait;

    /// <summary>Keeps the kinds of <see cref="StateItem.IsOnRequest"/> current for longer than one poll.</summary>
    /// <returns>True if they may be outdated until the next refresh.</returns>
    public bool IncludeCluster()
    {
        var wasIncluded = IncludesCluster;
        _clusterRequested = _node.Clock.GetTimestamp();
        return !wasIncluded;
    }

    /// <summary>Returns how long to wait after a refresh of the given duration.</summary>
    public static TimeSpan GetRefreshDelay(TimeSpan lastDuration)
    {
        var delay = lastDuration * RefreshDelayFactor;
        return delay > MinRefreshInterval ? delay : MinRefreshInterval;
    }

    /// <returns>True if any part was recomputed.</returns>
    public bool Refresh()
    {
        var recomputed = false;
        foreach (var part in _parts.Where(p => !StateItem.IsOnRequest(p.Kind) || IncludesCluster))
        {
            var inputs = part.Inputs();
            if (part.LastInputs.AsSpan().SequenceEqual(inputs, ReferenceEqualityComparer.Instance))
                continue;
            part.LastInputs = inputs;
            var items = StateItems.List(part.Kind, _node)!.DistinctBy(s => s.Key);
            _table.ReplaceAll(part.Kind, items.ToDictionary(s => s.Key));
            recomputed = true;
        }

        return recomputed;
    }

    public StateDelta GetChangesSince(StateMark? since, int limit, Func<StateItem, bool> filter) =>
        _table.GetChangesSince(since, limit, filter);

    /// <summary>
    /// Returns an input that changes once a second. A health condition may depend on any read model, so the list is
    /// also recomputed periodically.
    /// </summary>
    private object CurrentSecond()
    {
        var now = Environment.TickCount64 / 1000;
        return (long)_second == now ? _second : _second = now;
    }

    /// <summary>
    /// Returns whether allocation is blocked, as a string constant that can be compared by reference.
    /// </summary>
    private static string GetFenceState(ReadModels models) => models.IsFenced ? "fenced" : "not fenced";

    /// <param name="Inputs">Returns the values that the items are computed from.</param>
    private sealed record Part(StateItemKind Kind, Func<object[]> Inputs)
    {
        public object[] LastInputs { get; set; } = [];
    }
}
