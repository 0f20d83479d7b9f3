using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// An Akka.Remote transport on Socket and SslStream. It has the wire format of Akka's DotNetty transport and reads the
/// same configuration section, <c>akka.remote.dot-netty.tcp</c>.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and connections use its token after the shutdown.
internal sealed class SocketTransport : Transport
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TransportContext _context;
    private readonly bool _needsReplyChannels;
    private ConnectionDialer? _dialer;

    public SocketTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _context = new(system, config, _stop.Token);
        _context.Peers.Detours = _context.Detours;
        _needsReplyChannels =
            system.Name == ClientProtocol.System
            && !system.Settings.Config.GetBoolean("akka.remote.use-passive-connections");
    }

    public override string SchemeIdentifier => _context.Tls is null ? "tcp" : "ssl.tcp";

    /// <summary>DotNetty peers count the length prefix towards the frame limit.</summary>
    public override long MaximumPayloadBytes => _context.MaxFrameBytes - FrameReader.HeaderBytes;

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var host = Config.GetString("hostname") is { Length: > 0 } name ? name : IPAddress.Any.ToString();
        var socket = await Tcp.Listen(host, Config.GetInt("port")).ConfigureAwait(false);
        _stop.Token.Register(socket.Dispose);
        var local = new Address(
            SchemeIdentifier,
            System.Name,
            Tcp.FormatHost(Config.GetString("public-hostname") is { Length: > 0 } publicName ? publicName : host),
            Config.GetInt("public-port") is > 0 and var port ? port : ((IPEndPoint)socket.LocalEndPoint!).Port
        );
        _dialer = new(local, _context);
        var akka = new TaskCompletionSource<IAssociationEventListener>();
        if (!Config.GetBoolean("accept-connections", true))
        {
            socket.Dispose();
            return (local, akka);
        }

        _ = akka.Task.ContinueWith(
            listener => new ConnectionAcceptor(local, listener.Result, _context).Run(socket),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default
        );
        return (local, akka);
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress) =>
        _needsReplyChannels && remoteAddress.System != ClientProtocol.System
            ? _context.Peers.Find(remoteAddress)?.Inbound?.OpenReplyChannel(remoteAddress)
                ?? throw new InvalidAssociationException($"client {remoteAddress} is no longer connected")
            : await _dialer!.Dial(remoteAddress).ConfigureAwait(false);

    public override async Task<bool> Shutdown()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        return true;
    }
}
