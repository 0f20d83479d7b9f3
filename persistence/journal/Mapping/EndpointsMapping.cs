using Google.Protobuf.Collections;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(LeasesMapping))]
internal static partial class EndpointsMapping
{
    public static partial Schema.EndpointCreated ToProto(EndpointCreated e);

    public static EndpointCreated ToDomain(this Schema.EndpointCreated p) =>
        new(
            p.Stamp.ToDomain(),
            p.Endpoint.ToEndpointId(),
            p.Network.ToNetworkId(),
            p.Name,
            [.. p.Addresses.Select(a => a.ToDomain())]
        )
        {
            BringsDefault = p.HasBringsDefault ? p.BringsDefault : null,
            Ports = p.Ports,
            Lease = p.Lease?.ToDomain(),
            Mac = ReadMac(p.Mac),
            Published = ParsePorts(p.Published),
        };

    public static Schema.EndpointJoined ToProto(EndpointJoined e)
    {
        var proto = WriteWithoutSpec(e);
        WriteSpec(e.Spec, proto);
        return proto;
    }

    [UserMapping(Default = false)]
    [MapperIgnoreSource("Spec")]
    [MapperRequiredMapping(RequiredMappingStrategy.Source)]
    private static partial Schema.EndpointJoined WriteWithoutSpec(EndpointJoined e);

    [MapNestedProperties("Bandwidth")]
    [MapProperty("HasOnlyGivenRoutes", "OnlyGivenRoutes")]
    [MapperRequiredMapping(RequiredMappingStrategy.Source)]
    private static partial void WriteSpec(EndpointSpec spec, Schema.EndpointJoined proto);

    public static EndpointJoined ToDomain(this Schema.EndpointJoined p)
    {
        var sandbox = Require(p.Sandbox, "sandbox");
        return new(
            p.Stamp.ToDomain(),
            new Sandbox(sandbox.Path, sandbox.Inode, sandbox.BootId),
            LinkName.Parse(p.Interface)
        )
        {
            Parent = p.Parent.Length == 0 ? null : LinkName.Parse(p.Parent),
            OtherDefaults = (Families)p.OtherDefaults,
            IsRenaming = p.IsRenaming,
            Names = ToDomain(p.Names),
            Spec = new()
            {
                Routes = p.Routes?.ToDomain(),
                Published = ParsePorts(p.Published),
                Mtu = p.Mtu == 0 ? null : (int)p.Mtu,
                Mac = ReadMac(p.Mac),
                PrependsRoutes = p.PrependsRoutes,
                HasOnlyGivenRoutes = p.OnlyGivenRoutes,
                BringsDefault = p.HasBringsDefault ? p.BringsDefault : null,
                Bandwidth = (p.Ingress ?? p.Egress) is null ? null : new(p.Ingress?.ToDomain(), p.Egress?.ToDomain()),
            },
        };
    }

    [UserMapping(Ignore = true)]
    public static string? ReadMac(string text) =>
        text.Length == 0
            ? null
            : MacAddresses.Normalize(text) ?? throw new FormatException($"invalid MAC address {text}");

    [MapperIgnoreSource("IsHost")]
    private static partial Schema.Sandbox ToProto(Sandbox sandbox);

    private static void WritePorts(PortList ports, RepeatedField<string?> texts) =>
        texts.Add(ports.All.Select(p => p.ToString()));

    private static PortList? ParsePorts(RepeatedField<string> texts) =>
        texts.Count == 0
            ? null
            : PortList.Create([
                .. texts.SelectMany(t => PublishedPort.Parse(t) ?? throw new FormatException($"invalid port {t}")),
            ]);

    [MapperIgnoreSource("MaxBurst")]
    [MapperIgnoreSource("UsualBurst")]
    private static partial Schema.RateLimit ToProto(RateLimit limit);

    private static RateLimit ToDomain(this Schema.RateLimit p) => new(p.Rate, p.Burst);

    [MapProperty("Published", "Unpublished", Use = nameof(ClosesPorts))]
    public static partial Schema.EndpointHandedOver ToProto(EndpointHandedOver e);

    private static bool ClosesPorts(PortList? ports) => ports == PortList.None;

    public static EndpointHandedOver ToDomain(this Schema.EndpointHandedOver p)
    {
        var sandbox = Require(p.Sandbox, "sandbox");
        return new(
            p.Stamp.ToDomain(),
            new Sandbox(sandbox.Path, sandbox.Inode, sandbox.BootId),
            LinkName.Parse(p.Link),
            p.HasDefault
        )
        {
            Published = p.Unpublished ? PortList.None : ParsePorts(p.Published),
            Mac = ReadMac(p.Mac),
            Names = ToDomain(p.Names),
        };
    }

    [UserMapping(Default = true)]
    private static Schema.EndpointNames? ToProto(EndpointNames names) => names.IsEmpty ? null : WriteNames(names);

    [MapperIgnoreSource("IsEmpty")]
    [MapperIgnoreSource("QualifiedPod")]
    private static partial Schema.EndpointNames WriteNames(EndpointNames names);

    private static EndpointNames ToDomain(Schema.EndpointNames? p) =>
        p is null
            ? EndpointNames.None
            : new()
            {
                Runtime = p.Runtime,
                Container = p.Container,
                ContainerId = p.ContainerId,
                Network = p.Network,
                Aliases = [.. p.Aliases],
                Labels = [.. p.Labels],
                HostName = p.HostName.Length > 0 ? p.HostName : null,
                Service = p.Service,
                Project = p.Project,
                Pod = p.Pod,
                PodUid = p.PodUid.Length > 0 ? p.PodUid : null,
                Namespace = p.Namespace,
            };

    private static uint ToNumber(RouteKind kind) => kind == RouteKind.Unicast ? 0 : (uint)kind;

    private static GivenRoutes ToDomain(this Schema.GivenRoutes p) =>
        new([
            .. p.All.Select(r => new GivenRoute(r.Destination.ToDomain("destination"), r.Via.ToIpOrNull())
            {
                Kind = r.Kind == 0 ? RouteKind.Unicast : (RouteKind)r.Kind,
                Metric = r.Metric,
                Mtu = r.Mtu,
                AdvMss = r.AdvMss,
                Table = r.Table,
            }),
        ]);
}
