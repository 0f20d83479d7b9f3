using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Answers local containers' neighbour solicitations for the host's own IPv6 addresses. It has a socket only while
/// there is a <see cref="HostNeighbour"/>.
/// </summary>
internal sealed class HostNeighbourResponder(IRouteModels models, ILoggingAdapter log)
{
    private const int Icmp6Filter = 1;
    private const int MaxMessageBytes = 1280;

    /// <summary>Receivers discard neighbour discovery messages with any other hop limit (RFC 4861).</summary>
    private const short HopLimit = 255;

    private string _lastError = "";

    /// <summary>Reopens the socket when the addresses change, or at the next kernel report after a failure.</summary>
    public async Task Run(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var session = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var change = models.Kernel.NextChange;
            var neighbours = FindNeighbours();
            var serving = neighbours.Count > 0 ? Serve(neighbours, session.Token) : Task.CompletedTask;
            do
            {
                await change.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                change = models.Kernel.NextChange;
            } while (!stop.IsCancellationRequested && !serving.IsCompleted && neighbours.SetEquals(FindNeighbours()));

            await session.CancelAsync();
            await serving;
        }
    }

    private HashSet<HostNeighbour> FindNeighbours() => [.. HostNeighbour.FindAll(models.Kernel.Current.Observed)];

    private async Task Serve(HashSet<HostNeighbour> neighbours, CancellationToken stop)
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6);
            Subscribe(socket, neighbours);
            var (buffer, any) = (new byte[MaxMessageBytes], new IPEndPoint(IPAddress.IPv6Any, 0));
            while (!stop.IsCancellationRequested)
            {
                var received = await socket.ReceiveFromAsync(buffer, any, stop);
                Reply(
                    socket,
                    neighbours,
                    buffer.AsSpan(0, received.ReceivedBytes),
                    (IPEndPoint)received.RemoteEndPoint
                );
            }
        }
        catch (OperationCanceledException)
        {
            // The addresses changed, or the daemon is stopping.
        }
        catch (SocketException e)
        {
            if (Interlocked.Exchange(ref _lastError, e.Message) != e.Message)
                log.Warning("host_access: containers cannot resolve this host's IPv6 addresses: {Cause}", e.Message);
        }
    }

    private static void Subscribe(Socket socket, HashSet<HostNeighbour> neighbours)
    {
        Span<byte> blockedTypes = stackalloc byte[32];
        blockedTypes.Fill(0xFF);
        blockedTypes[HostNeighbour.SolicitationType / 8] ^= 1 << (HostNeighbour.SolicitationType % 8);
        socket.SetRawSocketOption((int)ProtocolType.IcmpV6, Icmp6Filter, blockedTypes);
        socket.Ttl = HopLimit;
        socket.Bind(new IPEndPoint(IPAddress.IPv6Any, 0));
        foreach (var (group, link) in neighbours.Select(n => (n.Group, n.LinkIndex)).Distinct())
        {
            var membership = new IPv6MulticastOption(group.ToIPAddress(), link);
            socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.AddMembership, membership);
        }
    }

    /// <summary>Replies only to local containers. The kernel answers other machines on the parent link.</summary>
    private void Reply(Socket socket, HashSet<HostNeighbour> neighbours, ReadOnlySpan<byte> message, IPEndPoint sender)
    {
        var source = Ip.FromNetworkBytes(sender.Address.GetAddressBytes());
        foreach (var neighbour in neighbours)
        {
            if (
                models.View.Current.Networks.GetValueOrDefault(neighbour.Network)?.FindHolder(source) is null
                || neighbour.CreateAdvertisement(message) is not { } advertisement
            )
            {
                continue;
            }

            try
            {
                socket.SendTo(advertisement, sender);
            }
            catch (SocketException e)
            {
                // The route to a new container may not exist yet. The container repeats its solicitation.
                log.Debug("failed to send a neighbour advertisement to {Address}: {Cause}", source, e.Message);
            }
        }
    }
}
