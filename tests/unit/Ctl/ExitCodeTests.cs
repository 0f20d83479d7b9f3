using System.Net.Sockets;
using IpvlanActors.Api;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests stderr output and exit codes: 0 success, 1 refused, 2 usage error, 3 node unreachable.</summary>
public class ExitCodeTests
{
    private const string StartHint =
        "Start ipvland with 'systemctl start ipvland' or './host/run', or specify another socket with --socket "
        + "[unreachable]\n";

    [Fact]
    public async Task Rejected_request_prints_one_line_per_error_with_its_code()
    {
        await using var node = await FakeNode.Start();
        node.Refuse(
            "POST /v1/networks",
            400,
            new("subnet.overlap", "10.0.0.0/24 overlaps db_net"),
            new("option.unknown", "no option 'parrent'")
        );

        var result = await Tool.Run(node, "network create --subnet 10.0.0.0/24 -o parrent=eth0 n");

        Assert.Equal(
            new CtlRunResult(
                1,
                "",
                "ipvlanctl: 10.0.0.0/24 overlaps db_net [subnet.overlap]\nipvlanctl: no option 'parrent' "
                    + "[option.unknown]\n"
            ),
            result
        );
    }

    [Fact]
    public async Task Refusal_is_printed_as_JSON_when_the_format_is_json()
    {
        await using var node = await FakeNode.Start();
        node.Refuse("DELETE /v1/networks/b", 404, new ProblemReason("network-unknown", "no network b"));

        Assert.Equal(
            new CtlRunResult(1, "", """{"code":"network-unknown","text":"no network b"}""" + "\n"),
            await Tool.Run(node, "network rm b --format json")
        );
        Assert.StartsWith(
            """{"code":"unreachable",""",
            (await Tool.Run("status --format json", "/nowhere")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Removing_several_networks_continues_after_an_error_and_exits_with_1()
    {
        await using var node = await FakeNode.Start();
        node.OnNoContent("DELETE /v1/networks/a")
            .OnNoContent("DELETE /v1/networks/c")
            .Refuse("DELETE /v1/networks/b", 404, new ProblemReason("network.unknown", "no network b"));

        var result = await Tool.Run(node, "network rm a b c");

        Assert.Equal(new CtlRunResult(1, "a\nc\n", "ipvlanctl: no network b [network.unknown]\n"), result);
    }

    [Fact]
    public async Task Error_without_problem_details_reports_the_HTTP_status()
    {
        await using var node = await FakeNode.Start();

        var result = await Tool.Run(node, "status");

        Assert.Equal(
            new CtlRunResult(
                1,
                "",
                "ipvlanctl: GET /v1/status returned HTTP 404. Check that ipvlanctl and ipvland are the same version "
                    + "[http-404]\n"
            ),
            result
        );
    }

    [Theory]
    [InlineData("<html>")]
    [InlineData("null")]
    [InlineData("")]
    [InlineData("""[{"id":"x"}]""")]
    [InlineData("""[{"id":null,"name":"n","mode":"l2","parent":"","subnets":[],"endpoints":0,"state":"ready"}]""")]
    public async Task Malformed_response_is_reported_as_a_reply_error(string reply)
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/networks", reply);

        var result = await Tool.Run(node, "network ls");

        Assert.Equal((1, ""), (result.Code, result.Out));
        Assert.EndsWith("[reply]\n", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Missing_socket_file_is_reported_with_a_fix()
    {
        var result = await Tool.Run("network rm a b", socket: "/nowhere/api.sock");

        Assert.Equal(new CtlRunResult(3, "", $"ipvlanctl: /nowhere/api.sock: no such file. {StartHint}"), result);
    }

    [Fact]
    public async Task Socket_without_a_listener_is_reported_as_connection_refused()
    {
        var path = Path.Combine(Path.GetTempPath(), $"ctl-{Guid.NewGuid():N}.sock");
        using (var stale = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
            stale.Bind(new UnixDomainSocketEndPoint(path));
        await File.WriteAllTextAsync(path, "");

        var result = await Tool.Run("status", path);

        File.Delete(path);
        Assert.Equal(
            new CtlRunResult(3, "", $"ipvlanctl: {path}: connection refused (ipvland is not listening). {StartHint}"),
            result
        );
    }

    [Fact]
    public async Task Overlong_socket_path_is_reported()
    {
        var result = await Tool.Run("status", "/" + new string('x', 200));

        Assert.Equal(3, result.Code);
        Assert.Contains("maximum 107 bytes", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_lost_during_a_response_is_reported()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/status", context =>
        {
            context.Abort();
            return Task.CompletedTask;
        });

        var result = await Tool.Run(node, "status");

        Assert.Equal(3, result.Code);
        Assert.Contains(
            $"{node.Socket}: connection closed before the response",
            result.Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Request_to_an_unresponsive_node_times_out()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /v1/status", context => Task.Delay(Timeout.Infinite, context.RequestAborted));

        var result = await Tool.Run(["status"], node.Socket, environment =>
            environment with
            {
                RequestTimeout = TimeSpan.FromMilliseconds(300),
            }
        );

        Assert.Equal(3, result.Code);
        Assert.Contains("timed out waiting for a response", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Socket_option_overrides_the_environment_variable_in_any_position()
    {
        await using var node = await FakeNode.Start();
        node.OnNoContent("DELETE /v1/networks/a");

        Assert.Equal(0, (await Tool.Run($"network rm a --socket {node.Socket}", "/nowhere")).Code);
        Assert.Equal(0, (await Tool.Run($"--socket={node.Socket} network rm a", "/nowhere")).Code);
        Assert.Equal(3, (await Tool.Run(node, "network rm a --socket /nowhere")).Code);
    }

    [Theory]
    [InlineData(
        "",
        "missing command. Available commands: status, network, endpoint, policy, apply, compose, doctor, trace, "
            + "flows, whois, events, top, support-bundle, cluster, access, route, bgp, docker, journal, page, reload, "
            + "uninstall, version, completions",
        "ipvlanctl"
    )]
    [InlineData("netwrok ls", "unknown command: netwrok; did you mean ipvlanctl network?", "ipvlanctl")]
    [InlineData(
        "network",
        "missing command. Available commands: create, ls, inspect, update, export, rm, removed, recover",
        "ipvlanctl network"
    )]
    [InlineData(
        "network ls --format xml",
        "--format: 'xml' must be table, json or a template such as '{{.id}} {{.name}}'",
        "ipvlanctl network ls"
    )]
    [InlineData("network rm a --format xml", "--format: 'xml' must be table or json", "ipvlanctl network rm")]
    [InlineData("network rm", "NETWORK is missing (name, ID or unique ID prefix)", "ipvlanctl network rm")]
    [InlineData(
        "ls",
        "unknown command: ls; did you mean ipvlanctl network ls, ipvlanctl endpoint ls, ipvlanctl policy ls, "
            + "ipvlanctl cluster ls, ipvlanctl access ls, ipvlanctl route ls or ipvlanctl journal ls?",
        "ipvlanctl"
    )]
    [InlineData("network rm --sokcet x a", "unknown flag: --sokcet; did you mean --socket?", "ipvlanctl network rm")]
    [InlineData(
        "endpoint join n",
        "--netns is missing (network namespace: a path, a name under /run/netns, pid:N, or machine:NAME for "
            + "systemd-nspawn)",
        "ipvlanctl endpoint join"
    )]
    [InlineData(
        "endpoint join n web --netns web",
        "unexpected argument: web. Usage: ipvlanctl endpoint join NETWORK --netns PATH [options]",
        "ipvlanctl endpoint join"
    )]
    [InlineData("endpoint rm ..", "ENDPOINT: '..' is not a valid name or ID", "ipvlanctl endpoint rm")]
    [InlineData("status now", "unexpected argument: now. Usage: ipvlanctl status [options]", "ipvlanctl status")]
    [InlineData(
        "journal show",
        "PERSISTENCE-ID is missing (a stream listed by 'ipvlanctl journal ls', or a network or endpoint name)",
        "ipvlanctl journal show"
    )]
    [InlineData("journal show x --from ten", "--from: 'ten' is not a number", "ipvlanctl journal show")]
    public async Task Usage_error_prints_one_line_and_a_help_hint(string line, string text, string help)
    {
        var result = await Tool.Run(line, "/nowhere");

        Assert.Equal(new CtlRunResult(2, "", $"ipvlanctl: {text} [usage]\nsee '{help} --help'\n"), result);
    }
}
