using System.Globalization;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Serves long polls for the registry's events while the registry runs on this host. A cursor names an event instead of
/// a position, as <c>STREAM.NUMBER.FINGERPRINT</c>, so that it is valid in every copy of the journal. Thread-safe.
/// </summary>
/// <param name="registry">The recipient of registry requests.</param>
internal sealed class RegistryEventReader(
    NodeContext node,
    IRegistryHistory history,
    IActorRef registry,
    ILoggingAdapter log
)
{
    private const int MaxReaders = 200;

    /// <summary>Leaves room for the rest of the reply.</summary>
    private const int MaxBytes = ClientProtocol.MaxBytes * 3 / 4;

    /// <summary>How often a waiting reader checks the journal. PostgreSQL sends no notification of a write.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(2);

    private static readonly Refusal NotHere = new(
        RefusalCodes.RegistryUnreachable,
        "the registry has no leader or is moving to another host. Check 'ipvlanctl cluster status'."
    );

    private int _readers;

    private bool IsRegistryHere => node.ReadModels.Cluster.Current.IsRegistryHere;

    public Result<HostId> FindHost()
    {
        var cluster = node.ReadModels.Cluster.Current;
        return cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host is { } host ? host : NotHere;
    }

    public async Task<Result<Wire.News>> Read(Wire.Follow follow)
    {
        var command = ClientCommands.FromProto(follow);
        if ((command.CheckLimits() ?? CheckAvailable()) is { } refusal)
            return refusal;
        try
        {
            return Interlocked.Increment(ref _readers) <= MaxReaders
                ? await Read(command)
                : new Refusal(
                    RefusalCodes.NotReady,
                    $"the registry has reached its limit of {MaxReaders} subscribers."
                );
        }
        catch (Exception e)
        {
            // A database's error can contain its user name.
            log.Warning(e, "failed to read the registry's journal for subscribers");
            var text = $"failed to read the registry's journal. See the log of host {node.HostName}.";
            return new Refusal(RefusalCodes.JournalFailed, text);
        }
        finally
        {
            Interlocked.Decrement(ref _readers);
        }
    }

    private Refusal? CheckAvailable() =>
        !IsRegistryHere ? NotHere
        : node.ReadModels.Database.Current.Problem is { Length: > 0 } problem
            ? new(RefusalCodes.JournalFailed, $"the registry's {problem}.")
        : null;

    private async Task<Result<Wire.News>> Read(WatchCommand command)
    {
        var cursor = command.Events ?? WatchCommand.Now;
        if (cursor == WatchCommand.Now)
            return await ReadPresent(isReset: false);
        if (cursor == WatchCommand.Beginning)
            return await WaitForEvents(0, command);
        if (
            cursor.Split('.') is not [var stream, var number, _]
            || (stream != PersistenceIds.Registry && !PersistenceIds.IsNetwork(stream, out _))
            || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var sequenceNr)
        )
        {
            var text = $"invalid registry cursor '{cursor}'. Use the cursor of an earlier event.";
            return new Refusal(RefusalCodes.CursorInvalid, text);
        }

        var position = await Locate();
        if (position is null && !await IsJournalComplete())
            return NotHere;
        position ??= await Locate();
        return position is { } found ? await WaitForEvents(found, command) : await ReadPresent(isReset: true);

        async Task<long?> Locate() =>
            await history.Find(stream, sequenceNr) is { } change && GetCursor(change) == cursor
                ? GetLocal(change).Ordering
                : null;
    }

    /// <summary>
    /// Sends the registry a request that changes nothing. A new leader may not have applied its log yet, and a deposed
    /// one may lack its successor's events. Neither replies.
    /// </summary>
    private async Task<bool> IsJournalComplete()
    {
        try
        {
            var reply = await registry.Request(new ListJoinTokensRequest(node.Now()), ConfirmTimeout);
            return reply.Refusal is null && IsRegistryHere;
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

    private async Task<Wire.News> ReadPresent(bool isReset) =>
        new()
        {
            EventsMark = await history.FindLast() is { } last ? GetCursor(last) : WatchCommand.Beginning,
            EventsReset = isReset,
        };

    private async Task<Wire.News> WaitForEvents(long position, WatchCommand command)
    {
        var started = node.Clock.GetTimestamp();
        do
        {
            var end = await history.GetEnd();
            if (end > position && await history.ReadAfter(position, command.Limit) is [_, ..] events)
                return ToNews(events, command);
            position = Math.Max(position, end);
            if (node.Clock.GetElapsedTime(started) >= command.Wait)
                break;
            await Task.Delay(CheckInterval);
        } while (IsRegistryHere);
        return new() { EventsMark = command.Events };
    }

    private static Wire.News ToNews(IReadOnlyList<JournalChange> events, WatchCommand command)
    {
        var (news, bytes) = (new Wire.News { More = events.Count == command.Limit }, 0);
        foreach (var change in events)
        {
            if (command.Range.Contains(change.At))
            {
                var proto = ClientMapper.ToProto(change with { Cursor = GetCursor(change) });
                if (proto.CalculateSize() > MaxBytes)
                    proto.Json = "";
                bytes += proto.CalculateSize();
                if (bytes > MaxBytes && news.Events.Count > 0)
                {
                    news.More = true;
                    break;
                }

                news.Events.Add(proto);
            }

            news.EventsMark = GetCursor(change);
        }

        return news;
    }

    private static string GetCursor(JournalChange change) =>
        FormattableString.Invariant($"{change.PersistenceId}.{change.SequenceNr}.{GetLocal(change).Fingerprint:x8}");

    private static Cursor GetLocal(JournalChange change) =>
        Cursor.TryParse(change.Cursor, out var cursor) ? cursor : throw new FormatException(change.Cursor);
}
