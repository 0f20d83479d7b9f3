using System.IO.Pipelines;
using System.Text;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using Xunit;
using static IpvlanActors.Tests.Unit.Kubernetes.FakeApiServer;

namespace IpvlanActors.Tests.Unit.Kubernetes;

/// <summary>Tests lists and watches against an API server that is overloaded or failing.</summary>
public sealed class ObjectMirrorTests : IDisposable
{
    private readonly PauselessClock _clock = new();
    private readonly FakeApiServer _server;
    private readonly ObjectMirror<int> _mirror;

    public ObjectMirrorTests()
    {
        _server = new(_clock);
        _mirror = new(_server.Api, "api/v1/pods?fieldSelector=a", _ => 0, () => { });
    }

    private string Names => string.Join(' ', _mirror.Items!.Keys.Select(key => key.Text));

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData(429, "5", 5)]
    [InlineData(503, "5", 5)]
    [InlineData(429, "0", 1)]
    [InlineData(429, "Sat, 01 Jan 2000 00:00:07 GMT", 7)]
    public async Task Throttled_page_is_repeated_after_the_requested_time(int status, string header, int seconds)
    {
        await Update(Page("a", "second"), Refuse(status, header), Page("b"));

        Assert.Equal("a b", Names);
        Assert.Equal("|second|second", string.Join('|', _server.GetParameters("continue")));
        Assert.InRange(Assert.Single(_clock.Pauses).TotalSeconds, seconds, seconds * 1.25);
    }

    [Fact]
    public async Task Lasting_throttling_is_reported_after_pauses_with_jitter()
    {
        _server.Respond = (_, _) => Refuse(429, "2");

        var failure = await Assert.ThrowsAsync<KubernetesException>(() => _mirror.Update(default));

        Assert.Equal(TimeSpan.FromSeconds(2), failure.RetryAfter);
        Assert.Equal(5, _clock.Pauses.Count);
        Assert.NotEqual(_clock.Pauses.Min(), _clock.Pauses.Max());
    }

    [Theory]
    [InlineData(429, "second", "a b")]
    [InlineData(502, "second", "a b")]
    [InlineData(410, "", "b")]
    [InlineData(400, "", "b")]
    public async Task Failed_list_continues_unless_its_page_is_no_longer_valid(int status, string start, string names)
    {
        await Assert.ThrowsAsync<KubernetesException>(() => Update(Page("a", "second"), Refuse(status)));
        Assert.Null(_mirror.Items);

        await Update(Page("b"));

        Assert.Equal((start, names), (_server.GetParameters("continue")[^1], Names));
        Assert.Null(_server.GetParameters("resourceVersion")[^1]);
    }

    [Theory]
    [InlineData(429, "")]
    [InlineData(403, """{ "kind": "Status" }""")]
    [InlineData(200, "")]
    [InlineData(200, """{ "type": "ERROR", "object": { "kind": "Status", "code": 429 } }""")]
    public async Task Refused_or_empty_watch_is_resumed_without_a_list(int status, string body)
    {
        await Update(Page("a"));
        await Update(Reply(Added("b", "8")));

        await Assert.ThrowsAsync<KubernetesException>(() => Update(Reply(body, status)));
        await Update(Reply(Added("c", "9")));

        Assert.Equal("a b c", Names);
        Assert.Equal("0|7|8|8", string.Join('|', _server.GetParameters("resourceVersion")));
    }

    [Theory]
    [InlineData(410, """{ "kind": "Status" }""", "?fieldSelector=a&resourceVersion=7")]
    [InlineData(
        504,
        """{ "kind": "Status", "details": { "causes": [{ "reason": "ResourceVersionTooLarge" }] } }""",
        "?fieldSelector=a&limit=500&continue="
    )]
    public async Task Objects_are_listed_again_if_the_server_lacks_their_version(int status, string body, string query)
    {
        await Update(Page("a"));
        await Update(Reply(body, status));
        await Update(Page("b"));

        Assert.Equal(("b", query), (Names, _server.Requests.Last().Query));
    }

    [Fact]
    public async Task Repeated_expiry_is_reported_and_doubles_the_pause_until_two_minutes_are_calm()
    {
        await Update(Page("a"));
        await Update(Refuse(410));
        for (var i = 0; i < 7; i++)
        {
            await Update(Page("a"));
            await Assert.ThrowsAsync<KubernetesException>(() => Update(Refuse(410)));
        }

        await Update(Page("a"));
        _clock.Advance(TimeSpan.FromMinutes(2));
        await Update(Refuse(410));
        await Update(Page("a"));

        double[] expected = [0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 30, 30, 0.8];
        Assert.Equal(expected.Length, _clock.Pauses.Count);
        Assert.All(_clock.Pauses.Select((p, i) => p.TotalSeconds / expected[i]), r => Assert.InRange(r, 0.99, 1.25));
    }

    [Fact]
    public async Task List_may_arrive_slowly_and_in_pieces_but_not_stay_silent()
    {
        var stream = new Pipe(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var listing = Update(new HttpResponseMessage { Content = new StreamContent(stream.Reader.AsStream()) });
        const string Body = """
            { "kind": "PodList", "other": [{ "metadata": {} }],
              "items": [{ "metadata": { "name": "a" } }, { "items": [{}], "metadata": { "name": "b" } }],
              "metadata": { "resourceVersion": "7" } }
            """;
        foreach (var piece in Encoding.UTF8.GetBytes(Body).Chunk(7))
        {
            await stream.Writer.WriteAsync(piece);
            _clock.Advance(TimeSpan.FromSeconds(5));
        }

        await stream.Writer.CompleteAsync();
        await listing;
        Assert.Equal("a b", Names);

        _server.Script(new HttpResponseMessage { Content = new StreamContent(new Pipe().Reader.AsStream()) });
        var silent = _server.Api.List("api/v1/pods", "", _ => 0, default);
        _clock.Advance(TimeSpan.FromSeconds(25));
        await Assert.ThrowsAsync<KubernetesException>(() => silent);
    }

    [Fact]
    public async Task Silent_connection_without_pings_fails_within_30_seconds_and_the_watch_resumes()
    {
        var stream = new Pipe();
        await stream.Writer.WriteAsync(Encoding.UTF8.GetBytes(Added("b", "8")));
        await Update(Page("a"));
        await Update(new HttpResponseMessage { Content = new StreamContent(stream.Reader.AsStream()) });
        var watching = _mirror.Update(default);
        Assert.False(watching.IsCompleted);

        _clock.Advance(TimeSpan.FromSeconds(29));

        var failure = await Assert.ThrowsAsync<KubernetesException>(() => watching.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Contains("cannot reach the Kubernetes API", failure.Message, StringComparison.Ordinal);
        await Update(Reply(Added("c", "9")));
        Assert.Equal("0|7|8", string.Join('|', _server.GetParameters("resourceVersion")));
    }

    private static HttpResponseMessage Page(string name, string next = "") =>
        Reply(
            $$"""
            { "metadata": { "resourceVersion": "7", "continue": "{{next}}" },
              "items": [{ "metadata": { "name": "{{name}}" } }] }
            """
        );

    private static string Added(string name, string version) =>
        $$"""{ "type": "ADDED", "object": { "metadata": { "name": "{{name}}", "resourceVersion": "{{version}}" } } }"""
        + "\n";

    private Task Update(params HttpResponseMessage[] responses)
    {
        _server.Script(responses);
        return _mirror.Update(default);
    }
}
