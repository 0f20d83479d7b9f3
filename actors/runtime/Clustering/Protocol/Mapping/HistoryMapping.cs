using System.Runtime.Serialization;
using Google.Protobuf.Collections;
using IpvlanActors.Domain.History;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps replays and event searches to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
[UseStaticMapper(typeof(PolicyMapping))]
internal static partial class HistoryMapping
{
    [MapProperty("At", "AtMs")]
    public static partial Wire.PastEndpointsQuery ToProto(PastEndpointsQuery m);

    public static PastEndpointsQuery ToDomain(Wire.PastEndpointsQuery p) => new(p.AtMs.ToTime());

    public static Wire.PastEndpointsReply ToProto(PastEndpointsReply m) => Write(m.State);

    [MapProperty("CompactedUntil", "CompactedUntilMs")]
    [MapProperty("RestoredAt", "RestoredMs")]
    private static partial Wire.PastEndpointsReply Write(PastEndpoints state);

    private static Wire.PastEndpoint ToProto(DirectoryEntry entry)
    {
        var item = DirectoryItems.Put(entry);
        return new() { Key = item.Key.ToBytes(), Value = item.Value!.Value.ToBytes() };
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

    [MapProperty("At", "AtMs")]
    public static partial Wire.PastRegistryQuery ToProto(PastRegistryQuery m);

    public static PastRegistryQuery ToDomain(Wire.PastRegistryQuery p) => new(p.AtMs.ToTime());

    public static Wire.PastRegistryReply ToProto(PastRegistryReply m) => Write(m.State);

    [MapProperty("CompactedUntil", "CompactedUntilMs")]
    [MapProperty("Recovered", "RecoveredMs")]
    private static partial Wire.PastRegistryReply Write(PastRegistry state);

    private static void Add(SortedMap<NetworkId, NetworkSpec> networks, RepeatedField<Wire.PastNetwork?> to) =>
        to.Add(networks.Select(n => new Wire.PastNetwork { Id = n.Key.ToBytes(), Spec = n.Value.ToProto() }));

    private static void Add(SortedMap<HostId, string> hosts, RepeatedField<Wire.PastHost?> to) =>
        to.Add(hosts.Select(h => new Wire.PastHost { Id = h.Key.ToBytes(), Name = h.Value }));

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

    public static Wire.EventsQuery ToProto(EventsQuery m) => Write(m.Search);

    [MapProperty("Range.Since", "SinceMs")]
    [MapProperty("Range.Until", "UntilMs")]
    private static partial Wire.EventsQuery Write(EventSearch search);

    public static EventsQuery ToDomain(Wire.EventsQuery p) =>
        new(
            new EventSearch(new(p.HasSinceMs ? p.SinceMs.ToTime() : null, p.HasUntilMs ? p.UntilMs.ToTime() : null))
            {
                IsRegistry = p.IsRegistry,
                Networks = [.. p.Networks.Select(n => n.ToNetworkId())],
                Endpoint = p.Endpoint,
                After = p.After,
                Limit = Math.Clamp(p.Limit, 1, EventSearch.MaxLimit),
            }
        );

    public static Wire.EventsReply ToProto(EventsReply m) => Write(m.Page);

    [MapProperty("CompactedUntil", "CompactedUntilMs")]
    [MapProperty("RestoredAt", "RestoredMs")]
    private static partial Wire.EventsReply Write(EventPage page);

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

    [MapProperty("At", "AtMs")]
    [MapProperty("By.Value", "By")]
    [MapperIgnoreSource("Subject")]
    [MapperIgnoreSource("Parts")]
    private static partial Wire.FoundEvent ToProto(JournalChange e);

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
}
