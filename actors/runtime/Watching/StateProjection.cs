namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Keeps a <see cref="StateTable"/> in sync with the read models. A read model replaces its value on every change, so
/// only parts whose input references changed are recomputed.
/// </summary>
internal sealed class StateProjection
{
    private readonly StateTable _table;
    private readonly Part[] _parts;
    private object _second = 0L;

    public StateProjection(NodeContext node)
    {
        var models = node.ReadModels;
        _table = new(BitConverter.ToUInt32(node.InstanceId.ToByteArray()));
        _parts =
        [
            new(
                ShownKind.Host,
                () => ShownHosts.Of(models),
                () =>
                    [
                        models.Cluster.Current,
                        models.Catalogue.Current,
                        models.Routes.Current.Peers,
                        models.Routes.Current.Own,
                        models.Peers.Current,
                        StateOfFence(models),
                    ]
            ),
            new(
                ShownKind.Network,
                () => Showing.Networks(models),
                () => [models.View.Current, models.Catalogue.Current, models.Waiting.Current, models.Kernel.Current]
            ),
            new(
                ShownKind.Block,
                () => Showing.Blocks(models),
                () => [models.View.Current.Networks, models.Catalogue.Current]
            ),
            new(
                ShownKind.Endpoint,
                () => Showing.Endpoints(models),
                () => [models.View.Current.Endpoints, models.View.Current.Networks, models.Kernel.Current]
            ),
            new(
                ShownKind.Route,
                () => ShownRoutes.Of(node),
                () =>
                    [
                        models.Routes.Current.Peers,
                        models.Routes.Current.Own,
                        models.Routes.Current.Kept,
                        models.Peers.Current,
                        models.Catalogue.Current,
                        models.Kernel.Current,
                        models.View.Current.Networks,
                        StateOfFence(models),
                    ]
            ),
            new(
                ShownKind.Node,
                () => [Showing.Node(node)],
                () =>
                    [
                        models.View.Current.Host,
                        models.View.Current.Networks,
                        models.Cluster.Current,
                        models.Registration.Current,
                        models.Kernel.Current,
                        models.Waiting.Current,
                        models.Routes.Current.Peers,
                        models.Peers.Current,
                        models.Catalogue.Current,
                        CurrentSecond(),
                    ]
            ),
        ];
    }

    /// <returns>True if any part was recomputed.</returns>
    public bool Look()
    {
        var looked = false;
        foreach (var part in _parts)
        {
            var inputs = part.Inputs();
            if (part.Seen.AsSpan().SequenceEqual(inputs, ReferenceEqualityComparer.Instance))
                continue;
            part.Seen = inputs;
            _table.Put(part.Kind, part.Show().DistinctBy(s => s.Key).ToDictionary(s => s.Key));
            looked = true;
        }

        return looked;
    }

    public StateNews Since(StateMark? since, int limit, Func<Shown, bool> wanted) => _table.Since(since, limit, wanted);

    /// <summary>
    /// Returns an input that changes once a second. A health condition may depend on any read model, so the list is
    /// also recomputed periodically.
    /// </summary>
    private object CurrentSecond()
    {
        var now = Environment.TickCount64 / 1000;
        return (long)_second == now ? _second : _second = now;
    }

    /// <summary>Inputs are compared by reference, so this returns one of two constants.</summary>
    private static string StateOfFence(ReadModels models) => models.IsFenced ? "fenced" : "not fenced";

    /// <param name="Inputs">Returns the values that this part depends on.</param>
    private sealed record Part(ShownKind Kind, Func<IEnumerable<Shown>> Show, Func<object[]> Inputs)
    {
        public object[] Seen { get; set; } = [];
    }
}
