using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps searches of a host's journal to and from protobuf. Mapperly generates the partial methods.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class WhoisMapping
{
    public static Wire.WhoisQuery ToProto(WhoisQuery m) => ToProto(m.Search);

    public static WhoisQuery ToDomain(Wire.WhoisQuery p) =>
        new(
            new EndpointSearch(p.Text, p.HasAtMs ? p.AtMs.ToTime() : null, p.Limit)
            {
                Until = p.HasUntilMs ? p.UntilMs.ToTime() : null,
            }
        );

    public static Wire.WhoisReply ToProto(WhoisReply m) => ToProto(m.Matches);

    public static WhoisReply ToDomain(Wire.WhoisReply p) =>
        new(
            new EndpointMatches([.. p.Records.Select(ToDomain)])
            {
                HasMore = p.HasMore,
                CompactedUntil = p.HasCompactedUntilMs ? p.CompactedUntilMs.ToTime() : null,
                RestoredAt = p.HasRestoredMs ? p.RestoredMs.ToTime() : null,
                HasUnreadable = p.HasUnreadable,
                HasClockStep = p.HasClockStep,
            }
        );

    [MapperRequiredMapping(RequiredMappingStrategy.Target)] // The other properties are parsed from the text.
    [MapProperty("At", "AtMs")]
    [MapProperty("Until", "UntilMs")]
    private static partial Wire.WhoisQuery ToProto(EndpointSearch search);

    [MapProperty("CompactedUntil", "CompactedUntilMs")]
    [MapProperty("RestoredAt", "RestoredMs")]
    private static partial Wire.WhoisReply ToProto(EndpointMatches matches);

    [MapProperty("From", "FromMs")]
    [MapProperty("Until", "UntilMs")]
    private static partial Wire.EndpointRecord ToProto(EndpointRecord record);

    private static EndpointRecord ToDomain(Wire.EndpointRecord p) =>
        new(
            EndpointId.Parse(p.Endpoint),
            p.Network.ToNetworkId(),
            p.EndpointName,
            [.. p.Addresses.Select(a => a.ToIp())],
            p.FromMs.ToTime(),
            p.RequestedBy
        )
        {
            Name = p.Name,
            Runtime = p.Runtime,
            ContainerId = p.ContainerId,
            RuntimeNetwork = p.RuntimeNetwork,
            NetworkName = p.NetworkName,
            State = p.State,
            Until = p.HasUntilMs ? p.UntilMs.ToTime() : null,
            EndedBy = p.EndedBy,
            Mac = p.Mac,
        };
}
