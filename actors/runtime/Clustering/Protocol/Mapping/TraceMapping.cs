using System.Runtime.Serialization;
using Google.Protobuf;
using IpvlanActors.Domain.Tracing;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the host queries of a trace to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class TraceMapping
{
    [MapNestedProperties("Plan")]
    public static partial Wire.TraceSourceQuery ToProto(TraceSourceQuery query);

    public static TraceSourceQuery ToDomain(Wire.TraceSourceQuery proto) =>
        new(
            Read(proto.End),
            new(ToUInt16(proto.EchoId, "echo ID"), ToUInt16(proto.Mtu, "MTU"), ToUInt16(proto.Port, "port"))
            {
                MeasuresLoss = proto.MeasuresLoss,
            },
            proto.PingsFromHost
        );

    public static partial Wire.TraceTargetQuery ToProto(TraceTargetQuery query);

    public static TraceTargetQuery ToDomain(Wire.TraceTargetQuery proto) =>
        new(Read(proto.End), ToUInt16(proto.EchoId, "echo ID"), proto.IsAfterProbe);

    public static Wire.TraceStateReply ToProto(TraceStateReply reply) => Write(reply.State);

    public static TraceStateReply ToDomain(Wire.TraceStateReply proto) =>
        new(
            new EndState
            {
                Netns = proto.Netns,
                Type = ReadLinkType(proto),
                IsIsolated = proto.IsIsolated,
                Link = Read(proto.Link),
                HasAddress = proto.HasAddress,
                ParentName = proto.ParentName,
                Parent = Read(proto.Parent),
                IsParentInContainer = proto.IsParentInContainer,
                GatewayLink = proto.GatewayLink,
                DroppedBy = proto.DroppedBy,
                IsTranslated = proto.IsTranslated,
                HostAddress = proto.HostAddress.ToIpOrNull(),
                Block = proto.Block.ToPrefixOrNull(),
                IsPeerOwnHost = proto.IsPeerOwnHost,
                ContainerRoute = Read(proto.ContainerRoute),
                HostRoute = Read(proto.HostRoute),
                DeadHop = proto.DeadHop.ToIpOrNull(),
                RouteRejection = proto.RouteRejection,
                Encryption = proto.Encryption is { } e ? new(e.PeerPort, e.HasSession, e.CrossesParents) : null,
                IsContainerTableFull = proto.IsContainerTableFull,
                IsHostTableFull = proto.IsHostTableFull,
                Seen = proto.HasSeen ? (Sightings)(byte)proto.Seen : null,
                Echoes = proto.Echoes is { } echoes ? new(echoes.Requests, echoes.Replies) : null,
                Probe = Read(proto.Probe),
            }
        );

    [MapProperty(nameof(EndState.Type), nameof(Wire.TraceStateReply.Mode))]
    [MapProperty(nameof(EndState.Type), nameof(Wire.TraceStateReply.Flag))]
    [MapProperty(nameof(EndState.Type), nameof(Wire.TraceStateReply.IsMacvlan), Use = nameof(IsMacvlan))]
    [MapperIgnoreSource("IsRoutedByHost")]
    [MapperIgnoreSource("HasGateway")]
    [MapperIgnoreSource("NatUplink")]
    [MapperIgnoreSource("UsesOtherLink")]
    [MapperIgnoreSource("CanProbe")]
    private static partial Wire.TraceStateReply Write(EndState state);

    private static Wire.IpvlanMode WriteMode(LinkType type) =>
        (Wire.IpvlanMode)(type.SharedMode?.Mode ?? IpvlanMode.L2);

    private static Wire.IpvlanFlag WriteFlag(LinkType type) =>
        type.IsPrivate ? Wire.IpvlanFlag.Private
        : type.IsVepa ? Wire.IpvlanFlag.Vepa
        : Wire.IpvlanFlag.Bridge;

    private static bool IsMacvlan(LinkType type) => type is LinkType.Macvlan;

    private static LinkType ReadLinkType(Wire.TraceStateReply proto)
    {
        var mode = ValuesMapping.ToEnum<IpvlanMode>((int)proto.Mode);
        var flag = ValuesMapping.ToEnum<IpvlanFlag>((int)proto.Flag);
        return proto.IsMacvlan ? new LinkType.Macvlan((MacvlanMode)flag) : new LinkType.Ipvlan(mode, flag);
    }

    private static partial Wire.TracedEndpoint Write(TracedEndpoint end);

    private static ByteString ToBytes(EndpointId id) => ByteString.CopyFrom(Convert.FromHexString(id.Value));

    private static TracedEndpoint Read(Wire.TracedEndpoint? proto)
    {
        var end = ValuesMapping.Require(proto, "traced endpoint");
        return EndpointId.TryParse(Convert.ToHexStringLower(end.Endpoint.Span), out var id)
            ? new(id, end.Address.ToIp(), end.Peer.ToIp())
            : throw new SerializationException($"endpoint ID must be 16 bytes, got {end.Endpoint.Length}");
    }

    private static LinkInfo? Read(Wire.TracedLink? proto) =>
        proto is null ? null : new(proto.Name, proto.IsUp, proto.HasCarrier, proto.Mtu) { Vlan = proto.Vlan };

    private static RouteInfo? Read(Wire.TracedRoute? proto) =>
        proto is null
            ? null
            : new(proto.Text, proto.Device, proto.Gateway.ToIpOrNull())
            {
                Discards = proto.Discards,
                IsOwn = proto.IsOwn,
                IsResolved = proto.HasIsResolved ? proto.IsResolved : null,
                TunnelPort = proto.TunnelPort,
            };

    [MapProperty("RoundTrip", "RoundTripUs")]
    [MapProperty("Port", "PortState")]
    private static partial Wire.TracedProbe Write(ProbeResult probe);

    [UserMapping]
    private static uint ToMicroseconds(TimeSpan time) => (uint)time.TotalMicroseconds;

    private static ProbeResult? Read(Wire.TracedProbe? proto) =>
        proto is null
            ? null
            : new(proto.Sent, proto.HasRoundTripUs ? TimeSpan.FromMicroseconds((long)proto.RoundTripUs) : null)
            {
                SendError = proto.SendError,
                IcmpError = proto.IcmpError,
                RepliesToHost = proto.RepliesToHost,
                ExpectedMtu = proto.ExpectedMtu,
                LargestPacket = proto.LargestPacket,
                SeriesSent = proto.SeriesSent,
                SeriesLost = proto.SeriesLost,
                Port = ValuesMapping.ToEnum<PortState>(proto.PortState),
            };

    private static ushort ToUInt16(uint number, string field) =>
        number <= ushort.MaxValue
            ? (ushort)number
            : throw new SerializationException($"{field} must be at most {ushort.MaxValue}, got {number}");
}
