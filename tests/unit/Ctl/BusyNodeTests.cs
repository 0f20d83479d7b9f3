extern alias ctl;
using System.Net.Sockets;
using IpvlanActors.Api.Node;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Verifies that commands are retried when the node is overloaded.</summary>
public class BusyNodeTests
{
    [Fact]
    public async Task Client_retries_when_a_busy_node_sends_Retry_After()
    {
        await using var node = await FakeNode.Start();
        var attempts = 0;
        node.On("DELETE /v1/networks/web", context =>
        {
            context.Response.StatusCode = 204;
            if (++attempts < 3)
                (context.Response.StatusCode, context.Response.Headers.RetryAfter) = (503, "0");
            return Task.CompletedTask;
        });
        Assert.Equal((new CtlRunResult(0, "web\n", ""), 3), (await Tool.Run(node, "network rm web"), attempts));
    }

    [Fact]
    public async Task Client_retries_when_the_listen_backlog_is_full()
    {
        var path = Path.Combine(Path.GetTempPath(), $"full-{Guid.NewGuid():N}.sock");
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen(0);
        using var first = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await first.ConnectAsync(new UnixDomainSocketEndPoint(path));

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        // The first attempt runs synchronously, so it has hit the full backlog when the call returns.
        var connecting = NodeClient.Connect(path, timeout.Token);
        Assert.False(connecting.IsCompleted);

        using var accepted = await listener.AcceptAsync(timeout.Token);
        await using var stream = await connecting;
        using var next = await listener.AcceptAsync(timeout.Token);
        await next.SendAsync("x"u8.ToArray());
        Assert.Equal('x', stream.ReadByte());
        File.Delete(path);
    }
}
