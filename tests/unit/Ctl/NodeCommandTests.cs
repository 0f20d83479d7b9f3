using IpvlanActors.Api;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

public class NodeCommandTests
{
    [Fact]
    public async Task Status_lists_every_problem()
    {
        await using var node = await FakeNode.Start();
        var started = new DateTimeOffset(2026, 11, 23, 13, 0, 0, TimeSpan.FromHours(1));
        node.On(
            "GET /v1/status",
            new NodeStatus(
                "h1",
                "1f",
                3,
                "degraded",
                ["eth0 is down", "h2 is silent"],
                1,
                2,
                3,
                40,
                "/var/lib/ipvland",
                started,
                0.25
            )
            {
                Paths = new Dictionary<string, int> { ["tunnel"] = 1, ["native"] = 2 },
            },
            c => c.NodeStatus
        );

        Assert.Equal(
            """
            Host:        h1 (1f, incarnation 3)
            State:       degraded
            Problems:    eth0 is down
                         h2 is silent
            Networks:    1
            Endpoints:   2
            Routes:      3 (2 native, 1 tunnel)
            Journal:     40 events in /var/lib/ipvland
            Started:     2026-11-23 12:00:00Z
            Ready:       after 0.25 s

            """,
            (await Tool.Run(node, "status")).Out
        );
    }

    [Fact]
    public async Task Reload_lists_applied_settings_and_those_that_need_a_restart()
    {
        await using var node = await FakeNode.Start();
        node.On(
            "POST /v1/reload",
            new ReloadReply(["ipvland.log.level = ERROR"], ["ipvland.cluster.port", "ipvland.web.port"]),
            c => c.ReloadReply
        );
        Assert.Equal(
            """
            Taken:             ipvland.log.level = ERROR
            Needs a restart:   ipvland.cluster.port
                               ipvland.web.port

            """,
            (await Tool.Run(node, "reload")).Out
        );
        node.On("POST /v1/reload", new ReloadReply([], []), c => c.ReloadReply);
        Assert.Equal("configuration unchanged\n", (await Tool.Run(node, "reload")).Out);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Doctor_exit_code_reflects_the_health_result(bool healthy, int code)
    {
        await using var node = await FakeNode.Start();
        node.On(
            "GET /v1/doctor",
            new DoctorReport(
                healthy,
                [new("kernel", "ok", "ipvlan is there", ""), new("socket", "warning", "docker is not", "start it")]
            ),
            c => c.DoctorReport
        );

        var table = await Tool.Run(node, "doctor");
        var json = await Tool.Run(node, "doctor --format json");

        Assert.Equal((code, code), (table.Code, json.Code));
        Assert.Equal(
            """
            LEVEL     CHECK    FINDING
            ok        kernel   ipvlan is there
            warning   socket   docker is not
                               -> start it

            """,
            table.Out
        );
        Assert.StartsWith("{\n  \"healthy\": ", json.Out, StringComparison.Ordinal);
    }

    /// <summary>Progress appears only on a terminal and is erased afterwards.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cluster_leave_shows_progress_on_a_terminal(bool atTerminal)
    {
        await using var node = await FakeNode.Start();
        using var statusPolled = new SemaphoreSlim(0);
        node.On("GET /v1/cluster", async http =>
        {
            await http.Response.WriteAsJsonAsync(
                new ClusterStatus("h1", "10.0.0.1:4053", [new("h1", "1f", "10.0.0.1:4053", "Up", true, true, 4, 2)]),
                ContractJson.Default.ClusterStatus
            );
            await http.Response.CompleteAsync();
            statusPolled.Release();
        });
        node.On("POST /v1/cluster/leave", async http =>
        {
            if (atTerminal)
                await statusPolled.WaitAsync();
            http.Response.StatusCode = 204;
        });

        var result = await Tool.Run(["cluster", "leave"], node.Socket, environment =>
            environment with
            {
                ErrorTerminal = () => atTerminal ? (30, 24) : null,
                ProgressInterval = TimeSpan.FromMilliseconds(1),
            }
        );

        Assert.Equal((0, "left\n"), (result.Code, result.Out));
        Assert.Matches(atTerminal ? "^(\r\\e\\[Kleaving: 4 blocks and 2 route)+\r\\e\\[K$" : "^$", result.Error);
    }

    [Fact]
    public async Task Version_prints_the_client_and_daemon_versions()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/version", new VersionReply("2.0", "6.12.1", ".NET 10.0.1"), c => c.VersionReply);

        Assert.EndsWith(
            "ipvland:     2.0 (kernel 6.12.1, .NET 10.0.1)\n",
            (await Tool.Run(node, "version")).Out,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"kernel\": \"6.12.1\"",
            (await Tool.Run(node, "--version --format json")).Out,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Version_works_without_a_node()
    {
        var table = await Tool.Run("version", "/nowhere");
        var json = await Tool.Run("version --format json", "/nowhere");

        Assert.Equal((0, 0, ""), (table.Code, json.Code, table.Error));
        Assert.Contains("ipvland:     unreachable: /nowhere: no such file", table.Out, StringComparison.Ordinal);
        Assert.EndsWith("\"ipvland\": null\n}\n", json.Out, StringComparison.Ordinal);
    }
}
