using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// The probes of a trace. Pinging takes at most 1.5 s, connecting 1.5 s, and measuring the MTU 4 s.
/// </summary>
internal static class ReachabilityProbe
{
    private const int SmallPacket = 84;

    /// <summary>The rounds span more than one second, so that a lost ARP request is repeated in time.</summary>
    public const int Rounds = 6;

    /// <summary>Several requests per round make the probe stand out in the target's counters.</summary>
    private const int RequestsPerRound = 3;
    private const int MtuAttempts = 3;
    private const int SizesPerRound = 8;

    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>Long enough for one retransmitted SYN.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan MtuTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Sends small requests until one is answered.</summary>
    public static ProbeFacts Ping(EchoSocket socket, ushort id, int rounds)
    {
        var (facts, sentAt) = (new ProbeFacts(0, null), new List<long>());
        for (var round = 0; round < rounds; round++)
        {
            for (var n = 0; n < RequestsPerRound; n++)
            {
                sentAt.Add(Stopwatch.GetTimestamp());
                facts = socket.Send(id, (ushort)(sentAt.Count - 1), SmallPacket) is { } error
                    ? facts with
                    {
                        SendError = error,
                    }
                    : facts with
                    {
                        Sent = facts.Sent + 1,
                    };
            }

            if (facts.Sent == 0)
                break;
            foreach (var (response, sender) in socket.Receive(id, RoundTimeout))
            {
                if (response.Error is { } error)
                    facts = facts with { IcmpError = $"{sender} reports {error}" };
                else if (response.Sequence < sentAt.Count)
                    return facts with { RoundTrip = Stopwatch.GetElapsedTime(sentAt[response.Sequence]) };
            }
        }

        return facts;
    }

    /// <summary>
    /// Performs path MTU discovery as a sender would. If the resulting size gets no reply, searches for the largest
    /// size that does. The sequence number of each request is its size.
    /// </summary>
    public static (int Expected, int Largest) MeasureMtu(EchoSocket socket, ushort id, int mtu, TimeSpan roundTrip)
    {
        var wait = TimeSpan.FromTicks(Math.Min(RoundTimeout.Ticks + roundTrip.Ticks, 2 * RoundTimeout.Ticks));
        var started = Stopwatch.GetTimestamp();
        var (expected, largest) = (mtu, Math.Min(SmallPacket, mtu));

        // The first reply can be lost while the target learns the MTU of the return path.
        for (var attempt = 0; attempt < MtuAttempts && largest < expected && HasTime(); attempt++)
        {
            var size = expected;
            Exchange([size, size]);
            if (expected < size)
                attempt = -1;
        }

        for (var lost = expected; lost - largest > 1 && HasTime(); )
        {
            var (low, range) = (largest, lost - largest - 1);
            int[] sizes =
            [
                .. Enumerable.Range(1, SizesPerRound).Select(n => low + 1 + (range - 1) * n / SizesPerRound),
            ];
            Exchange(sizes);
            lost = Math.Min(expected, sizes.FirstOrDefault(s => s > largest, lost));
        }

        return (expected, largest);

        bool HasTime() => Stopwatch.GetElapsedTime(started) < MtuTimeout;

        void Exchange(int[] sizes)
        {
            foreach (var size in sizes)
                socket.Send(id, (ushort)size, size);
            foreach (var (response, _) in socket.Receive(id, wait))
            {
                if (response.Error is null && response.Sequence <= expected)
                    largest = Math.Max(largest, response.Sequence);
                else if (response.Mtu >= largest && response.Mtu < expected)
                    expected = response.Mtu;
                if (largest >= sizes[^1] || expected < sizes[^1])
                    return;
            }
        }
    }

    /// <summary>Opens a TCP socket in the calling thread's namespace.</summary>
    public static Socket OpenTcp(Ip source) =>
        new(
            source.IsV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork,
            SocketType.Stream,
            ProtocolType.Tcp
        )
        {
            Blocking = false,
        };

    /// <summary>Attempts a TCP connection, and sends no data.</summary>
    public static PortState Connect(Socket socket, Ip source, IPEndPoint peer)
    {
        SocketError result;
        try
        {
            socket.Bind(EchoSocket.ToEndPoint(source, 0));
            socket.Connect(peer);
            result = SocketError.Success;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            List<Socket> writable = [socket];
            List<Socket> failed = [socket];
            Socket.Select(null, writable, failed, ConnectTimeout);
            result =
                writable.Count + failed.Count == 0
                    ? SocketError.TimedOut
                    : (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }
        catch (SocketException e)
        {
            result = e.SocketErrorCode;
        }

        return result switch
        {
            SocketError.Success or SocketError.ConnectionReset or SocketError.Shutdown => PortState.Open,
            SocketError.ConnectionRefused => PortState.Refused,
            _ => PortState.NoResponse,
        };
    }
}
