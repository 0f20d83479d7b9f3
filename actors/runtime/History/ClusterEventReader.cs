using System.Runtime.CompilerServices;
using IpvlanActors.Domain.History;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.History;

/// <summary>An event of a <see cref="ClusterEventReader"/>, or a reason why some are missing.</summary>
/// <param name="Source">The name of the host whose journal has the event, or <c>registry</c>.</param>
public sealed record ClusterEvent(string Source, JournalChange? Event, WhoisReportGap? Gap = null);

/// <summary>
/// Merges the events of all hosts and of the registry by time. Each journal keeps its own order, even if its clock was
/// set back. It holds one page of each journal.
/// </summary>
public sealed class ClusterEventReader(NodeContext node, EventSearch search)
{
    private const string RegistryName = "registry";

    /// <summary>The number of events that all pages together may hold, unless there are very many hosts.</summary>
    private const int MaxBuffered = 10_000;
    private const int MinPageSize = 20;

    private readonly Dictionary<HostId, Source> _sources = [];
    private readonly Source _registry = new(null);
    private readonly HashSet<string> _reported = [];
    private readonly HashSet<(HostId, DateTimeOffset)> _failures = [];
    private JournalHosts _hosts = new(node);
    private bool _hasRead;

    /// <summary>Resolves a current or removed network to all of its IDs.</summary>
    public static Result<ImmutableArray<NetworkId>> ResolveNetwork(string text, IClusterModels models)
    {
        var catalogue = models.Catalogue.Current;
        var current = NetworkId.TryParse(text, out var fullId)
            ? fullId
            : ReferenceResolver.ResolveNetwork(text, models);
        var removed = catalogue.Tombstones.Networks.Values.Where(n => n.IsNamed(text)).Select(n => n.Network);
        List<NetworkId> found = [.. current.Refusal is null ? removed.Append(current.Value) : removed];
        return found.Count > 0 ? found.SelectMany(catalogue.GetIds).Distinct().ToImmutableArray() : current.Refusal!;
    }

    /// <summary>
    /// Reads up to the end of each journal. A further call continues from there, also for a host that did not reply.
    /// Each gap is reported once.
    /// </summary>
    public async IAsyncEnumerable<ClusterEvent> ReadToEnd([EnumeratorCancellation] CancellationToken cancel)
    {
        _hosts = new(node);
        List<Source> sources = [.. _hosts.Current.Select(GetSource)];
        if (search.Endpoint.Length == 0)
            sources.Insert(0, _registry);
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = HostQueries.MaxParallelHosts,
            CancellationToken = cancel,
        };
        await Parallel.ForEachAsync(sources, options, (source, stop) => new(Fill(source, stop)));
        foreach (var gap in TakeGaps(sources))
            yield return gap;
        sources.Add(new(node.Host) { Events = new(TakeFailures()) });

        var next = new PriorityQueue<int, (DateTimeOffset, int)>();
        for (var index = 0; index < sources.Count; index++)
            Enqueue(index);
        while (next.TryDequeue(out var index, out _))
        {
            var source = sources[index];
            var change = source.Events.Dequeue();
            source.Last = change.At;
            yield return new(source.Host is { } host ? _hosts.GetName(host) : RegistryName, change);
            if (source is { Events.Count: 0, HasMore: true })
                await Fill(source, cancel);
            Enqueue(index);
        }

        foreach (var gap in TakeGaps(sources))
            yield return gap;
        _hasRead = true;

        void Enqueue(int index)
        {
            if (sources[index].Events.TryPeek(out var first))
                next.Enqueue(index, (first.At, index));
        }
    }

    /// <summary>A failed host cannot record its failure, so this host's observation stands in for that event.</summary>
    private IEnumerable<JournalChange> TakeFailures() =>
        from host in _hosts.Current
        where search is { Endpoint.Length: 0, Networks.IsEmpty: true }
        let at = _hosts.FindFailure(host)
        where at is { } time && search.Range.Contains(time) && _failures.Add((host, time))
        orderby at
        let text = $"lost contact with host {_hosts.GetName(host)}"
        select new JournalChange("", at!.Value, node.Host, $"observed-{host}", 0, "HostUnreachable", text, "{}")
        {
            Caller = Stamp.Node,
        };

    private Source GetSource(HostId host) =>
        _sources.TryGetValue(host, out var source) ? source : _sources[host] = new(host);

    /// <summary>Reads pages until one has events, the journal ends or the host fails.</summary>
    private async Task Fill(Source source, CancellationToken cancel)
    {
        do
        {
            cancel.ThrowIfCancellationRequested();
            var (host, result) = await Ask(source);
            (source.Refusal, source.HasMore) = (result.Refusal, false);
            if (result.Refusal is not null)
                return;
            var page = result.Value.Page;
            if (host != source.Reader)
                source.Range = GetRemainingRange(source);
            (source.Reader, source.Position, source.HasMore) = (host, page.Position, page.HasMore);
            (source.Events, source.CompactedUntil) = (new(page.Events), page.CompactedUntil);
            source.RestoredAt = page.RestoredAt;
        } while (source is { Events.Count: 0, HasMore: true });
    }

    private async Task<(HostId Host, Result<EventsReply> Result)> Ask(Source source) =>
        source.Host is not { } host ? await _hosts.AskRegistry(voter => CreateQuery(source, voter))
        : _hosts.Check(host) is { } refusal ? (host, refusal)
        : (host, await node.Queries.Ask(host, CreateQuery(source, host), JournalHosts.Timeout));

    /// <summary>Each voter has the registry's events at other positions, so a new one is read by time.</summary>
    private EventsQuery CreateQuery(Source source, HostId reader) =>
        new(
            search with
            {
                IsRegistry = source.Host is null,
                Limit = Math.Clamp(MaxBuffered / _hosts.Current.Count, MinPageSize, EventSearch.MaxLimit),
                After = reader == source.Reader ? source.Position : 0,
                Range = reader == source.Reader ? source.Range : GetRemainingRange(source),
            }
        );

    private TimeRange GetRemainingRange(Source source) =>
        search.Range with
        {
            Since = source.Last?.AddMilliseconds(1) ?? search.Range.Since,
        };

    private List<ClusterEvent> TakeGaps(List<Source> sources)
    {
        var gaps = new HistoryGaps();
        var hosts = sources
            .Where(s => s.Host is not null)
            .Select(s => (Name: _hosts.GetName(s.Host!.Value), s))
            .ToList();
        gaps.AddRefusals(hosts.Select(h => (h.Name, h.s.Refusal)));
        if (_registry.Refusal is { } refusal)
            gaps.AddRegistryRefusal(refusal);
        else if (_registry.Reader is { } voter && voter != _hosts.Leader)
            gaps.AddRegistryCopy(_hosts.GetName(voter));
        gaps.AddRestored(hosts.Select(h => (h.Name, h.s.RestoredAt)));
        if (!_hasRead)
        {
            gaps.AddForgotten(_hosts.Forgotten.Select(_hosts.GetName));
            gaps.AddCompacted(hosts.Select(h => (h.Name, h.s.CompactedUntil)), search.Range.Since);
            if (_registry.CompactedUntil is { } until && !(search.Range.Since > until))
                gaps.AddRegistryCompacted(until);
        }

        _reported.IntersectWith(gaps.All.Select(gap => gap.Text));
        return [.. gaps.All.Where(gap => _reported.Add(gap.Text)).Select(gap => new ClusterEvent("", null, gap))];
    }

    /// <param name="host">The host whose own events are read, or null for the registry's.</param>
    private sealed class Source(HostId? host)
    {
        public HostId? Host => host;

        /// <summary>The host in whose journal <see cref="Position"/> is valid, or null before the first page.</summary>
        public HostId? Reader { get; set; }

        public TimeRange Range { get; set; }

        public long Position { get; set; }

        public Queue<JournalChange> Events { get; set; } = [];

        public bool HasMore { get; set; }

        /// <summary>The time of the last event that was delivered, or null.</summary>
        public DateTimeOffset? Last { get; set; }

        public DateTimeOffset? CompactedUntil { get; set; }

        public DateTimeOffset? RestoredAt { get; set; }

        public Refusal? Refusal { get; set; }
    }
}
