using System.Collections.Immutable;
using System.Threading.Channels;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>A channel to a <see cref="FakeDhcpServer"/>.</summary>
internal sealed class FakeDhcpChannel(ObservedLink link, FakeDhcpServer server) : IDhcpChannel
{
    private readonly Channel<byte[]> _replies = Channel.CreateUnbounded<byte[]>();

    public ObservedLink Link => link;

    public ImmutableArray<Ip> HostAddresses => [];

    public void Send(byte[] frame)
    {
        if (server.Respond(frame) is { } reply)
            _replies.Writer.TryWrite(reply);
    }

    public bool SendToLocalServers(byte[] message) => false;

    public async Task<byte[]?> Receive(CancellationToken timeout)
    {
        try
        {
            return await _replies.Reader.ReadAsync(timeout);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    public void Dispose() => _replies.Writer.TryComplete();
}
