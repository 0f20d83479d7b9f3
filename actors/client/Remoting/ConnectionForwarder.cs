using System.Net.Security;
using Akka.Actor;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Carries a connection between two hosts that cannot reach each other. They run their own TLS handshake inside it, so
/// the forwarding host can neither read their messages nor act as one of them.
/// </summary>
internal sealed class ConnectionForwarder(TransportContext context)
{
    private const int BufferBytes = 8192;
    private const byte Connected = 1;

    /// <summary>Asks the host at the other end of a new connection to extend it to the target.</summary>
    /// <returns>A stream to the target, which owns <paramref name="stream"/>.</returns>
    /// <exception cref="IOException">The host refused, or failed to reach the target.</exception>
    public async Task<Stream> Extend(Stream stream, Address via, Address target, CancellationToken cancel)
    {
        try
        {
            if (context.Tls is { } tls)
            {
                stream = new SslStream(stream);
                await tls.Connect((SslStream)stream, via.Host!, cancel).ConfigureAwait(false);
            }

            var origin = new Origin
            {
                System = target.System,
                Host = target.Host,
                Port = (uint)target.Port!,
            };
            var request = new Instruction
            {
                Command = Command.Forward,
                Handshake = new() { Origin = origin },
            };
            new FrameWriter(stream, BufferBytes).TryWrite(new Frame { Instruction = request }.ToByteString());
            await stream.ReadExactlyAsync(new byte[1], cancel).ConfigureAwait(false);
            return stream;
        }
        catch (Exception e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new IOException($"{via.Host}:{via.Port} did not forward the connection ({e.Message})", e);
        }
    }

    /// <summary>
    /// Copies data in both directions until one side closes. The target must be a host that this one is connected to.
    /// </summary>
    public async Task Serve(Stream caller, Address target)
    {
        if (target.System != ClientProtocol.System || context.Peers.Find(target) is not { IsDirect: true })
            return;
        using var callee = await Tcp.Connect(target, context.Stopping).ConfigureAwait(false);
        await caller.WriteAsync(new[] { Connected }, context.Stopping).ConfigureAwait(false);
        await Task.WhenAny(Copy(caller, callee), Copy(callee, caller)).ConfigureAwait(false);
    }

    private async Task Copy(Stream from, Stream to) =>
        await from.CopyToAsync(to, BufferBytes, context.Stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
