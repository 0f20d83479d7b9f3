using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Netlink.Icmp;

/// <summary>
/// Pings a peer and measures the path MTU, for <c>trace</c> and <c>doctor</c>. The peer's kernel replies, so the result
/// does not depend on its daemon. Pinging takes at most 1.5 s, measuring the MTU 4 s, and measuring loss 2.1 s.
/// </summary>
public static class Pinger
{
    private const int SmallPacket = 84;

    /// <summary>The rounds span more than one second, so that a lost ARP request is repeated in time.</summary>
    internal const int Rounds = 6;

    /// <summary>A series of this length shows a loss of 10 % in 19 of 20 traces.</summary>
    internal const int SeriesLength = 30;

    /// <summary>The rounds of a ping from the host, which usually knows its neighbours already.</summary>
    private const int HostRounds = 4;

    /// <summary>Several requests per round make the probe stand out in the target's counters.</summary>
    private const int RequestsPerRound = 3;
    private const int MtuAttempts = 3;
    private const int SizesPerRound = 8;

    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SeriesInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MtuTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Returns whether a peer replies to requests that are sent through a link.</summary>
    /// <exception cref="SocketException">A raw socket is not permitted, or the link is gone.</exception>
    public static async Task<bool> IsReachable(Ip peer, LinkName link)
    {
        using var socket = new EchoSocket(peer.Family);
        socket.Bind(link);
        return (await Ping(socket, peer, CreateId(), HostRounds)).RoundTrip is not null;
    }

    /// <summary>
    /// Returns the size of the largest packet that an on-link peer echoes, including the IP header, or 0 if it does not
    /// reply or cannot be pinged.
    /// </summary>
    /// <param name="mtu">The link's MTU, which is the largest size tried.</param>
    public static async Task<int> MeasureMtu(Ip peer, LinkName link, int mtu)
    {
        try
        {
            using var socket = new EchoSocket(peer.Family);
            socket.Bind(link);
            socket.Connect(peer);
            return (await Ping(socket, peer, CreateId(), HostRounds)).RoundTrip is { } roundTrip
                ? (await MeasureMtu(socket, peer, CreateId(), mtu, roundTrip)).Largest
                : 0;
        }
        catch (SocketException)
        {
            return 0; // not permitted, no route, link gone
        }
    }

    internal static ushort CreateId() => (ushort)Random.Shared.Next();

    /// <summary>Sends small requests until one is answered.</summary>
    internal static async Task<ProbeResult> Ping(EchoSocket socket, Ip peer, ushort id, int rounds)
    {
        var (result, sentAt) = (new ProbeResult(0, null), new List<long>());
        for (var round = 0; round < rounds; round++)
        {
            for (var n = 0; n < RequestsPerRound; n++)
            {
                sentAt.Add(Stopwatch.GetTimestamp());
                result = socket.Send(peer, id, (ushort)(sentAt.Count - 1), SmallPacket) is { } error
                    ? result with
                    {
                        SendError = error,
                    }
                    : result with
                    {
                        Sent = result.Sent + 1,
                    };
            }

            if (result.Sent == 0)
                break;
            await foreach (var (response, sender) in socket.Receive(id, RoundTimeout))
            {
                if (response.Error is { } error)
                    result = result with { IcmpError = $"{sender} reports {error}" };
                else if (response.Sequence < sentAt.Count)
                    return result with { RoundTrip = Stopwatch.GetElapsedTime(sentAt[response.Sequence]) };
            }
        }

        return result;
    }

    /// <summary>Sends a series of small requests, and returns how many got no reply.</summary>
    internal static async Task<int> CountLost(EchoSocket socket, Ip peer, ushort id, TimeSpan roundTrip)
    {
        var unanswered = new HashSet<int>();
        for (ushort sequence = 0; sequence < SeriesLength; sequence++)
        {
            unanswered.Add(sequence);
            socket.Send(peer, id, sequence, SmallPacket);
            await Collect();
        }

        var sentAt = Stopwatch.GetTimestamp();
        while (unanswered.Count > 0 && Stopwatch.GetElapsedTime(sentAt) < RoundTimeout + roundTrip)
            await Collect();
        return unanswered.Count;

        // Reading after the delay counts every reply that has arrived, even if this thread runs late.
        async Task Collect()
        {
            await Task.Delay(SeriesInterval);
            unanswered.ExceptWith(socket.Drain(id).Where(r => r.Error is null).Select(r => (int)r.Sequence));
        }
    }

    /// <summary>
    /// Performs path MTU discovery as a sender would. If the resulting size gets no reply, searches for the largest
    /// size that does. The sequence number of each request is its size.
    /// </summary>
    internal static async Task<(int Expected, int Largest)> MeasureMtu(
        EchoSocket socket,
        Ip peer,
        ushort id,
        int mtu,
        TimeSpan roundTrip
    )
    {
        var wait = TimeSpan.FromTicks(Math.Min(RoundTimeout.Ticks + roundTrip.Ticks, 2 * RoundTimeout.Ticks));
        var started = Stopwatch.GetTimestamp();
        var (expected, largest) = (Math.Min(mtu, EchoSocket.MaxPacket), Math.Min(SmallPacket, mtu));

        // The first reply can be lost while the target learns the MTU of the return path.
        for (var attempt = 0; attempt < MtuAttempts && largest < expected && HasTime(); attempt++)
        {
            var size = expected;
            await Exchange([size, size]);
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
            await Exchange(sizes);
            lost = Math.Min(expected, sizes.FirstOrDefault(s => s > largest, lost));
        }

        return (expected, largest);

        bool HasTime() => Stopwatch.GetElapsedTime(started) < MtuTimeout;

        async Task Exchange(int[] sizes)
        {
            foreach (var size in sizes)
                socket.Send(peer, id, (ushort)size, size);
            await foreach (var (response, _) in socket.Receive(id, wait))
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
}
