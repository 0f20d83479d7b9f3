using System.Net.Security;
using Akka.Actor;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Tests the path between two hosts, and carries their connection through a third host while it is broken. They run
/// their own TLS handshake inside that connection, so the third host can neither read nor forge their messages.
/// </summary>
internal sealed class DetourProtocol(TransportContext context)
{
    /// <summary>More than a jumbo frame.</summary>
    private const int BufferBytes = 16 * 1024;

    /// <summary>Ends before the first retransmission of the TCP handshake.</summary>
    private static readonly TimeSpan ProbeConnectTimeout = TimeSpan.FromMilliseconds(800);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Completes if a new direct connection works, and fails otherwise.</summary>
    public async Task Probe(Address peer)
    {
        using var stream = await Tcp.Connect(peer, ProbeConnectTimeout, context.Stopping).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(ProbeTimeout);
        await Exchange(stream, peer, timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Has the peer at the other end of a new connection return a block of data.</summary>
    public async Task Exchange(Stream connection, Address peer, CancellationToken cancel)
    {
        using var stream = await Request(connection, peer, Command.Echo, peer, cancel).ConfigureAwait(false);
        var data = new byte[BufferBytes];
        await stream.WriteAsync(data, cancel).ConfigureAwait(false);
        await stream.ReadExactlyAsync(data, cancel).ConfigureAwait(false);
    }

    /// <summary>Serves <see cref="Exchange"/>.</summary>
    public async Task Echo(Stream caller)
    {
        using var timeout = context.StartHandshakeTimeout();
        var data = new byte[BufferBytes];
        await caller.WriteAsync(new byte[1], timeout.Token).ConfigureAwait(false);
        await caller.ReadExactlyAsync(data, timeout.Token).ConfigureAwait(false);
        await caller.WriteAsync(data, timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Asks the host at the other end of a new connection to extend it to the target.</summary>
    /// <returns>A stream to the target, which owns <paramref name="connection"/>.</returns>
    /// <exception cref="IOException">The host refused, or failed to reach the target.</exception>
    public Task<Stream> Extend(Stream connection, Address via, Address target, CancellationToken cancel) =>
        Request(connection, via, Command.Forward, target, cancel);

    /// <summary>Serves <see cref="Extend"/>, if the target is a host that this one is connected to.</summary>
    public async Task Forward(Stream caller, Address target)
    {
        if (target.System != ClientProtocol.System || context.Peers.Find(target) is not { IsDirect: true })
            return;
        using var callee = await Tcp.Connect(target, context.Stopping).ConfigureAwait(false);
        await caller.WriteAsync(new byte[1], context.Stopping).ConfigureAwait(false);
        await Task.WhenAny(Copy(caller, callee), Copy(callee, caller)).ConfigureAwait(false);
    }

    /// <summary>Authenticates, sends the first frame, and waits for the byte with which the host accepts it.</summary>
    private async Task<Stream> Request(
        Stream stream,
        Address host,
        Command command,
        Address subject,
        CancellationToken cancel
    )
    {
        try
        {
            if (context.Tls is { } tls)
            {
                stream = new SslStream(stream);
                await tls.Connect((SslStream)stream, host.Host!, cancel).ConfigureAwait(false);
            }

            var origin = new Origin
            {
                System = subject.System,
                Host = subject.Host,
                Port = (uint)subject.Port!,
            };
            var request = new Instruction
            {
                Command = command,
                Handshake = new() { Origin = origin },
            };
            new FrameWriter(stream, BufferBytes).TryWrite(new Frame { Instruction = request }.ToByteString());
            await stream.ReadExactlyAsync(new byte[1], cancel).ConfigureAwait(false);
            return stream;
        }
        catch (Exception e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new IOException($"{host.Host}:{host.Port} did not accept the request ({e.Message})", e);
        }
    }

    private async Task Copy(Stream from, Stream to) =>
        await from.CopyToAsync(to, BufferBytes, context.Stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
