using IpvlanActors.Journal.Mapping;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>A journal row and its decoded event.</summary>
/// <param name="Event">The event, or null if the row is unreadable or belongs to another serializer.</param>
/// <param name="DecodeError">The decoding error, if any.</param>
public sealed record JournalEntry(JournalRow Row, object? Event, string? DecodeError)
{
    /// <summary>The event's timestamp, or the row's write time if the event was not decoded.</summary>
    public DateTimeOffset At =>
        Event is { } e
            ? JournalEvents.GetStamp(e).At
            : new(Math.Clamp(Row.Timestamp, 0, DateTime.MaxValue.Ticks), TimeSpan.Zero);

    /// <summary>The caller that requested the change. See <see cref="Stamp.Asker"/>.</summary>
    public string Principal =>
        Event is { } e && JournalEvents.GetStamp(e).Asker is { Length: > 0 } principal ? principal : Stamp.Unknown;

    /// <summary>The network that the event concerns, or null. An endpoint's later events do not record it.</summary>
    public NetworkId? Network =>
        PersistenceIds.IsNetwork(Row.PersistenceId, out var id)
        || PersistenceIds.IsHostNetwork(Row.PersistenceId, out id)
            ? id
            : Event switch
            {
                NetworkNameReserved e => e.Network,
                NetworkRedefined e => e.Network,
                NetworkNameFreed e => e.Network,
                EndpointCreated e => e.Network,
                _ => null,
            };

    /// <summary>The endpoint that the event concerns, or null.</summary>
    public EndpointId? Endpoint =>
        Event switch
        {
            AddressAllocated e => e.Endpoint,
            AddressReleased e => e.Endpoint,
            LeaseRenewed e => e.Endpoint,
            LeaseLost e => e.Endpoint,
            LeaseRegained e => e.Endpoint,
            _ => PersistenceIds.IsEndpoint(Row.PersistenceId, out var endpoint) ? endpoint : null,
        };
}

/// <summary>Reads a journal file's events in write order, without an actor system.</summary>
public static class JournalReader
{
    private static readonly Google.Protobuf.MessageParser<Schema.Stamped> StampParser =
        Schema.Stamped.Parser.WithDiscardUnknownFields(true);

    /// <summary>
    /// Reads all rows, including unreadable ones. It uses one transaction, because a concurrent compaction could
    /// otherwise delete the second half of a stream.
    /// </summary>
    public static IEnumerable<JournalEntry> Read(string path, IProgress<JournalProgress>? progress = null)
    {
        using var journal = SqliteJournalView.Open(path);
        foreach (var row in JournalProgress.Track(journal.ReadAll(), path, "reading", progress))
            yield return Read(row);
    }

    /// <summary>Reads the rows of one persistence ID, starting at a sequence number.</summary>
    public static IEnumerable<JournalEntry> Read(string path, string persistenceId, long from = 0) =>
        SqliteJournalFile.ReadStream(path, persistenceId, from).Select(Read);

    /// <exception cref="UnreadableEventException">The row cannot be decoded. The message identifies it.</exception>
    public static object Decode(JournalRow row)
    {
        try
        {
            return JournalEvents.Read(row.Manifest, row.Payload);
        }
        catch (UnreadableEventException e)
        {
            throw new UnreadableEventException($"{row.PersistenceId} #{row.SequenceNr}", e);
        }
    }

    /// <summary>
    /// Resolves a persistence ID, a unique prefix or an entity name. Returns the ID or an error message.
    /// </summary>
    public static (string? Id, string? Why) Find(string path, string text)
    {
        var ids = SqliteJournalFile
            .PersistenceIds(path)
            .Select(i => i.PersistenceId)
            .Where(i => i.StartsWith(text, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (ids.Count == 1 || ids.Contains(text))
            return (ids[0], null); // a whole id sorts before longer ones that begin with it
        if (ids.Count > 0)
            return (null, $"'{text}' is ambiguous: it matches {FormatIds(ids)}. Use a longer prefix.");
        return FindByName(path, text) switch
        {
            [var id] => (id, null),
            [] => (
                null,
                $"no persistence ID, network or endpoint matches '{text}'. List them with 'ipvland journal ls'."
            ),
            var matches => (null, $"the name '{text}' is ambiguous: it matches {FormatIds(matches)}. Specify an ID."),
        };
    }

    /// <summary>
    /// Finds persistence IDs by network or endpoint name. For a network, prefers the cluster-wide event stream to the
    /// per-host one. Only the host that runs the registry has both.
    /// </summary>
    private static List<string> FindByName(string path, string name)
    {
        var ids = JournalListing.Load(path).Where(l => l.Name == name).Select(l => l.PersistenceId).ToList();
        var networks = ids.FindAll(i => PersistenceIds.IsNetwork(i, out _));
        var matches = networks.Count > 0 ? networks : ids;

        // Removals and failed joins leave event streams with the same name behind.
        return matches.Count > 1 && matches.FindAll(Exists) is [_, ..] existing ? existing : matches;

        bool Exists(string id) =>
            JournalReplay.Run(path, id).State
                is not (EndpointState { Exists: false } or NetworkState { Exists: false });
    }

    private static string FormatIds(List<string> ids)
    {
        const int MaxShown = 5;
        return $"{ids.Count} persistence IDs "
            + $"({string.Join(", ", ids.Take(MaxShown))}{(ids.Count > MaxShown ? ", ..." : "")})";
    }

    /// <summary>Returns the time at which an event occurred, without decoding the rest of it.</summary>
    /// <remarks>
    /// A registry event has the time of the host that requested it. If that is far from the time of the write, the
    /// host's clock was wrong, and the write time stands in.
    /// </remarks>
    public static DateTimeOffset ReadTime(JournalRow row)
    {
        try
        {
            if (row.SerializerId == JournalSerializer.Id)
            {
                var time = StampParser.ParseFrom(row.Payload).Stamp.ToDomain().At;
                var isNearWrite =
                    time.UtcTicks - ClockOffset.MaxSkew.Ticks <= row.Timestamp
                    && time.UtcTicks + EventFinder.WriteTimeTolerance >= row.Timestamp;
                if (isNearWrite || !RegistryStreams.Contains(row.PersistenceId))
                    return time;
            }
        }
        catch (Exception e) when (UnreadableEventException.IsDecodingError(e))
        {
            // The row's write time stands in.
        }

        return new JournalEntry(row, null, null).At;
    }

    /// <summary>Decodes a row. Errors are returned in the entry instead of thrown.</summary>
    public static JournalEntry Read(JournalRow row)
    {
        if (row.SerializerId != JournalSerializer.Id)
            return new(row, null, null);
        try
        {
            return new(row, JournalEvents.Read(row.Manifest, row.Payload), null);
        }
        catch (UnreadableEventException e)
        {
            return new(row, null, e.Message);
        }
    }
}
