using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client.Events;

/// <summary>
/// Reads the events of several sources: each host's journal, and the registry. Every source is long-polled from its
/// own position, and only when its previous batch has been taken, so a slow reader leaves events in the journals.
/// </summary>
internal sealed class EventFeed
{
    private const string HostUnknown = "host-unknown";
    private static readonly TimeSpan DiscoveryInterval = TimeSpan.FromSeconds(3);

    /// <summary>The time after which a subscriber learns that skipped events have moved its cursor.</summary>
    internal static readonly TimeSpan ProgressDelay = TimeSpan.FromSeconds(5);

    private readonly Channel<object> _inputs = Channel.CreateBounded<object>(1);
    private readonly ConcurrentDictionary<string, string> _hostNames = new(StringComparer.Ordinal);
    private readonly Requester _requester;
    private readonly Action<string> _warn;

    private EventFeed(Requester requester, Action<string> warn) => (_requester, _warn) = (requester, warn);

    private CancellationToken Cancel => _requester.Cancel;

    /// <summary>
    /// Yields the messages of a subscription: <see cref="Subscribed"/>, events, <see cref="CursorAdvanced"/>,
    /// <see cref="EventsMissed"/> and <see cref="SubscriptionPaused"/>. It ends only with an exception.
    /// </summary>
    /// <param name="requester">Its host is the only one to read, unless it is empty.</param>
    /// <param name="from">The position to continue after, or null for the present.</param>
    /// <param name="warn">Reports an outage, during which the feed keeps retrying.</param>
    public static async IAsyncEnumerable<object> Read(
        Requester requester,
        Type type,
        EventCursor? from,
        Action<string> warn,
        [EnumeratorCancellation] CancellationToken cancel
    )
    {
        if (requester.Host.Length > 0 && type.IsAssignableTo(typeof(RegistryEvent)))
        {
            var text = $"{type.Name} is an event of the whole cluster, not of host {requester.Host}. Omit the host.";
            throw new IpvlanRefusedException([new(ClientProtocol.RequestInvalid, text)]);
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, requester.Cancel);
        var feed = new EventFeed(requester with { Cancel = stop.Token }, warn);
        try
        {
            _ = feed.Supervise(() => feed.Start(type, from));
            var merger = new EventMerger(type, () => _ = feed.Supervise(feed.RequestProgress));
            await foreach (var input in feed._inputs.Reader.ReadAllAsync(stop.Token))
            {
                foreach (var message in merger.Apply(input))
                    yield return message;
            }
        }
        finally
        {
            await stop.CancelAsync();
        }
    }

    /// <summary>Asks each source for its position. One that does not respond will be read from this time.</summary>
    public static async Task<EventCursor> GetPresent(Requester requester)
    {
        var fallback = SourcePosition.Beginning with { SinceMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
        var hosts = (await ListHosts(requester)).ConvertAll(h => h.Id);
        var sources = requester.Host.Length > 0 ? hosts : [EventCursor.Registry, .. hosts];
        var positions = await Task.WhenAll(sources.Select(GetPosition));
        return sources.Zip(positions).Aggregate(EventCursor.Beginning, (cursor, p) => cursor.With(p.First, p.Second));

        async Task<SourcePosition> GetPosition(string source)
        {
            try
            {
                var poll = new PollNews(ToRequest(source, new(FollowFrom.Now)), TimeSpan.Zero);
                return (await Send(requester, source, poll)).Next.Events is { Length: > 0 } mark ? new(mark) : fallback;
            }
            catch (Exception e) when (e is IpvlanRefusedException || LongPoller.IsTransient(e))
            {
                return fallback;
            }
        }
    }

    private async Task RequestProgress()
    {
        await Task.Delay(ProgressDelay, Cancel);
        await _inputs.Writer.WriteAsync(new EventMerger.ProgressDue(), Cancel);
    }

    private async Task Start(Type type, EventCursor? from)
    {
        var cursor = from ?? await RetryForever(() => GetPresent(_requester));
        await _inputs.Writer.WriteAsync(cursor, Cancel);
        if (_requester.Host.Length == 0 && !type.IsAssignableTo(typeof(HostEvent)))
            _ = Supervise(() => Follow(EventCursor.Registry, cursor.Get(EventCursor.Registry)));
        if (!type.IsAssignableTo(typeof(RegistryEvent)))
            _ = Supervise(() => FollowHosts(cursor));
    }

    /// <summary>Runs a part of the feed, and ends the feed if it fails.</summary>
    private async Task Supervise(Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception e)
        {
            _inputs.Writer.TryComplete(e);
        }
    }

    /// <summary>Follows the cursor's hosts, even if they are no longer listed, and every host that appears.</summary>
    private async Task FollowHosts(EventCursor cursor)
    {
        var followed = new HashSet<string>(StringComparer.Ordinal);
        if (_requester.Host.Length == 0)
            Add(cursor.Positions.Where(p => p.Key != EventCursor.Registry && !p.Value.HasLeft).Select(p => p.Key));
        while (true)
        {
            try
            {
                var hosts = await RetryForever(() => ListHosts(_requester));
                hosts.ForEach(host => _hostNames[host.Id] = host.Name);
                Add(hosts.Select(h => h.Id));
            }
            catch (IpvlanRefusedException e) when (e.Code == HostUnknown && followed.Count > 0)
            {
                // The selected host has left, which its source reports. Another host may take its name.
            }

            await Task.Delay(DiscoveryInterval, Cancel);
        }

        void Add(IEnumerable<string> hosts)
        {
            foreach (var host in hosts.Where(followed.Add))
                _ = Supervise(() => Follow(host, cursor.Get(host)));
        }
    }

    /// <summary>Reads one source until the feed ends.</summary>
    private async Task Follow(string source, SourcePosition position)
    {
        var poller = new LongPoller(poll => Send(_requester, source, poll), Cancel);
        var (hasWarned, isRejected) = (false, false);
        while (true)
        {
            Cancel.ThrowIfCancellationRequested();
            EventBatch? batch = null;
            try
            {
                if (await poller.Poll(ToRequest(source, position)) is { } news)
                    batch = ToBatch(source, position, news);
            }
            catch (IpvlanRefusedException e) when (e.Code == "history-compacted")
            {
                batch = new(source, new(), SourcePosition.Beginning, e.Reasons[0]);
            }
            catch (IpvlanRefusedException e) when (e.Code == HostUnknown)
            {
                if (position.HasLeft)
                    await poller.BackOff(e); // A host that has left can join again.
                else
                    batch = new(source, new(), position with { HasLeft = true }, e.Reasons[0]);
            }

            isRejected = await ReportAccess(source, poller.Rejection, isRejected);
            if (poller.Outage is { } outage && !hasWarned && !position.HasLeft)
                WarnOfOutage(source, outage);
            hasWarned = poller.Outage is not null;
            if (batch is null || (batch.Next == position && batch.Gap is null))
                continue;
            await _inputs.Writer.WriteAsync(batch, Cancel);
            position = batch.Next;
        }
    }

    /// <returns>Whether the source rejects the client.</returns>
    private async Task<bool> ReportAccess(string source, RefusalReason? rejection, bool wasRejected)
    {
        if (rejection is not null != wasRejected)
            await _inputs.Writer.WriteAsync(new EventMerger.Access(source, rejection), Cancel);
        return rejection is not null;
    }

    private void WarnOfOutage(string source, Exception outage)
    {
        var cause = _requester.Connection.Problem ?? outage.Message;
        _warn($"cannot read the events of {Describe(source)}: {cause} Retrying.");
    }

    private async Task<T> RetryForever<T>(Func<Task<T>> query)
    {
        var isRejected = false;
        while (true)
        {
            try
            {
                var result = await query();
                await ReportAccess("", null, isRejected);
                return result;
            }
            catch (Exception e) when (LongPoller.IsTransient(e))
            {
                if (!isRejected)
                    _warn($"cannot list the hosts of a subscription: {e.Message} Retrying.");
                isRejected = await ReportAccess("", LongPoller.GetRejection(e), isRejected);
                await Task.Delay(DiscoveryInterval, Cancel);
            }
        }
    }

    /// <summary>Returns the selected host, or else all hosts.</summary>
    private static async Task<List<(string Id, string Name)>> ListHosts(Requester requester)
    {
        if (requester.Host.Length > 0)
        {
            var self = requester.Require((await requester.SendQuery(new() { Cluster = new() })).Cluster?.Self);
            return [(self.Id, self.Name)];
        }

        var members = await requester.List<HostInfo>(ItemKind.Host);
        return [.. members.Where(m => m.Id.Length > 0).DistinctBy(m => m.Id).Select(m => (m.Id, m.Name))];
    }

    private static Task<News> Send(Requester requester, string source, PollNews poll) =>
        poll.Prepare()(requester with { Host = source == EventCursor.Registry ? "" : source });

    private static FollowFrom ToRequest(string source, SourcePosition position) =>
        new()
        {
            Events = position.Mark,
            State = null,
            Since = position.SinceMs is { } since ? FromWire.ToTimestamp(since) : null,
            IsRegistry = source == EventCursor.Registry,
            IncludesRetained = position.IncludesRetained,
            IsTyped = true,
        };

    private EventBatch ToBatch(string source, SourcePosition position, News news)
    {
        var isSkipping = news is { More: true, Events.Count: 0 };
        var next = new SourcePosition(news.Next.Events!, isSkipping ? position.SinceMs : null);
        if (!news.EventsReset)
            return new(source, news, next);
        var text =
            $"the journal of {Describe(source)} no longer contains the cursor's event, because it was compacted, "
            + "restored or replaced. Read the current state again.";
        return new(source, news, next, new("history-replaced", text));
    }

    private string Describe(string source) =>
        source == EventCursor.Registry ? "the registry"
        : _hostNames.GetValueOrDefault(source) is { Length: > 0 } name ? $"host {name}"
        : $"host {source}";
}
