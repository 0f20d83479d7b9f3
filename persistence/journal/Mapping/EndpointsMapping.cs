using Google.Protobuf.Collections;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

internal static class EndpointsMapping
{
    public static Schema.EndpointCreated ToProto(this EndpointCreated e)
    {
        var proto = new Schema.EndpointCreated
        {
            Endpoint = e.Endpoint.ToBytes(),
            Network = e.Network.ToBytes(),
            Name = e.Name,
            Addresses = { e.Addresses.Select(a => a.ToProto()) },
            Ports = e.Ports,
            Lease = e.Lease?.ToProto(),
            Mac = e.Mac ?? "",
            Published = { FormatPorts(e.Published) },
        };
        if (e.BringsDefault is { } hasDefaultRoute)
            proto.BringsDefault = hasDefaultRoute;
        return proto;
    }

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

    public static Schema.EndpointJoined ToProto(this EndpointJoined e)
    {
        var proto = new Schema.EndpointJoined
        {
            Sandbox = new()
            {
                Path = e.Sandbox.Path,
                Inode = e.Sandbox.Inode,
                BootId = e.Sandbox.BootId,
            },
            Interface = e.Interface.Value,
            Routes = e.Spec.Routes?.ToProto(),
            Parent = e.Parent?.Value ?? "",
            OtherDefaults = (uint)e.OtherDefaults,
            Ingress = e.Spec.Bandwidth?.Ingress?.ToProto(),
            Egress = e.Spec.Bandwidth?.Egress?.ToProto(),
            Published = { FormatPorts(e.Spec.Published) },
            Mtu = (uint)(e.Spec.Mtu ?? 0),
            PrependsRoutes = e.Spec.PrependsRoutes,
            OnlyGivenRoutes = e.Spec.HasOnlyGivenRoutes,
            IsRenaming = e.IsRenaming,
            Mac = e.Spec.Mac ?? "",
            Names = ToProto(e.Names),
        };
        if (e.Spec.BringsDefault is { } hasDefaultRoute)
            proto.BringsDefault = hasDefaultRoute;
        return proto;
    }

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

    public static string? ReadMac(string text) =>
        text.Length == 0
            ? null
            : MacAddresses.Normalize(text) ?? throw new FormatException($"invalid MAC address {text}");

    private static IEnumerable<string> FormatPorts(PortList? ports) => ports?.All.Select(p => p.ToString()) ?? [];

    private static PortList? ParsePorts(RepeatedField<string> texts) =>
        texts.Count == 0
            ? null
            : PortList.Create([
                .. texts.SelectMany(t => PublishedPort.Parse(t) ?? throw new FormatException($"invalid port {t}")),
            ]);

    private static Schema.RateLimit ToProto(this RateLimit limit) => new() { Rate = limit.Rate, Burst = limit.Burst };

    private static RateLimit ToDomain(this Schema.RateLimit p) => new(p.Rate, p.Burst);

    public static Schema.EndpointHandedOver ToProto(this EndpointHandedOver e) =>
        new()
        {
            Sandbox = new()
            {
                Path = e.Sandbox.Path,
                Inode = e.Sandbox.Inode,
                BootId = e.Sandbox.BootId,
            },
            Link = e.Link.Value,
            HasDefault = e.HasDefault,
            Unpublished = e.Published == PortList.None,
            Published = { FormatPorts(e.Published) },
            Names = ToProto(e.Names),
        };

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
            Names = ToDomain(p.Names),
        };
    }

    private static Schema.EndpointNames? ToProto(EndpointNames names) =>
        names.IsEmpty
            ? null
            : new()
            {
                Runtime = names.Runtime,
                Container = names.Container,
                ContainerId = names.ContainerId,
                Network = names.Network,
                Aliases = { names.Aliases },
                Labels = { names.Labels },
                HostName = names.HostName ?? "",
                Service = names.Service,
                Project = names.Project,
                Pod = names.Pod,
                PodUid = names.PodUid ?? "",
                Namespace = names.Namespace,
            };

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

    private static Schema.GivenRoutes ToProto(this GivenRoutes routes) =>
        new()
        {
            All =
            {
                routes.All.Select(r => new Schema.GivenRoute
                {
                    Destination = r.Destination.ToProto(),
                    Via = r.Via.ToBytes(),
                    Metric = r.Metric,
                    Mtu = r.Mtu,
                    AdvMss = r.AdvMss,
                    Table = r.Table,
                    Kind = r.Kind == RouteKind.Unicast ? 0 : (uint)r.Kind,
                }),
            },
        };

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
