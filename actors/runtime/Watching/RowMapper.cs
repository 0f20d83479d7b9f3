using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Creates the rows that only copy a domain record. Mapperly generates the partial methods.</summary>
[Mapper(RequiredMappingStrategy = RequiredMappingStrategy.Target)]
internal static partial class RowMapper
{
    public static partial ContainerNames ToRow(EndpointNames names);

    [MapProperty("NetworkName", "Network")]
    [MapProperty("Network", "NetworkId")]
    [MapProperty("EndpointName", "Endpoint")]
    [MapProperty("Endpoint", "EndpointId")]
    public static partial WhoisReportEntry ToRow(EndpointRecord record, string host, HostId hostId);

    internal static IReadOnlyList<string> ToList(ValueList<string> texts) => texts;
}
