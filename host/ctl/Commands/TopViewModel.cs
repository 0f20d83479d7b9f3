using System.Net.ServerSentEvents;

namespace IpvlanActors.Ctl.Commands;

/// <summary>A copy of the node's state, updated from its event stream, with recent event rates.</summary>
/// <param name="clock">Returns the time in seconds since an arbitrary origin.</param>
internal sealed class TopViewModel(Func<double> clock)
{
    /// <summary>The averaging window for rates, in seconds.</summary>
    public const double RateWindowSeconds = 10;

    private const int MaxRecentEvents = 5;
    private readonly Dictionary<(string Kind, string Key), StateMessage> _state = [];
    private readonly Queue<(double At, string Name)> _rateSamples = new();
    private double _trafficAt;

    /// <summary>Whether the connection was lost, leaving the last known state.</summary>
    public bool IsStale { get; set; }

    public NodeState? Node => GetItems("node").Select(s => s.Node).FirstOrDefault();

    public IEnumerable<MemberDetail> Hosts =>
        GetItems("host").Select(s => s.Host).OfType<MemberDetail>().OrderBy(h => h.Host, StringComparer.Ordinal);

    public IEnumerable<NetworkSummary> Networks =>
        GetItems("network")
            .Select(s => s.Network)
            .OfType<NetworkSummary>()
            .OrderBy(n => n.Name, StringComparer.Ordinal);

    public IEnumerable<BlockDetail> Blocks => GetItems("block").Select(s => s.Block).OfType<BlockDetail>();

    public IEnumerable<EndpointSummary> Endpoints =>
        GetItems("endpoint").Select(s => s.Endpoint).OfType<EndpointSummary>();

    public IEnumerable<RouteDetail> Routes => GetItems("route").Select(s => s.Route).OfType<RouteDetail>();

    /// <summary>The most recent events, oldest first.</summary>
    public Queue<JournalMessage> RecentEvents { get; } = new();

    /// <summary>The containers with their bytes per second since the previous report, the busiest first.</summary>
    public List<(EndpointTraffic Totals, double? Rate)> Traffic { get; private set; } = [];

    public IReadOnlyList<string> TrafficGaps { get; private set; } = [];

    public void SetTraffic(TrafficReport report)
    {
        var (before, now) = (Traffic.ToLookup(t => (t.Totals.Host, t.Totals.Id), t => GetBytes(t.Totals)), clock());
        Traffic = [.. report.Endpoints.Select(e => (e, Rate: GetRate(e))).OrderByDescending(t => t.Rate)];
        (TrafficGaps, _trafficAt) = (report.Gaps, now);

        // A re-created interface starts at zero.
        double? GetRate(EndpointTraffic e) =>
            before[(e.Host, e.Id)].ToList() is [var bytes] && bytes <= GetBytes(e)
                ? (GetBytes(e) - bytes) / (now - _trafficAt)
                : null;

        static long GetBytes(EndpointTraffic e) => e.ReceivedBytes + e.SentBytes;
    }

    /// <exception cref="System.Text.Json.JsonException">The payload does not match its event type.</exception>
    public void Apply(SseItem<string> item)
    {
        IsStale = false;
        switch (item.EventType)
        {
            case EventNames.Reset:
                _state.Clear();
                break;
            case EventNames.State:
                Apply(Session.Read(item.Data, c => c.StateMessage));
                break;
            case EventNames.Journal:
                Apply(Session.Read(item.Data, c => c.JournalMessage));
                break;
        }
    }

    /// <summary>Returns the events per second with this name, or of all events if the name is null.</summary>
    public double GetRate(string? name = null)
    {
        while (_rateSamples.TryPeek(out var oldest) && oldest.At < clock() - RateWindowSeconds)
            _rateSamples.Dequeue();
        return _rateSamples.Count(e => name is null || e.Name == name) / RateWindowSeconds;
    }

    private void Apply(StateMessage message)
    {
        if (message.Gone == true)
            _state.Remove((message.Kind, message.Key));
        else
            _state[(message.Kind, message.Key)] = message;
    }

    private void Apply(JournalMessage message)
    {
        _rateSamples.Enqueue((clock(), message.Name));
        RecentEvents.Enqueue(message);
        while (RecentEvents.Count > MaxRecentEvents)
            RecentEvents.Dequeue();
    }

    private IEnumerable<StateMessage> GetItems(string kind) => _state.Values.Where(s => s.Kind == kind);
}
