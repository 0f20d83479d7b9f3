using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Accepts connections, and passes them to Akka once the peer has authenticated.</summary>
internal sealed class ConnectionAcceptor(Address local, IAssociationEventListener akka, TransportContext context)
{
    private static readonly TimeSpan HandshakeGracePeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly HandshakeLimiter _limiter = new(context.MaxHandshakes, HandshakeGracePeriod);

    public async Task Run(Socket listener)
    {
        while (!context.Stopping.IsCancellationRequested)
        {
            Socket? socket = null;
            try
            {
                socket = await listener.AcceptAsync(context.Stopping).ConfigureAwait(false);
                var remote = (IPEndPoint)socket.RemoteEndPoint!;
                if (remote.Address.IsIPv4MappedToIPv6)
                    remote = new(remote.Address.MapToIPv4(), remote.Port);
                var slot = await _limiter.Enter(remote.Address, socket, context.Stopping).ConfigureAwait(false);
                _ = Task.Run(() => Serve(socket, remote, slot));
            }
            catch (Exception e)
            {
                socket?.Dispose();
                if (socket is not null || context.Stopping.IsCancellationRequested)
                    continue;

                // An error such as EMFILE persists until other connections close.
                context.Log.Warning("failed to accept a connection: {Reason}", e.Message);
                await Task.Delay(AcceptRetryDelay).ConfigureAwait(false);
            }
        }
    }

    private async Task Serve(Socket socket, IPEndPoint remote, IDisposable slot)
    {
        var source = Tcp.FormatHost(remote.Address.ToString());
        try
        {
            using var timeout = context.StartHandshakeTimeout();

            // TCP probes and silent connections cost no TLS state and are not logged.
            if (await socket.ReceiveAsync(new byte[1], SocketFlags.Peek, timeout.Token).ConfigureAwait(false) == 0)
                return;
            using Stream stream = context.Tls is null ? Tcp.OpenStream(socket) : new SslStream(Tcp.OpenStream(socket));
            PeerCertificate? certificate = null;
            if (stream is SslStream tls)
            {
                var caller = await context.Tls!.Accept(tls, timeout.Token).ConfigureAwait(false);
                if (tls.NegotiatedApplicationProtocol == ContactDialer.Api)
                {
                    slot.Dispose();
                    await ServeApi(tls, remote, caller, timeout.Token).ConfigureAwait(false);
                    return;
                }

                certificate = caller.Peer;
                if (context.Tls.FindHandler(tls) is { } enrol)
                {
                    timeout.CancelAfter(context.HandshakeTimeout);
                    await enrol(tls, remote, certificate, timeout.Token).ConfigureAwait(false);
                    return;
                }
            }

            var connection = new Connection(
                local,
                local.WithHost(source).WithPort(remote.Port),
                stream,
                certificate,
                context
            );
            if (await connection.ReadHandshake(isInbound: true, timeout.Token).ConfigureAwait(false) is not { } origin)
                return;
            timeout.CancelAfter(Timeout.InfiniteTimeSpan);
            slot.Dispose();
            context.ReportSuccess(source);
            await (
                connection.Purpose switch
                {
                    Frames.Command.Forward => context.Detours.Forward(stream, origin),
                    Frames.Command.Echo => context.Detours.Echo(stream),
                    _ => Receive(connection, origin),
                }
            ).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Report(source, e);
        }
        finally
        {
            slot.Dispose();
            socket.Dispose();
        }
    }

    /// <summary>Tells an API caller whether it is admitted and why not, then hands it to the HTTP server.</summary>
    private async Task ServeApi(
        SslStream stream,
        IPEndPoint remote,
        TlsHandshaker.Validation caller,
        CancellationToken handshake
    )
    {
        if (caller.Rejection is { } reason)
            context.ReportRejection(Tcp.FormatHost(remote.Address.ToString()), reason);
        var admission = context.Tls!.Admit(caller);
        await stream.WriteAsync(new[] { (byte)admission }, handshake).ConfigureAwait(false);
        if (admission == Admission.ServesHttp)
            await context.Tls.Http!(stream, remote, context.Stopping).ConfigureAwait(false);
    }

    private async Task Receive(Connection connection, Address origin)
    {
        var client = origin.System == ClientProtocol.System ? null : context.Peers.AddClient(origin, connection);
        if (client is null)
            context.Peers.GetOrAdd(origin).Attach(connection, isInbound: true);
        akka.Notify(new InboundAssociation(connection));
        await connection.Receive().ConfigureAwait(false);
        if (client is not null)
            context.Peers.Remove(origin, client);
    }

    private void Report(string source, Exception error)
    {
        if (error is CredentialsException)
            context.ReportRejection(source, error.Message);
        else if (error is AuthenticationException)
            context.ReportTlsFailure(source, error);
        else if (!Tcp.IsDisconnect(error))
            context.Log.Warning(error, "failed to serve a connection from {Peer}", source);
    }
}
