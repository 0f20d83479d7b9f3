using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Clustering.Protocol;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Tracing;

/// <summary>The state of a working L3 path from web on h1 to db on h2, and sample messages.</summary>
internal static class TraceSamples
{
    public static readonly TraceEnd Web = new("web", "h1", "net", Ip.Parse("10.1.0.2"));
    public static readonly TraceEnd Db = new("db", "h2", "net", Ip.Parse("10.1.0.66"));

    public static readonly ProbeResult Answered = new(3, TimeSpan.FromMilliseconds(0.25))
    {
        ExpectedMtu = 1500,
        LargestPacket = 1500,
    };

    public static readonly EndState Source = Create("web", 1, "10.1.0.0/26", "10.1.0.64/26") with
    {
        Seen = Sightings.RequestOut | Sightings.ReplyIn,
        Probe = Answered,
    };

    public static readonly EndState Target = Create("db", 2, "10.1.0.64/26", "10.1.0.0/26") with
    {
        Seen = Sightings.RequestIn | Sightings.ReplyOut,
        Echoes = new(5, 5),
    };

    private static readonly TracedEndpoint End = new(
        EndpointId.Parse("abababababababababababababababab"),
        Web.Address,
        Db.Address
    );

    private static readonly LinkInfo FullLink = new("e", true, true, 1500) { Vlan = 30 };

    private static readonly RouteInfo FullRoute = new("r", "e", Ip.Parse("10.0.0.2"))
    {
        Discards = true,
        IsOwn = true,
        IsResolved = false,
        TunnelPort = 4055,
    };

    /// <summary>The messages between hosts, with every field set.</summary>
    public static object[] Messages =>
        [
            new TraceSourceQuery(End, new(7, 1500, 80), PingsFromHost: true),
            new TraceTargetQuery(End, 7, IsAfterProbe: true),
            new TraceStateReply(
                new()
                {
                    Netns = "n",
                    Type = new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Vepa),
                    IsIsolated = true,
                    Link = FullLink,
                    HasAddress = true,
                    ParentName = "p",
                    Parent = FullLink,
                    IsParentInContainer = true,
                    HostAddress = Ip.Parse("10.0.0.1"),
                    Block = Prefix.Parse("10.1.0.0/26"),
                    IsPeerOwnHost = true,
                    IsTranslated = true,
                    ContainerRoute = FullRoute,
                    HostRoute = FullRoute,
                    DeadHop = FullRoute.Gateway,
                    RouteRejection = "x",
                    Seen = Sightings.None,
                    Echoes = new(3, 2),
                    Probe = new(3, TimeSpan.FromMilliseconds(1))
                    {
                        SendError = "s",
                        IcmpError = "i",
                        RepliesToHost = true,
                        ExpectedMtu = 1500,
                        LargestPacket = 1400,
                        Port = PortState.Refused,
                    },
                }
            ),
        ];

    public static object[] ClientMessages =>
        [
            new Wire.Request
            {
                Trace = new()
                {
                    From = "a",
                    To = "b",
                    Port = 80,
                },
            },
            new Wire.Reply
            {
                Trace = new()
                {
                    Outcome = "broken",
                    From = new()
                    {
                        Name = "a",
                        Host = "h",
                        Network = "n",
                        Address = "ip",
                    },
                    To = new() { Address = "ip" },
                    Steps =
                    {
                        new Wire.TraceStep
                        {
                            Name = "link",
                            Status = "broken",
                            Text = "t",
                            Fix = "f",
                        },
                    },
                },
            },
        ];

    private static EndState Create(string name, int host, string block, string otherBlock) =>
        new()
        {
            Netns = $"/run/netns/{name}",
            Type = new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge),
            Link = new("eth0", true, true, 1500),
            HasAddress = true,
            ParentName = "eno1",
            Parent = new("eno1", true, true, 1500),
            HostAddress = Ip.Parse($"192.0.2.{host}"),
            Block = Prefix.Parse(block),
            ContainerRoute = new("default dev eth0", "eth0", null),
            HostRoute = new($"{otherBlock} via 192.0.2.{3 - host}", "eno1", Ip.Parse($"192.0.2.{3 - host}"))
            {
                IsOwn = true,
                IsResolved = true,
            },
        };
}
