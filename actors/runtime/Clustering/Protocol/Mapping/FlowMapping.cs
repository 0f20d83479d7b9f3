using System.Runtime.Serialization;
using IpvlanActors.Domain.Flows;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages of flows.proto.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class FlowMapping
{
    public static partial Wire.FlowsQuery ToProto(FlowsQuery m);

    public static FlowsQuery ToDomain(Wire.FlowsQuery p) => new(p.Network.IsEmpty ? null : p.Network.ToNetworkId());

    public static partial Wire.FlowsReply ToProto(FlowsReply m);

    public static FlowsReply ToDomain(Wire.FlowsReply p) =>
        new([.. p.Flows.Select(ToDomain)], [.. p.Tracked.Select(a => a.ToIp())], [.. p.Gaps]);

    public static partial Wire.TrafficQuery ToProto(TrafficQuery m);

    public static TrafficQuery ToDomain(Wire.TrafficQuery p) => new(p.Network.IsEmpty ? null : p.Network.ToNetworkId());

    public static partial Wire.TrafficReply ToProto(TrafficReply m);

    public static TrafficReply ToDomain(Wire.TrafficReply p) => new([.. p.Endpoints.Select(ToDomain)], [.. p.Gaps]);

    private static partial EndpointTraffic ToDomain(Wire.EndpointTraffic p);

    private static SeenFlow ToDomain(Wire.SeenFlow p) =>
        new(
            p.Client.ToIp(),
            p.Server.ToIp(),
            PortRange.Parse(p.Port) ?? throw new SerializationException("invalid port in a flow"),
            p.IsAnswered,
            CheckCounter(p.Connections, "connections"),
            p.HasBytes ? CheckCounter(p.Bytes, "bytes") : null,
            p.IsFromServer
        );
}
