using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Probe;

/// <summary>
/// A TCP echo server that lets peers test tunnels with full-size packets. It listens on this host's inner tunnel
/// address, which is reachable only through tunnels and exists only while they do.
/// </summary>
internal sealed class TunnelEchoActor(NodeContext node) : UntypedActor
{
    /// <summary>The maximum lifetime of a connection.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    private TcpListener? _listener;
    private Task _listening = Task.CompletedTask;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(KernelReport));
        Follow();
    }

    protected override void PostStop() => _listener?.Dispose();

    protected override void OnReceive(object message)
    {
        if (message is KernelReport)
            Follow();
        else
            Unhandled(message);
    }

    /// <summary>Queries the kernel directly, because a report shows the state before reconciling.</summary>
    private void Follow()
    {
        var inside = node.Fabric.End is { } self ? TunnelInside.Of(self) : null;
        if (!_listening.IsCompleted && Equals(inside, _listener?.LocalEndpoint))
            return;
        _listener?.Dispose();
        _listener = null;
        if (inside is null)
            return;
        var listener = new TcpListener(inside);
        try
        {
            listener.Start();
            _listener = listener;
            _listening = Listen(listener);
        }
        catch (SocketException e)
        {
            listener.Dispose(); // the next report tries again
            Context.GetLogger().Debug("failed to listen on {Address}: {Why}", inside, e.Message);
        }
    }

    private static async Task Listen(TcpListener listener)
    {
        try
        {
            while (true)
                _ = Answer(await listener.AcceptTcpClientAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The listener was closed or failed. The next report reopens it if needed.
        }
    }

    private static async Task Answer(TcpClient client)
    {
        using var late = new CancellationTokenSource(Longest);
        using (client)
        {
            try
            {
                var stream = client.GetStream();
                await stream.CopyToAsync(stream, late.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The client disconnected or timed out.
            }
        }
    }
}
