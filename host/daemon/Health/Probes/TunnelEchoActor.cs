using System.Net.Sockets;
using Akka.Actor;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>
/// A TCP echo server that lets peers test tunnels with full-size packets. It listens on this host's inner tunnel
/// address, which is reachable only through tunnels and exists only while they do.
/// </summary>
internal sealed class TunnelEchoActor(NodeContext node) : UntypedActor
{
    /// <summary>The maximum lifetime of a connection.</summary>
    private static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(10);

    private TcpListener? _listener;
    private Task _listening = Task.CompletedTask;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(KernelReport));
        UpdateListener();
    }

    protected override void PostStop() => _listener?.Dispose();

    protected override void OnReceive(object message)
    {
        if (message is KernelReport)
            UpdateListener();
        else
            Unhandled(message);
    }

    /// <summary>
    /// Opens or closes the listener as the tunnel bridge appears or disappears. Queries the kernel directly, because a
    /// KernelReport shows the state before the reconciler's changes.
    /// </summary>
    private void UpdateListener()
    {
        var innerEndpoint = node.Fabric.LocalVtep is { } self ? TunnelInnerAddress.GetEndpoint(self) : null;
        if (!_listening.IsCompleted && Equals(innerEndpoint, _listener?.LocalEndpoint))
            return;
        _listener?.Dispose();
        _listener = null;
        if (innerEndpoint is null)
            return;
        var listener = new TcpListener(innerEndpoint);
        try
        {
            listener.Start();
            _listener = listener;
            _listening = Listen(listener);
        }
        catch (SocketException e)
        {
            listener.Dispose(); // Retried after the next kernel reconciliation.
            Context.GetLogger().Debug("failed to listen on {Address}: {Why}", innerEndpoint, e.Message);
        }
    }

    private static async Task Listen(TcpListener listener)
    {
        try
        {
            while (true)
                _ = Echo(await listener.AcceptTcpClientAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The listener was closed or failed. It is reopened if needed after the next kernel reconciliation.
        }
    }

    private static async Task Echo(TcpClient client)
    {
        using var timeout = new CancellationTokenSource(ConnectionTimeout);
        using (client)
        {
            try
            {
                var stream = client.GetStream();
                await stream.CopyToAsync(stream, timeout.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The client disconnected or timed out.
            }
        }
    }
}
