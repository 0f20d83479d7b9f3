using System.Net;
using System.Text;
using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Verifies that requests with the same idempotency key take effect once.</summary>
public sealed class IdempotencyKeyTests : IAsyncLifetime
{
    private const string Web =
        """{"name":"web","subnets":["10.1.0.0/24"],"options":{"parent":"eth0","ipvlan_mode":"l3"}}""";
    private HttpNode _node = null!;

    public async Task InitializeAsync() => _node = await HttpNode.Start();

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public async Task Network_creation_is_idempotent_across_a_restart()
    {
        var first = await Post("v1/networks", Web, "k1");
        Assert.Equal((HttpStatusCode.Created, first), (first.Status, await Post("v1/networks", Web, "k1")));
        await _node.Restart();
        var events = _node.Node.View.Events;
        Assert.Equal(first, await Post("v1/networks", Web, "k1"));
        Assert.Equal(
            first,
            await Post(
                "v1/networks",
                """{ "options": {"ipvlan_mode":"l3","parent":"eth0"}, "name": "web", "subnets": ["10.1.0.0/24"], "ipv4": true }""",
                "k1"
            )
        );
        Assert.Equal(events, _node.Node.View.Events);

        Assert.Equal(
            "idempotency-key-reused",
            Code(await Post("v1/networks", Web.Replace("10.1", "10.2", StringComparison.Ordinal), "k1"))
        );
        Assert.Equal("network-exists", Code(await Post("v1/networks", Web, "k2")));
        Assert.Equal("network-exists", Code(await Post("v1/networks", Web, null)));
    }

    [Fact]
    public async Task Unnamed_endpoint_creation_is_idempotent_across_a_restart()
    {
        await Post("v1/networks", Web, null);
        var body = $$"""{"network":"web","netns":"{{_node.Host.Container("c1")}}"}""";
        var first = await Post("v1/endpoints", body, "e1");
        Assert.Equal((HttpStatusCode.OK, first), (first.Status, await Post("v1/endpoints", body, "e1")));
        // The endpoint ID starts with hashes of the key and the request, which must not change between versions.
        Assert.StartsWith(
            "8b5cc4df7eec0dbd4e56",
            Assert.Single(_node.Node.View.Endpoints).Key.Value,
            StringComparison.Ordinal
        );
        await _node.Restart();
        Assert.Equal(first, await Post("v1/endpoints", body, "e1"));
        Assert.Equal(
            "idempotency-key-reused",
            Code(
                await Post(
                    "v1/endpoints",
                    body.Replace("}", ",\"addresses\":[\"10.1.0.0/24\"]}", StringComparison.Ordinal),
                    "e1"
                )
            )
        );
        Assert.Single(_node.Node.View.Endpoints);
        Assert.Equal(
            "idempotency-key-reused",
            Code(
                await Post(
                    "v1/endpoints",
                    body.Replace("c1", _node.Host.Container("c2"), StringComparison.Ordinal),
                    "e1"
                )
            )
        );
        await _node.Node.WaitUntilConsistent();

        // Removing the endpoint frees the key, but its ID is never reused.
        await _node.Node.AssertSuccess<EndpointReply>(
            new RemoveEndpointCommand(JsonSerializer.Deserialize(first.Body, ContractJson.Default.EndpointDetail)!.Id)
        );
        var second = await Post("v1/endpoints", body, "e1");
        Assert.Equal(HttpStatusCode.OK, second.Status);
        Assert.NotEqual(
            JsonSerializer.Deserialize(first.Body, ContractJson.Default.EndpointDetail)!.Id,
            JsonSerializer.Deserialize(second.Body, ContractJson.Default.EndpointDetail)!.Id
        );
        await _node.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Concurrent_requests_with_the_same_key_take_effect_once()
    {
        var responses = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => Post("v1/networks", Web, "k")));
        Assert.Equal(HttpStatusCode.Created, Assert.Single(responses.Distinct()).Status);
        await _node.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Retry_gets_the_refusal_of_the_attempt_that_is_still_running()
    {
        var (keys, held) = (new ActiveIdempotencyKeys(), new TaskCompletionSource<Result<string>>());
        var first = keys.Run("k", "join", _ => held.Task);
        var retry = keys.Run("k", "join", _ => Task.FromResult<Result<string>>("ran twice"));
        var other = await keys.Run("k", "another join", _ => Task.FromResult<Result<string>>("ran concurrently"));

        var reason = new TemporaryRefusal(RefusalCodes.Fenced, "allocation is suspended");
        held.SetResult(reason);

        Assert.Equal([reason, reason], (await Task.WhenAll(first, retry)).Select(r => r.Refusal));
        Assert.Equal(RefusalCodes.NotReady, other.Refusal?.Code);
    }

    [Fact]
    public async Task Empty_or_overlong_key_is_refused()
    {
        Assert.Equal("idempotency-key-invalid", Code(await Post("v1/networks", Web, "")));
        Assert.Equal("idempotency-key-invalid", Code(await Post("v1/networks", Web, new string('k', 256))));
    }

    [Fact]
    public async Task Key_can_be_reused_after_a_refusal()
    {
        Assert.Equal(
            "parent-missing",
            Code(await Post("v1/networks", Web.Replace("eth0", "eth7", StringComparison.Ordinal), "k1"))
        );
        Assert.Equal(HttpStatusCode.Created, (await Post("v1/networks", Web, "k1")).Status);
    }

    private static string Code((HttpStatusCode Status, string Body) response) =>
        JsonSerializer.Deserialize(response.Body, ContractJson.Default.Problem)!.Reasons[0].Code;

    private async Task<(HttpStatusCode Status, string Body)> Post(string path, string body, string? key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(body, Encoding.UTF8, "application/json"),
        };
        if (key is not null)
            request.Headers.TryAddWithoutValidation("Idempotency-Key", key);
        using var response = await _node.Http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
