using IpvlanActors.Api;
using IpvlanActors.Tests.Unit.Ctl;
using Xunit;

namespace IpvlanActors.Tests.Unit.Tracing;

public sealed class TraceCommandTests
{
    [Theory]
    [InlineData("reachable", "ok", "", 0, "Result: +reachable\n$")]
    [InlineData("broken", "broken", "link", 1, "Result: +broken at link: text\nFix: +Do this.\n$")]
    [InlineData("unverified", "unverified", "", 1, "Result: +unverified\nFix: +Do this.\nUnverified: +link\n$")]
    public async Task Exit_code_and_summary_follow_the_outcome(
        string outcome,
        string status,
        string firstBroken,
        int exitCode,
        string summary
    )
    {
        await using var node = await FakeNode.Start();
        var (from, to) = (
            new TraceEndDetail("web", "h1", "net", "10.1.0.2"),
            new TraceEndDetail("", "", "", "10.2.0.1")
        );
        var reply = new TraceReply(outcome, firstBroken, from, to, [new("link", status, "text", "Do this.")]);
        node.On("POST /v1/trace", reply, c => c.TraceReply);

        var text = await Tool.Run(node, "trace web 10.2.0.1 --port 80");
        var json = await Tool.Run(node, "trace web 10.2.0.1 --format json");

        Assert.Equal("""{"from":"web","to":"10.2.0.1","port":80}""", node.Requests[0].Body);
        Assert.Equal((exitCode, exitCode), (text.Code, json.Code));
        Assert.Matches(summary, text.Out);
        Assert.Matches($"\"outcome\": ?\"{outcome}\"", json.Out);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("65536")]
    [InlineData("http")]
    public async Task Invalid_port_is_a_usage_error(string port)
    {
        await using var node = await FakeNode.Start();

        var result = await Tool.Run(node, $"trace web db --port {port}");

        Assert.Equal(2, result.Code);
        Assert.Contains($"'{port}' must be a number from 1 to 65535", result.Error, StringComparison.Ordinal);
        Assert.Empty(node.Requests);
    }
}
