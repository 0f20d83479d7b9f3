using IpvlanActors.Client;
using IpvlanActors.Client.Messages;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Samples of every request and reply, covering every field.</summary>
internal static partial class WireSamples
{
    private static readonly Wire.Pair Pair = new() { Key = "k", Value = "v" };

    private static readonly Wire.Node Node = new()
    {
        Name = "h1",
        Id = "01",
        Incarnation = 3,
        State = "degraded",
        Problems = { "p", "q" },
    };

    private static readonly Wire.Network Network = new()
    {
        Id = "02",
        Name = "web",
        Mode = "l3",
        Parent = "eth0",
        Subnets = { "10.1.0.0/16", "fd00::/64" },
        Endpoints = 4,
        State = "degraded",
        Reason = "r",
    };

    private static readonly Wire.Endpoint Endpoint = new()
    {
        Id = "03",
        Name = "c1",
        NetworkId = "02",
        Network = "web",
        Addresses = { "10.1.0.2/16" },
        Interface = "eth0",
        Netns = "/run/netns/c1",
        State = "joined",
        Reason = "r",
        CreatedMs = 1_700_000_000_000,
        Routes = { "default dev eth0" },
    };

    public static object[] All { get; } =
    [
        ToRequest(
            new CreateNetwork("web")
            {
                Subnets = ["10.1.0.0/16", "fd00::/64"],
                Gateways = ["10.1.0.1"],
                IpRanges = ["10.1.1.0/24"],
                AuxAddresses = Map("a", "10.1.0.9"),
                Internal = true,
                Ipv4 = false,
                Options = Map("parent", "eth0"),
                Labels = Map("l", "v"),
                Key = "once",
            }
        ),
        ToRequest(new CreateNetwork("least")),
        new Wire.Request
        {
            Host = "h2",
            Needs = 1,
            RemoveNetwork = new() { Network = "web" },
        },
        ToWire.Convert(
            new JoinEndpoint("web", "pid:7")
            {
                Name = "c1",
                Ip = "10.1.0.2",
                Ip6 = "fd00::2",
                Interface = "net0",
                Key = "once",
            }
        ),
        new Wire.Request
        {
            Host = "h2",
            LeaveEndpoint = new() { Endpoint = "c1" },
        },
        new Wire.Request { RemoveEndpoint = new() { Endpoint = "c1" } },
        new Wire.Request { Network = new() { Network = "web" } },
        new Wire.Request { Endpoint = new() { Endpoint = "c1" } },
        new Wire.Request
        {
            List = new()
            {
                Kind = 6,
                Network = "web",
                After = "k",
                Limit = 10,
            },
        },
        new Wire.Request { Cluster = new() },
        ToWire.Convert(
            new FollowFrom
            {
                Events = "7-0badcafe",
                State = "1.2.3",
                Network = "web",
                Endpoint = "c1",
                Kinds = [ItemKind.Host, ItemKind.Route],
            },
            TimeSpan.FromSeconds(5)
        ),
        ToWire.Convert(new FollowFrom { Events = FollowFrom.Now, State = null }, TimeSpan.Zero),
        new Wire.Reply
        {
            Refused = new()
            {
                Reasons =
                {
                    new Wire.Reason { Code = "network-unknown", Text = "t" },
                    new Wire.Reason { Code = "c", Text = "u" },
                },
            },
        },
        new Wire.Reply
        {
            Named = new() { Id = "02", Name = "web" },
        },
        new Wire.Reply
        {
            Network = new()
            {
                Network = Network,
                CreatedMs = 1_700_000_000_000,
                Flag = "bridge",
                Internal = true,
                Mtu = 1400,
                ParentKind = "vlan",
                ParentMade = true,
                Subnets =
                {
                    new Wire.Subnet
                    {
                        Prefix = "10.1.0.0/16",
                        Gateway = "10.1.0.1",
                        IpRange = "10.1.1.0/24",
                        AuxAddresses = { Pair },
                        DefaultPool = true,
                    },
                },
                Options = { Pair },
                Labels = { Pair },
            },
        },
        new Wire.Reply { Endpoint = Endpoint },
        new Wire.Reply
        {
            Page = new()
            {
                Items =
                {
                    new Wire.Item
                    {
                        Kind = 3,
                        Key = "02",
                        Network = Network,
                    },
                },
                Next = "02",
            },
        },
        new Wire.Reply
        {
            Cluster = new() { Self = Node, Registry = "10.0.0.1:4053" },
        },
        new Wire.Reply
        {
            News = new()
            {
                Host = "h1",
                HostId = "01",
                EventsMark = "7-0badcafe",
                StateMark = "1.2.3",
                EventsReset = true,
                StateReset = true,
                More = true,
                Events =
                {
                    new Wire.Event
                    {
                        Cursor = "7-0badcafe",
                        AtMs = 1_700_000_000_000,
                        By = "01",
                        PersistenceId = "endpoint-03",
                        SequenceNr = 2,
                        Name = "EndpointJoined",
                        Text = "t",
                        Json = "{}",
                        NetworkId = "02",
                        EndpointId = "03",
                    },
                },
                State =
                {
                    new Wire.Item
                    {
                        Kind = 1,
                        Key = "",
                        Node = Node,
                    },
                    new Wire.Item
                    {
                        Kind = 2,
                        Key = "10.0.0.1:4053",
                        Host = new()
                        {
                            Name = "h1",
                            Id = "01",
                            Address = "10.0.0.1:4053",
                            Status = "Up",
                            Reachable = true,
                            Registry = true,
                            Blocks = 2,
                            Routes = 3,
                            CopyOf = "x",
                        },
                    },
                    new Wire.Item
                    {
                        Kind = 3,
                        Key = "02",
                        Network = Network,
                    },
                    new Wire.Item
                    {
                        Kind = 4,
                        Key = "b",
                        Block = new()
                        {
                            NetworkId = "02",
                            Network = "web",
                            Prefix = "10.1.0.0/26",
                            HostId = "01",
                            Host = "h1",
                            Epoch = 5,
                            Used = 0,
                        },
                    },
                    new Wire.Item
                    {
                        Kind = 5,
                        Key = "03",
                        Endpoint = Endpoint,
                    },
                    new Wire.Item
                    {
                        Kind = 6,
                        Key = "r",
                        Route = new()
                        {
                            Prefix = "10.1.0.0/26",
                            NetworkId = "02",
                            Network = "web",
                            HostId = "01",
                            Host = "h1",
                            NextHop = "10.0.0.1",
                            Device = "eth0",
                            State = "accepted",
                            Kernel = "installed",
                            Reason = "r",
                        },
                    },
                    new Wire.Item { Kind = 6, Key = "gone" },
                },
            },
        },
        new Wire.Request
        {
            Host = "h2",
            Traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            RemoveEndpoint = new() { Endpoint = "c1" },
        },
        WithNeeds(2, ToWire.Convert(new JoinEndpoint("web", "c1") { Addresses = ["10.1.0.2", "10.2.0.0/16", "::/0"] })),
        WithNeeds(3, ToWire.Convert(new JoinEndpoint("web", "c1") { DefaultRoute = false })),
        WithNeeds(
            4,
            ToWire.Convert(
                new JoinEndpoint("web", "c1")
                {
                    IngressRate = 100_000_000,
                    IngressBurst = 10_000_000,
                    EgressRate = 1_000_000_000,
                    EgressBurst = 100_000_000,
                }
            )
        ),
        new Wire.Request
        {
            UpdateNetwork = new()
            {
                Add = new() { Name = "n" },
                RemoveLabels = { "l" },
                Revision = 0,
            },
        },
        new Wire.Request { NetworkHosts = new() { Network = "n" } },
        new Wire.Reply
        {
            NetworkUpdated = new()
            {
                Revision = 1,
                Changes =
                {
                    new Wire.NetworkChange { Subject = "s", After = "a" },
                },
            },
        },
        new Wire.Reply
        {
            NetworkHosts = new()
            {
                Hosts =
                {
                    new Wire.NetworkHost { Host = "h", Endpoints = 0 },
                },
            },
        },
        new Wire.Request
        {
            Whois = new()
            {
                Text = "db",
                AtMs = 1,
                Limit = 5,
            },
        },
        new Wire.Reply
        {
            Whois = new()
            {
                Entries =
                {
                    new Wire.WhoisEntry
                    {
                        Name = "db",
                        Addresses = { "a" },
                        Host = "h",
                        FromMs = 1,
                        UntilMs = 2,
                    },
                },
                Gaps =
                {
                    new Wire.WhoisGap
                    {
                        Reason = "r",
                        Hosts = { "h" },
                        Text = "t",
                    },
                },
            },
        },
        WithNeeds(
            5,
            ToWire.Convert(
                new FollowFrom
                {
                    Events = "0",
                    State = null,
                    Since = DateTimeOffset.UnixEpoch,
                    Until = DateTimeOffset.UnixEpoch,
                },
                default
            )
        ),
        .. Tracing.TraceSamples.ClientMessages,
        new Wire.Request
        {
            Directory = new() { Network = "n", After = "k" },
        },
        new Wire.Reply
        {
            Directory = new()
            {
                Endpoints =
                {
                    new Wire.DirectoryEndpoint
                    {
                        Id = "e",
                        Stale = true,
                        Names = new() { Aliases = { "a" } },
                    },
                },
                Next = "k",
                Warnings = { "w" },
            },
        },
        new Wire.Request
        {
            ApplyNetworks = new() { Project = "p", DryRun = true },
        },
        new Wire.Reply { Applied = new() { Kept = 1 } },
        new Wire.Request { RepairEndpoint = new() { Endpoint = "e" } },
        new Wire.Request
        {
            ChangePolicy = new()
            {
                Allow =
                {
                    new Wire.PolicyRule
                    {
                        From = "a",
                        To = "b",
                        Ports = { "1" },
                    },
                },
                Remove =
                {
                    new Wire.PolicyRule { From = "a", As = "c" },
                },
                Prune = true,
            },
        },
        new Wire.Reply
        {
            PolicyChanged = new() { Added = 1, Removed = 2 },
        },
        new Wire.Request { ListRules = new() { Offset = 1 } },
        new Wire.Reply
        {
            Rules = new()
            {
                Rules = { new Wire.PolicyRule { From = "a" } },
                Revision = 2,
                More = true,
            },
        },
        new Wire.Request { ListDenials = new() },
        new Wire.Reply
        {
            Denials = new()
            {
                Denials =
                {
                    new Wire.Denial
                    {
                        Verdict = "v",
                        From = "a",
                        To = "b",
                        Port = "1",
                        Packets = 2,
                    },
                },
                Gaps = { "g" },
            },
        },
        new Wire.Request
        {
            ListPast = new() { AtMs = 1, After = "k" },
        },
        new Wire.Request
        {
            Whois = new() { AtMs = 1, UntilMs = 2 },
        },
        new Wire.Request
        {
            Follow = new() { Retained = true, InParts = true },
        },
        new Wire.Reply
        {
            Past = new()
            {
                Items =
                {
                    new Wire.Item
                    {
                        Kind = 5,
                        Endpoint = new() { Host = "h1", HostId = "01" },
                    },
                },
                Next = "k",
                Gaps = { new Wire.WhoisGap { Reason = "r" } },
            },
        },
        new Wire.Reply
        {
            News = new()
            {
                Events =
                {
                    new Wire.Event
                    {
                        Subject = new()
                        {
                            Name = "c1",
                            Addresses = { "a" },
                            State = "left",
                        },
                    },
                },
                State =
                {
                    new Wire.Item
                    {
                        Kind = 7,
                        ClusterEndpoint = new() { Id = "e" },
                    },
                    new Wire.Item
                    {
                        Kind = 8,
                        Rule = new() { From = "a" },
                    },
                    new Wire.Item
                    {
                        Kind = 9,
                        DirectoryHost = new() { State = "stale", Reason = "r" },
                    },
                },
            },
        },
        new Wire.Request { ListFlows = new() { From = "a" } },
        new Wire.Reply { Flows = new() { Flows = { new Wire.Flow { Bytes = 0 } } } },
        new Wire.Request { ListTraffic = new() },
        new Wire.Reply { Traffic = new() { Endpoints = { new Wire.EndpointTraffic { Drops = 1 } } } },
    ];

    private static Dictionary<string, string> Map(string key, string value) => new() { [key] = value };

    private static Wire.Request WithNeeds(uint level, Wire.Request request) => new(request) { Needs = level };

    private static Wire.Request ToRequest(CreateNetwork network) => new() { CreateNetwork = ToWire.Convert(network) };
}
