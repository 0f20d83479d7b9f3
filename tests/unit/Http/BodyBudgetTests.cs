extern alias cni;
using System.Net;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

public sealed class BodyBudgetTests : IAsyncLifetime
{
    private const int Large = 900_000;
    private readonly List<Socket> _uploads = [];
    private HttpNode _node = null!;

    private BodyBudget Budget => _node.App.Services.GetRequiredService<BodyBudget>();

    public async Task InitializeAsync() => _node = await HttpNode.Start();

    public async Task DisposeAsync()
    {
        _uploads.ForEach(s => s.Dispose());
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Large_bodies_beyond_the_budget_are_rejected_while_small_ones_are_served(bool chunked)
    {
        await Fill(BodyBudget.MaxTotalForLarge, ApiServer.MaxBodyBytes);

        using var rejected = await Create("large", Large, chunked);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, rejected.StatusCode);
        Assert.NotNull(rejected.Headers.RetryAfter);
        using var small = await Create("small", 100, chunked);
        Assert.Equal(HttpStatusCode.Created, small.StatusCode);

        _uploads.ForEach(s => s.Dispose());
        await Eventually.True(() => Budget.Used == 0, "aborted, rejected and completed requests release the budget");
        using var retried = await Create("large", Large, chunked);
        Assert.Equal(HttpStatusCode.Created, retried.StatusCode);
    }

    [Fact]
    public async Task CNI_plugin_receives_503_after_uploading_a_body_that_exceeds_the_memory_budget()
    {
        await Fill(BodyBudget.MaxTotalForLarge, ApiServer.MaxBodyBytes);

        var plugin = new cni::IpvlanActors.Cni.Node.NodeSocket(_node.Socket, TimeSpan.FromSeconds(30), "test");
        var (status, _, retryAfter) = await Task.Run(() => plugin.Send("POST", "/v1/endpoints", new byte[Large]));
        Assert.Equal(503, status);
        Assert.NotNull(retryAfter);
    }

    [Fact]
    public async Task Exhausted_memory_budget_rejects_even_small_bodies_but_GET_status_still_succeeds()
    {
        await Fill(BodyBudget.MaxTotal, BodyBudget.SmallBody);

        using var rejected = await Create("small", 100, chunked: false);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, rejected.StatusCode);
        using var status = await _node.Http.GetAsync("v1/status");
        Assert.Equal(HttpStatusCode.OK, status.StatusCode);
    }

    [Fact]
    public async Task Header_larger_than_the_read_ahead_buffer_is_accepted()
    {
        _node.Http.DefaultRequestHeaders.Add("X-Padding", new string('x', 30_000));
        using var status = await _node.Http.GetAsync("v1/status");
        Assert.Equal(HttpStatusCode.OK, status.StatusCode);
    }

    /// <summary>Starts uploads that stop one byte short of their length.</summary>
    private async Task Fill(long total, long each)
    {
        var request = Encoding.ASCII.GetBytes(
            $"POST /v1/networks HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {each}\r\n\r\n"
                + "{".PadRight((int)each - 1)
        );
        while (_uploads.Count < total / each)
        {
            _uploads.Add(new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified));
            await _uploads[^1].ConnectAsync(new UnixDomainSocketEndPoint(_node.Socket));
            await _uploads[^1].SendAsync(request);
        }

        await Eventually.True(() => Budget.Used == total, "the uploads have reserved their lengths");
    }

    private async Task<HttpResponseMessage> Create(string name, int size, bool chunked)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "v1/networks")
        {
            Content = new StringContent($$"""{"name":"{{name}}"}""".PadRight(size), Encoding.UTF8, "application/json"),
            Headers = { TransferEncodingChunked = chunked },
        };
        return await _node.Http.SendAsync(request);
    }
}
