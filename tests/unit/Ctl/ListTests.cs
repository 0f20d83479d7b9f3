using IpvlanActors.Api;
using IpvlanActors.Domain.Listings;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>
/// Tests the Docker-style options common to all lists: --filter, --format, --quiet, --no-trunc and --watch.
/// </summary>
public sealed class ListTests : IAsyncLifetime
{
    private static readonly string Id = new('a', 64);
    private FakeNode _node = null!;

    public async Task InitializeAsync() =>
        _node = (await FakeNode.Start())
            .On(
                "GET /v1/networks",
                [
                    new NetworkSummary(Id, "db_net", "l2", "eth0", ["192.168.1.0/24", "fd00::/64"], 2, "ready")
                    {
                        Labels = new Dictionary<string, string> { ["tier"] = "db", ["owner"] = "ops" },
                    },
                    new NetworkSummary(new('b', 64), "routed", "l3", "eth0.10", ["10.1.0.0/16"], 0, "degraded")
                    {
                        Reason = "eth0 is down",
                        Labels = new Dictionary<string, string> { ["tier"] = "web" },
                    },
                    new NetworkSummary(new('c', 64), "web_net", "l3s", "eth0", ["10.2.0.0/16"], 1, "ready"),
                ],
                c => c.IReadOnlyListNetworkSummary
            )
            .On(
                "GET /v1/routes",
                [
                    new RouteDetail("10.1.0.0/26", "routed", "h2", "10.0.0.2", "eth0", "accepted", "installed", ""),
                    new RouteDetail(
                        "10.1.0.64/26",
                        "routed",
                        "h3",
                        "10.0.0.3",
                        "eth0",
                        "rejected",
                        "-",
                        "h3 does not own this block, says the registry"
                    ),
                ],
                c => c.IReadOnlyListRouteDetail
            )
            .On("GET /v1/cluster", new ClusterStatus("h1", "h1", [Member("h1", true), Member("h2", false)]), c =>
                c.ClusterStatus
            )
            .On(
                "GET /v1/access/revoked",
                [new RevokedAccess("ops", new(2026, 12, 1, 12, 0, 0, TimeSpan.Zero), "user root")],
                c => c.IReadOnlyListRevokedAccess
            );

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("name=net", "db_net web_net")]
    [InlineData("id=bbb", "routed")]
    [InlineData("mode=l3", "routed")]
    [InlineData("driver=ipvlan", "db_net routed web_net")]
    [InlineData("driver=bridge", "")]
    [InlineData("mode=l3 --filter mode=l3s", "routed web_net")]
    [InlineData("mode=l3 --filter state=ready", "")]
    [InlineData("label=tier", "db_net routed")]
    [InlineData("label=tier=web", "routed")]
    [InlineData("label=tier=db --filter label=owner=ops", "db_net")]
    [InlineData("label=tier=web --filter label=owner=ops", "")]
    [InlineData("subnet=fd00::/64", "db_net")]
    [InlineData("subnet=192.168.1.0", "db_net")]
    [InlineData("subnet=FD00:0::", "db_net")]
    [InlineData("subnet=192.168.1.0/25", "")]
    [InlineData("subnet=192.168.1.1", "")]
    [InlineData("SUBNETS=10.1.0.0/16", "routed")]
    [InlineData("endpoints=0", "routed")]
    [InlineData("reason=DOWN", "routed")]
    public async Task A_list_is_filtered_by_its_fields(string filter, string names) =>
        Assert.Equal(
            (0, names),
            await Tool.Run(_node, $"network ls --filter {filter} --format '{{{{.Name}}}}'") is var result
                ? (result.Code, result.Out.TrimEnd('\n').Replace('\n', ' '))
                : default
        );

    [Theory]
    [InlineData("network ls --format '{{.ID}} is {{ .name }}!'", "ID is db_net!")]
    [InlineData("network ls --format '{{.Name}}\\t{{.Subnets}}'", "db_net\t192.168.1.0/24,fd00::/64")]
    [InlineData("network ls --format '{{json .Subnets}} {{.Endpoints}}'", """["192.168.1.0/24","fd00::/64"] 2""")]
    [InlineData("network ls --format '{{.Labels.tier}} {{.Labels}}'", "db tier=db,owner=ops")]
    [InlineData(
        "network ls --format '{{json .}}' -f name=web",
        """{"id":"cc","name":"web_net","mode":"l3s","parent":"eth0","subnets":["10.2.0.0/16"],"endpoints":1,"state":"ready","displayName":"","reason":"","parentKind":"","labels":{},"policy":"open","nat":false,"encrypted":false,"clusterEndpoints":null,"usage":null,"driver":"ipvland"}"""
    )]
    [InlineData(
        "network ls --format 'table {{.ID}}\\t{{.Name}}: {{.Mode}}\\t{{.ParentKind}}'",
        "NETWORK ID     NAME: MODE     PARENT KIND"
    )]
    [InlineData("network ls -q -f name=db", "ID")]
    [InlineData("route ls --quiet", "10.1.0.0/26")]
    [InlineData("cluster ls -q", "h1")]
    [InlineData("cluster ls --format '{{.Host}} {{.Reachable}}' --filter reachable=no", "h2 false")]
    [InlineData("access ls --format '{{.holder}} {{.askedBy}}'", "ops user root")]
    [InlineData("cluster status --format '{{.Registry}}'", "h1")]
    public async Task Format_template_and_quiet_option_control_the_output(string line, string first)
    {
        var result = await Tool.Run(_node, line);

        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.Equal(
            first,
            result
                .Out.Split('\n')[0]
                .Replace(Id, "ID", StringComparison.Ordinal)
                .Replace(new string('c', 64), "cc", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Unreachable_member_is_listed_as_down() =>
        Assert.Matches("h2 .* down ", (await Tool.Run(_node, "cluster ls")).Out);

    [Theory]
    [InlineData("network ls --format {{.Foo}}", "'{{.Foo}}': unknown field 'Foo'. Valid fields: id, name, mode,")]
    [InlineData(
        "network ls --format '{{upper .Name}}'",
        "unsupported expression '{{upper .Name}}'. Templates support text,"
    )]
    [InlineData(
        "network ls --format '{{.Name'",
        "'{{.Name' is missing its closing braces. Example: '{{.id}} {{.name}}'"
    )]
    [InlineData("network ls --format {{.Subnets.Gateway}}", "'subnets' has no nested fields")]
    [InlineData("network ls -q --format {{.Name}}", "--quiet: cannot be combined with --format '{{.Name}}'")]
    [InlineData("events --format 'table {{.Name}}'", "Remove the 'table' prefix")]
    [InlineData("network ls --filter colour=red", "unknown key in 'colour=red'. Valid keys: id, name,")]
    [InlineData("network ls --filter state=redy", "'state=redy': state must be one of ready, degraded, attaching")]
    [InlineData("network ls --filter name=", "'name=' has no value. Use name=VALUE")]
    [InlineData("network ls --filter endpoints=many", "'endpoints=many' requires a number, such as endpoints=0")]
    [InlineData("cluster ls --filter reachable=perhaps", "must be reachable=yes or reachable=no")]
    [InlineData("route ls --watch", "--watch requires a terminal")]
    public async Task Invalid_options_are_rejected_before_contacting_the_node(string line, string text)
    {
        var result = await Tool.Run(Tool.SplitArguments(line), _node.Socket, environment =>
            environment with
            {
                Terminal = () => null,
            }
        );

        Assert.Equal((2, ""), (result.Code, result.Out));
        Assert.Contains(text, result.Error, StringComparison.Ordinal);
        Assert.Empty(_node.Requests);
    }

    [Fact]
    public async Task Filtered_JSON_keeps_unknown_fields()
    {
        _node.On("GET /v1/networks", """[{"name":"lan","later":[1]},{"name":"b"}]""");

        Assert.Equal(
            """[{"name":"lan","later":[1]}]""",
            (await Tool.Run(_node, "network ls --format json --filter name=a"))
                .Out.Replace(" ", "", StringComparison.Ordinal)
                .Replace("\n", "", StringComparison.Ordinal)
        );
    }

    /// <summary>
    /// Sentences wrap and single words are truncated. If the table still does not fit, each row is printed as a
    /// paragraph.
    /// </summary>
    [Theory]
    [InlineData(
        "network ls",
        74,
        """
            NETWORK ID    NAME     MODE  PARENT   SUBNETS          ENDPOINTS  STATE
            aaaaaaaaaaaa  db_net   l2    eth0     192.168.1.0/24,  2          ready
                                                  fd00::/64
            bbbbbbbbbbbb  routed   l3    eth0.10  10.1.0.0/16      0          degraded
            cccccccccccc  web_net  l3s   eth0     10.2.0.0/16      1          ready

            """
    )]
    [InlineData(
        "route ls --filter state=rejected",
        96,
        """
            PREFIX        NETWORK  HOST  NEXT HOP  DEVICE  STATE     KERNEL  PATH  REASON
            10.1.0.64/26  routed   h3    10.0.0.3  eth0    rejected  -       -     h3 does not own this
                                                                                   block, says the registry

            """
    )]
    [InlineData(
        "network ls --filter name=routed",
        40,
        """
            NETWORK ID:   bbbbbbbbbbbb
            NAME:         routed
            MODE:         l3
            PARENT:       eth0.10
            SUBNETS:      10.1.0.0/16
            ENDPOINTS:    0
            STATE:        degraded

            """
    )]
    public async Task A_table_is_no_wider_than_the_terminal(string line, int width, string expected)
    {
        var result = await RunAtWidth(width, line, noColour: true);
        Assert.Equal(expected, result.Out);

        var untruncated = (await RunAtWidth(width, $"{line} --no-trunc", noColour: true)).Out;
        Assert.Contains(untruncated.Split('\n'), l => l.Length > width);
        Assert.DoesNotContain('…', untruncated);
    }

    [Fact]
    public async Task Colours_are_used_only_on_a_terminal_and_can_be_disabled()
    {
        Assert.Contains(
            "   \e[32mready\e[0m\n",
            (await RunAtWidth(120, "network ls", noColour: false)).Out,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain('\e', (await RunAtWidth(120, "network ls", noColour: true)).Out);
        Assert.DoesNotContain('\e', (await Tool.Run(_node, "network ls")).Out);
    }

    [Fact]
    public async Task Watch_redraws_the_list_and_restores_the_terminal()
    {
        var requestCount = 0;
        var stop = () => { };
        _node.On("GET /v1/networks", context =>
        {
            if (++requestCount == 3)
                stop();
            context.Response.StatusCode = requestCount == 2 ? 500 : 200;
            return context.Response.WriteAsync(
                $$"""[{"id":"1f","name":"n{{requestCount}}","mode":"l2","parent":"","subnets":[],"endpoints":0,"state":"ready"}]"""
            );
        });

        var result = await Tool.Run(["network", "ls", "--watch"], _node.Socket, environment =>
            environment with
            {
                Terminal = () => (80, 24),
                WatchInterval = TimeSpan.FromMilliseconds(1),
                RegisterInterruptHandler = handler =>
                {
                    stop = handler;
                    return new MemoryStream();
                },
            }
        );

        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.StartsWith("\e[?1049h\e[?25l", result.Out, StringComparison.Ordinal);
        Assert.EndsWith("\e[?25h\e[?1049l", result.Out, StringComparison.Ordinal);
        Assert.Equal(2, result.Out.Split("1f           n1").Length - 1);
        Assert.Contains("Last known state:", result.Out, StringComparison.Ordinal);
    }

    private Task<CtlRunResult> RunAtWidth(int width, string line, bool noColour) =>
        Tool.Run(Tool.SplitArguments(line), _node.Socket, environment =>
            environment with
            {
                Terminal = () => (width, 24),
                GetVariable = name =>
                    name == "IPVLAND_SOCKET" ? _node.Socket
                    : name == "NO_COLOR" && noColour ? "1"
                    : null,
            }
        );

    private static MemberDetail Member(string host, bool reachable) =>
        new(host, Id, "10.0.0.1:4053", "Up", reachable, true, 1, 2);
}
