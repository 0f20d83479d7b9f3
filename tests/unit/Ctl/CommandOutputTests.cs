using IpvlanActors.Api;
using IpvlanActors.Domain.Listings;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests command output.</summary>
public class CommandOutputTests
{
    private static readonly string Id = new('a', 64);
    private static readonly DateTimeOffset Noon = new(2026, 11, 23, 12, 0, 0, TimeSpan.Zero);
    private static readonly EndpointSummary Web = new(
        Id,
        "web",
        "db_net",
        ["192.168.1.2/24", "fd00::2/64"],
        "joined",
        "/run/netns/web"
    );

    [Fact]
    public async Task Networks_are_listed_with_Docker_style_columns()
    {
        await using var node = await FakeNode.Start();
        node.On(
            "GET /v1/networks",
            [new NetworkSummary(Id, "db_net", "l2", "eth0", ["192.168.1.0/24", "fd00::/64"], 2, "ready")],
            c => c.IReadOnlyListNetworkSummary
        );

        Assert.Equal(
            """
            NETWORK ID     NAME     MODE   PARENT   SUBNETS                    ENDPOINTS   STATE
            aaaaaaaaaaaa   db_net   l2     eth0     192.168.1.0/24,fd00::/64   2           ready

            """,
            (await Tool.Run(node, "network ls")).Out
        );
        Assert.Equal($"{Id}\n", (await Tool.Run(node, "network ls -q")).Out);
        Assert.Equal($"{Id}\n", (await Tool.Run(node, "network list --quiet")).Out);
        Assert.Equal($"[\n  \"{Id}\"\n]\n", (await Tool.Run(node, "network ls -q --format json")).Out);
    }

    [Fact]
    public async Task JSON_output_preserves_unknown_response_fields()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/networks", """[{"id":"x","later":[1,{"é":"<&>"}]}]""");

        Assert.Equal(
            """
            [
              {
                "id": "x",
                "later": [
                  1,
                  {
                    "é": "<&>"
                  }
                ]
              }
            ]

            """,
            (await Tool.Run(node, "network ls --format=json")).Out
        );
    }

    [Fact]
    public async Task Inspect_prints_a_JSON_array_of_the_networks_found()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/networks/a?allHosts=true", """{"name":"a"}""")
            .Refuse("GET /v1/networks/b?allHosts=true", 404, new ProblemReason("network.unknown", "no network b"));

        var result = await Tool.Run(node, "network inspect b a");

        Assert.Equal(
            new CtlRunResult(1, "[\n  {\n    \"name\": \"a\"\n  }\n]\n", "ipvlanctl: no network b [network.unknown]\n"),
            result
        );
    }

    [Fact]
    public async Task A_network_can_be_inspected_as_text()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/networks/db_net?allHosts=true", Network(), c => c.NetworkDetail);

        Assert.Equal(
            $"""
            Name:       db_net
            ID:         {Id}
            Created:    2026-11-23 12:00:00Z
            State:      degraded: eth0 is down
            Mode:       l2 bridge
            Parent:     eth0.10 (vlan, created by ipvland)
            Internal:   no
            MTU:        1400
            Subnets:    192.168.1.0/24 gateway 192.168.1.1
                        172.18.0.0/16 range 172.18.1.0/24 (default pool)
            Reserved:   router=192.168.1.9
            Options:    parent=eth0.10
                        mtu=1400

            BLOCK             HOST   EPOCH   USED
            192.168.1.0/26    h1     1       3
            192.168.1.64/26   h2     2       -

            ENDPOINT ID    NAME   NETWORK   ADDRESSES                   STATE    SANDBOX
            aaaaaaaaaaaa   web    db_net    192.168.1.2/24,fd00::2/64   joined   /run/netns/web

            """,
            (await Tool.Run(node, "network inspect --format table db_net")).Out
        );
    }

    [Fact]
    public async Task Endpoint_join_ls_inspect_and_leave_call_the_API_and_print_its_response()
    {
        await using var node = await FakeNode.Start();
        var detail = new EndpointDetail(
            Id,
            "web",
            "db_net",
            Id,
            Web.Addresses,
            "eth0",
            "/run/netns/web",
            ["default via 192.168.1.1 dev eth0"],
            "joined",
            "",
            Noon
        );
        node.On("POST /v1/endpoints", detail, c => c.EndpointDetail)
            .On("GET /v1/endpoints", [Web], c => c.IReadOnlyListEndpointSummary)
            .On("GET /v1/endpoints?network=db%20net", [], c => c.IReadOnlyListEndpointSummary)
            .On("GET /v1/endpoints/web", detail, c => c.EndpointDetail)
            .On("POST /v1/endpoints/web/leave", detail, c => c.EndpointDetail)
            .OnNoContent("POST /v1/endpoints/db/leave");

        Assert.Equal(
            new CtlRunResult(0, $"{Id}\n", ""),
            await Tool.Run(node, "endpoint join db_net --netns web --ip 192.168.1.2")
        );
        Assert.Equal(
            """{"network":"db_net","netns":"web","name":null,"ip":"192.168.1.2","ip6":null,"ifName":"eth0","wish":null,"mustBeNew":false,"addresses":null,"routes":null,"defaultRoute":null}""",
            node.Requests[0].Body
        );
        await Tool.Run(node, "endpoint join db_net --netns web --address 192.168.1.2 --address 192.168.1.3,::/0");
        Assert.Contains(
            """{"network":"db_net","netns":"web","name":null,"ip":null,"ip6":null,"ifName":"eth0","wish":null,"mustBeNew":false,"addresses":["192.168.1.2","192.168.1.3","::/0"],"routes":null,"defaultRoute":null}""",
            node.Requests.Select(a => a.Body)
        );
        await Tool.Run(node, "endpoint join db_net --netns web --ingress-rate 100mbit --egress-rate 2.5GBIT");
        Assert.EndsWith(
            """
            "defaultRoute":null,"bandwidth":{"ingressRate":100000000,"ingressBurst":0,"egressRate":2500000000,"egressBurst":0}}
            """.Trim(),
            node.Requests[^1].Body,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "--ingress-rate: invalid bit count '100M'. Examples: 100mbit",
            (await Tool.Run(node, "endpoint join db_net --netns web --ingress-rate 100M")).Error,
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "ENDPOINT ID    NAME   NETWORK ",
            (await Tool.Run(node, "endpoint ls")).Out,
            StringComparison.Ordinal
        );
        Assert.Equal($"[\n  \"{Id}\"\n]\n", (await Tool.Run(node, "endpoint ls -q --format json")).Out);
        Assert.Equal(
            "ENDPOINT ID   NAME   NETWORK   ADDRESSES   STATE   SANDBOX\n",
            (await Tool.Run(["endpoint", "ls", "--network", "db net"], node.Socket, environment => environment)).Out
        );
        Assert.StartsWith(
            "[\n  {\n    \"id\"",
            (await Tool.Run(node, "endpoint inspect web")).Out,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "Routes:      default via 192.168.1.1 dev eth0\n",
            (await Tool.Run(node, "endpoint inspect web --format table")).Out,
            StringComparison.Ordinal
        );
        Assert.Equal("web\ndb\n", (await Tool.Run(node, "endpoint leave web db")).Out);
    }

    [Theory]
    [InlineData("pid:12", "pid:12")]
    [InlineData("/run/netns/x", "/run/netns/x")]
    public async Task Netns_argument_is_sent_as_is(string typed, string sent) => Assert.Equal(sent, await Netns(typed));

    [Fact]
    public async Task Namespace_path_is_resolved_relative_to_the_calling_process()
    {
        Assert.Equal(Path.GetFullPath("ns/x"), await Netns("ns/x"));
        Assert.Equal($"/proc/{Environment.ProcessId}/ns/net", await Netns("/proc/self/ns/net"));
    }

    [Fact]
    public async Task Routes_and_hosts_are_listed()
    {
        await using var node = await FakeNode.Start();
        node.On(
                "GET /v1/routes?host=h2",
                [
                    new RouteDetail("10.1.0.0/24", "ipnet", "h2", "10.0.0.2", "eth0", "accepted", "installed", "")
                    {
                        Path = "native",
                    },
                ],
                c => c.IReadOnlyListRouteDetail
            )
            .On(
                "GET /v1/cluster",
                new ClusterStatus(
                    "h1",
                    "single",
                    [
                        new MemberDetail("h1", Id, "127.0.0.1:4053", "Up", true, false, 1, 2),
                        new MemberDetail(
                            "h2",
                            Id,
                            "",
                            "gone",
                            false,
                            false,
                            1,
                            2,
                            "",
                            "stale",
                            "it has been no member"
                        ),
                    ]
                ),
                c => c.ClusterStatus
            )
            .OnNoContent("POST /v1/cluster/forget/h2")
            .OnNoContent("POST /v1/cluster/leave");

        Assert.Equal(
            """
            PREFIX        NETWORK   HOST   NEXT HOP   DEVICE   STATE      KERNEL      PATH     REASON
            10.1.0.0/24   ipnet     h2     10.0.0.2   eth0     accepted   installed   native

            """,
            (await Tool.Run(node, "route ls --host h2")).Out
        );
        Assert.Equal(
            """
            Self:       h1
            Registry:   single

            HOST   ADDRESS          STATUS   REACHABLE   REGISTRY   BLOCKS   ROUTES   STATE   WHY
            h1     127.0.0.1:4053   Up       yes         no         1        2
            h2                      gone     no          no         1        2        stale   it has been no member

            """,
            (await Tool.Run(node, "cluster status")).Out
        );
        Assert.Equal("h2\n", (await Tool.Run(node, "cluster forget h2")).Out);
        Assert.Equal("left\n", (await Tool.Run(node, "cluster leave")).Out);
    }

    [Fact]
    public async Task Cluster_merge_lists_hosts_and_networks()
    {
        await using var node = await FakeNode.Start();
        var names = new Dictionary<string, string> { ["docker-0123456789ab"] = "shop" };
        node.On(
            "POST /v1/cluster/merge",
            new(DryRun: true, [], ["docker-0123456789ab", "web"], ["h3", "h4"], DockerNames: names),
            c => c.MergeReply
        );
        Assert.Equal(
            """
            Joining hosts:     h3, h4
            Imported networks: none
            Unified networks:  docker-0123456789ab (shop), web
            No conflicts. Nothing was changed (dry run).

            """,
            (await Tool.Run(node, "cluster merge --dry-run")).Out
        );
    }

    [Fact]
    public async Task Terminal_escape_sequences_in_names_are_sanitized()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/endpoints", [Web with { Name = "\e[2Jevil" }], c => c.IReadOnlyListEndpointSummary);

        Assert.Contains("?[2Jevil", (await Tool.Run(node, "endpoint ls")).Out, StringComparison.Ordinal);
    }

    private static NetworkDetail Network() =>
        new(
            Id,
            "db_net",
            Noon,
            "l2",
            "bridge",
            false,
            1400,
            new ParentDetail("eth0.10", "vlan", true),
            [
                new SubnetDetail(
                    "192.168.1.0/24",
                    "192.168.1.1",
                    null,
                    new Dictionary<string, string> { ["router"] = "192.168.1.9" },
                    false
                ),
                new SubnetDetail("172.18.0.0/16", null, "172.18.1.0/24", new Dictionary<string, string>(), true),
            ],
            [new BlockDetail("192.168.1.0/26", "h1", Id, 1, 3), new BlockDetail("192.168.1.64/26", "h2", Id, 2, null)],
            [Web],
            "degraded",
            "eth0 is down",
            new Dictionary<string, string> { ["parent"] = "eth0.10", ["mtu"] = "1400" },
            new Dictionary<string, string>()
        );

    [Fact]
    public async Task Endpoint_join_resolves_a_machinectl_name_to_the_namespace_of_its_main_process()
    {
        await using var node = await FakeNode.Start();
        var args = Tool.SplitArguments("endpoint join n --netns machine:web");
        await Tool.Run(args, node.Socket, environment =>
            environment with
            {
                Run = (_, programArgs) => Task.FromResult(programArgs[1] == "web" ? "4711\n" : null),
            }
        );
        Assert.Contains("/proc/4711/ns/net", node.Requests[0].Body);

        var result = await Tool.Run(args, node.Socket, environment =>
            environment with
            {
                Run = (_, _) => Task.FromResult<string?>(null),
            }
        );
        Assert.Equal((1, true), (result.Code, result.Error.Contains("machinectl list", StringComparison.Ordinal)));
    }

    private static async Task<string> Netns(string typed)
    {
        await using var node = await FakeNode.Start();
        await Tool.Run(node, $"endpoint join n --netns {typed}");
        return System
            .Text.Json.JsonSerializer.Deserialize(node.Requests[0].Body, ContractJson.Default.JoinEndpointRequest)!
            .Netns;
    }
}
