namespace IpvlanActors.Domain.Registry;

/// <summary>
/// The latest requests that took effect, each with its last event. They are rebuilt from the journal, so a registry's
/// successor recognises a request that is resent because its reply was lost.
/// </summary>
public sealed class RecentRequests
{
    /// <summary>A request is resent for at most 15 s, so this allows for 500 changes per second.</summary>
    public const int Capacity = 8_192;

    private readonly ImmutableDictionary<ulong, RegistryEvent> _events;
    private readonly ImmutableQueue<ulong> _order;

    private RecentRequests(ImmutableDictionary<ulong, RegistryEvent> events, ImmutableQueue<ulong> order) =>
        (_events, _order) = (events, order);

    public static RecentRequests Empty { get; } = new([], []);

    /// <summary>The last event of each request, oldest request first.</summary>
    public IEnumerable<RegistryEvent> Events => _order.Select(id => _events[id]);

    public static RecentRequests Create(IEnumerable<RegistryEvent> events) =>
        events.Aggregate(Empty, (requests, @event) => requests.With(@event));

    /// <summary>Returns the last event of the request with this stamp, or null if none is recorded.</summary>
    public RegistryEvent? Find(Stamp request) => _events.GetValueOrDefault(request.RequestId);

    internal RecentRequests With(RegistryEvent @event)
    {
        var id = @event.Stamp.RequestId;
        var (events, order) = (_events.SetItem(id, @event), _events.ContainsKey(id) ? _order : _order.Enqueue(id));
        return events.Count <= Capacity ? new(events, order) : new(events.Remove(order.Peek()), order.Dequeue());
    }
}
