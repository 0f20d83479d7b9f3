using System.Runtime.Serialization;
using Google.Protobuf;
using IpvlanActors.Domain.History;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps replays and event searches to and from protobuf.</summary>
internal static class HistoryMapping
{
    public static Wire.PastEndpointsQuery ToProto(PastEndpointsQuery m) =>
        new() { AtMs = m.At.ToUnixTimeMilliseconds() };

    public static PastEndpointsQuery ToDomain(Wire.PastEndpointsQuery p) => new(p.AtMs.ToTime());

    public static Wire.PastEndpointsReply ToProto(PastEndpointsReply m)
    {
        var items = m.State.Endpoints.Select(DirectoryItems.Put);
        var proto = new Wire.PastEndpointsReply
        {
            Endpoints =
            {
                items.Select(i => new Wire.PastEndpoint { Key = i.Key.ToBytes(), Value = i.Value!.Value.ToBytes() }),
            },
            HasUnreadable = m.State.HasUnreadable,
            HasClockStep = m.State.HasClockStep,
        };
        SetTime(m.State.CompactedUntil, ms => proto.CompactedUntilMs = ms);
        SetTime(m.State.RestoredAt, ms => proto.RestoredMs = ms);
        return proto;
    }

    public static PastEndpointsReply ToDomain(Wire.PastEndpointsReply p) =>
        new(
            new PastEndpoints([.. p.Endpoints.Select(ToDomain)])
            {
                CompactedUntil = p.HasCompactedUntilMs ? p.CompactedUntilMs.ToTime() : null,
                RestoredAt = p.HasRestoredMs ? p.RestoredMs.ToTime() : null,
                HasUnreadable = p.HasUnreadable,
                HasClockStep = p.HasClockStep,
            }
        );

    public static Wire.PastRegistryQuery ToProto(PastRegistryQuery m) => new() { AtMs = m.At.ToUnixTimeMilliseconds() };

    public static PastRegistryQuery ToDomain(Wire.PastRegistryQuery p) => new(p.AtMs.ToTime());

    public static Wire.PastRegistryReply ToProto(PastRegistryReply m)
    {
        var proto = new Wire.PastRegistryReply
        {
            Networks =
            {
                m.State.Networks.Select(n => new Wire.PastNetwork { Id = n.Key.ToBytes(), Spec = n.Value.ToProto() }),
            },
            Hosts = { m.State.Hosts.Select(h => new Wire.PastHost { Id = h.Key.ToBytes(), Name = h.Value }) },
            Policy = PolicyMapping.ToProto(m.State.Policy),
            HasLaterEvents = m.State.HasLaterEvents,
            HasUnreadable = m.State.HasUnreadable,
            HasClockStep = m.State.HasClockStep,
        };
        SetTime(m.State.CompactedUntil, ms => proto.CompactedUntilMs = ms);
        SetTime(m.State.Recovered, ms => proto.RecoveredMs = ms);
        return proto;
    }

    public static PastRegistryReply ToDomain(Wire.PastRegistryReply p) =>
        new(
            new PastRegistry
            {
                Networks = p.Networks.ToSortedMap(n => n.Id.ToNetworkId(), n => n.Spec.ToDomain()),
                Hosts = p.Hosts.ToSortedMap(h => h.Id.ToHostId(), h => h.Name),
                Policy = PolicyMapping.ToDomain(p.Policy),
                HasLaterEvents = p.HasLaterEvents,
                CompactedUntil = p.HasCompactedUntilMs ? p.CompactedUntilMs.ToTime() : null,
                Recovered = p.HasRecoveredMs ? p.RecoveredMs.ToTime() : null,
                HasUnreadable = p.HasUnreadable,
                HasClockStep = p.HasClockStep,
            }
        );

    public static Wire.EventsQuery ToProto(EventsQuery m)
    {
        var proto = new Wire.EventsQuery
        {
            Registry = m.Search.IsRegistry,
            Networks = { m.Search.Networks.Select(n => n.ToBytes()) },
            Endpoint = m.Search.Endpoint,
            After = m.Search.After,
            Limit = m.Search.Limit,
        };
        SetTime(m.Search.Range.Since, ms => proto.SinceMs = ms);
        SetTime(m.Search.Range.Until, ms => proto.UntilMs = ms);
        return proto;
    }

    public static EventsQuery ToDomain(Wire.EventsQuery p) =>
        new(
            new EventSearch(new(p.HasSinceMs ? p.SinceMs.ToTime() : null, p.HasUntilMs ? p.UntilMs.ToTime() : null))
            {
                IsRegistry = p.Registry,
                Networks = [.. p.Networks.Select(n => n.ToNetworkId())],
                Endpoint = p.Endpoint,
                After = p.After,
                Limit = Math.Clamp(p.Limit, 1, EventSearch.MaxLimit),
            }
        );

    public static Wire.EventsReply ToProto(EventsReply m)
    {
        var proto = new Wire.EventsReply
        {
            Events = { m.Page.Events.Select(ToProto) },
            Position = m.Page.Position,
            HasMore = m.Page.HasMore,
        };
        SetTime(m.Page.CompactedUntil, ms => proto.CompactedUntilMs = ms);
        SetTime(m.Page.RestoredAt, ms => proto.RestoredMs = ms);
        return proto;
    }

    public static EventsReply ToDomain(Wire.EventsReply p) =>
        new(
            new EventPage([.. p.Events.Select(ToDomain)], p.Position, p.HasMore)
            {
                CompactedUntil = p.HasCompactedUntilMs ? p.CompactedUntilMs.ToTime() : null,
                RestoredAt = p.HasRestoredMs ? p.RestoredMs.ToTime() : null,
            }
        );

    private static DirectoryEntry ToDomain(Wire.PastEndpoint p) =>
        DirectoryItems.ReadEntry(default, new(p.Key.ToOctets(), p.Value.ToOctets()))
        ?? throw new SerializationException("invalid endpoint in a replay");

    private static Wire.FoundEvent ToProto(JournalChange e) =>
        new()
        {
            Cursor = e.Cursor,
            AtMs = e.At.ToUnixTimeMilliseconds(),
            By = e.By == default ? ByteString.Empty : e.By.ToBytes(),
            PersistenceId = e.PersistenceId,
            SequenceNr = e.SequenceNr,
            Name = e.Name,
            Text = e.Text,
            Json = e.Json,
            Network = e.Network?.ToBytes() ?? ByteString.Empty,
            Endpoint = e.Endpoint?.Value ?? "",
            Caller = e.Caller,
            EndpointName = e.EndpointName,
        };

    private static JournalChange ToDomain(Wire.FoundEvent p) =>
        new(
            p.Cursor,
            p.AtMs.ToTime(),
            p.By.IsEmpty ? default : p.By.ToHostId(),
            p.PersistenceId,
            p.SequenceNr,
            p.Name,
            p.Text,
            p.Json
        )
        {
            Network = p.Network.IsEmpty ? null : p.Network.ToNetworkId(),
            Endpoint = p.Endpoint.Length == 0 ? null : EndpointId.Parse(p.Endpoint),
            Caller = p.Caller,
            EndpointName = p.EndpointName,
        };

    private static void SetTime(DateTimeOffset? time, Action<long> set)
    {
        if (time is { } value)
            set(value.ToUnixTimeMilliseconds());
    }
}
