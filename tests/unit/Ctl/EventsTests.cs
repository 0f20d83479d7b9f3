using IpvlanActors.Api;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests the <c>events</c> and <c>top</c> commands.</summary>
public class EventsTests
{
    private const string Joined =
        """{"cursor":"7-0000abcd","at":"2026-11-25T12:00:00.5Z","hostId":"1f","persistenceId":"endpoint-0123456789abcdef","sequenceNr":2,"name":"EndpointJoined","text":"is to have link eth0","data":{},"networkId":"fedcba9876543210","endpointId":"0123456789abcdef"}""";
    private const string Started =
        """{"cursor":"8-0000abce","at":"2026-11-25T12:00:01Z","hostId":"1f","persistenceId":"host","sequenceNr":3,"name":"HostStarted","text":"start 2","data":{}}""";
    private const string Follow = "GET /v1/events?only=journal&follow=true";
    private const string All = "GET /v1/events?only=journal&follow=false";

    [Fact]
    public async Task Events_are_printed_one_per_line()
    {
        await using var node = await FakeNode.Start();
        node.On(
            All,
            Stream(
                Event("journal", "7-0000abcd", Joined),
                Event("journal", "8-0000abce", Started),
                Event("live", "8-0000abce", "{}")
            ),
            type: "text/event-stream"
        );

        Assert.Equal(
            new CtlRunResult(
                0,
                """
                2026-11-25 12:00:00.500Z      7  EndpointJoined      endpoint 0123456789ab: is to have link eth0
                2026-11-25 12:00:01.000Z      8  HostStarted         start 2

                """,
                ""
            ),
            await Tool.Run(node, "events")
        );
        Assert.Equal(new CtlRunResult(0, $"{Joined}\n{Started}\n", ""), await Tool.Run(node, "events --format json"));
    }

    [Fact]
    public async Task Follow_resumes_after_the_last_event_when_the_node_returns()
    {
        await using var node = await FakeNode.Start();
        var cursors = new List<string>();
        node.On(Follow, async context =>
        {
            cursors.Add(context.Request.Headers["Last-Event-ID"].ToString());
            context.Response.ContentType = "text/event-stream";
            switch (cursors.Count)
            {
                case 1:
                    await context.Response.WriteAsync(
                        Event("live", "6-00000001", "{}")
                            + ": still here\n\n"
                            + Event("journal", "7-0000abcd", Joined)
                            + "event: journal\nid: 8-00"
                    );
                    break;
                case 2: // the node is shutting down but still accepts connections
                    context.Response.StatusCode = 503;
                    break;
                case 3:
                    await context.Response.WriteAsync(Event("journal", "8-0000abce", Started));
                    break;
                default:
                    context.Response.StatusCode = 400;
                    break;
            }
        });

        var result = await Tool.Run(["events", "-f"], node.Socket, environment =>
            environment with
            {
                ReconnectDelay = TimeSpan.FromMilliseconds(1),
            }
        );

        Assert.Equal(["", "7-0000abcd", "7-0000abcd", "8-0000abce"], cursors);
        Assert.Equal(2, result.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        Assert.Equal(1, result.Code);
    }

    [Fact]
    public async Task Cursor_and_filters_are_sent_to_the_node()
    {
        await using var node = await FakeNode.Start();
        var last = "";
        node.On("GET /v1/events?only=journal&network=a%2Fb&endpoint=web&follow=false", context =>
        {
            last = context.Request.Headers["Last-Event-ID"].ToString();
            context.Response.ContentType = "text/event-stream";
            return context.Response.WriteAsync(
                Event("reset", "9-00000009", """{"cursor":"9-00000009","events":true,"state":false}""")
            );
        });

        var result = await Tool.Run(node, "events --from 1042 --network a/b --endpoint web");

        Assert.Equal(("1042", 0), (last, result.Code));
        Assert.StartsWith(
            "ipvlanctl: note: cursor not found in this node's journal",
            result.Error,
            StringComparison.Ordinal
        );
        Assert.Equal(
            (2, "ipvlanctl: --from: 'yesterday' is not a valid event number or cursor [usage]"),
            await Tool.Run(node, "events --from yesterday") is var invalid
                ? (invalid.Code, invalid.Error.Split('\n')[0])
                : default
        );
    }

    [Fact]
    public async Task Event_stream_errors_are_reported()
    {
        await using var node = await FakeNode.Start();
        node.Refuse(Follow, 404, new ProblemReason("network-unknown", "no network n"));
        Assert.Equal(
            new CtlRunResult(1, "", "ipvlanctl: no network n [network-unknown]\n"),
            await Tool.Run(node, "events --follow")
        );
        Assert.Equal(3, (await Tool.Run("events --follow", "/nowhere")).Code);
        Assert.Equal(3, (await Tool.Run("top", "/nowhere")).Code);
        node.On(All, Stream(Event("journal", "1", "{}")), type: "text/event-stream");
        Assert.EndsWith("[reply]\n", (await Tool.Run(node, "events")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Top_command_prints_one_snapshot_when_output_is_not_a_terminal()
    {
        await using var node = await FakeNode.Start();
        node.On(
            "GET /v1/events?only=state&follow=false",
            Stream(
                Event("reset", "6-00000001", "{}"),
                State(
                    """{"kind":"node","key":"","node":{"host":"h1","hostId":"1f","incarnation":3,"state":"degraded","problems":["eth0 [is] down\u001b[2J"]}}"""
                ),
                State(
                    """{"kind":"host","key":"10.0.0.2:4053","host":{"host":"h2","hostId":"2f","address":"10.0.0.2:4053","status":"Up","reachable":false,"registry":false,"blocks":4,"routes":5}}"""
                ),
                State(
                    """{"kind":"network","key":"n1","network":{"id":"n1","name":"db_net","mode":"l3","parent":"eth0","subnets":["10.1.0.0/16"],"endpoints":2,"state":"ready"}}"""
                ),
                State(
                    """{"kind":"network","key":"n2","network":{"id":"n2","name":"gone","mode":"l3","parent":"eth0","subnets":[],"endpoints":0,"state":"ready"}}"""
                ),
                State("""{"kind":"network","key":"n2","gone":true}"""),
                State(
                    """{"kind":"route","key":"r","route":{"prefix":"10.1.0.0/26","network":"db_net","host":"h2","nextHop":"10.0.0.2","device":"eth0","state":"rejected","kernel":"-","reason":"not theirs"}}"""
                ),
                Event("live", "6-00000001", "{}")
            ),
            type: "text/event-stream"
        );

        var result = await Tool.Run(["top"], node.Socket, environment => environment with { Terminal = () => null });

        Assert.Equal((0, ""), (result.Code, result.Error));
        foreach (
            var expected in (string[])
                [
                    "h1  degraded  incarnation 3  1 problem",
                    "eth0 [is] down?[2J",
                    "1 host  1 network  ",
                    "unreachable",
                    "db_net",
                    "10.1.0.0/16",
                    "rejected",
                    "not theirs",
                ]
        )
        {
            Assert.Contains(expected, result.Out, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("gone", result.Out, StringComparison.Ordinal);
        Assert.DoesNotContain('\e', result.Out);
        Assert.Equal(
            6,
            (await Tool.Run(["top", "--format", "json"], node.Socket, environment => environment))
                .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Length
        );
    }

    private static string Stream(params string[] events) => "retry: 1000\n\n" + string.Concat(events);

    private static string State(string data) => Event("state", null, data);

    private static string Event(string name, string? id, string data) =>
        $"event: {name}\n{(id is null ? "" : $"id: {id}\n")}data: {data}\n\n";
}
