using System.Diagnostics;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Macvlan;

/// <summary>Tests which source MAC addresses a parent's switch lets through.</summary>
public static class MacFilterProbe
{
    private const int Rounds = 3;
    private const int MaxFrameLength = 128;

    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>Only a socket for all protocols sees a frame before macvlan passes it to a container.</summary>
    private static readonly sock_filter[] Filter =
    [
        Bpf.LoadHalfWord(12),
        Bpf.SkipUnless(Packets.ETH_P_ARP, 1),
        Bpf.Return(MaxFrameLength),
        Bpf.Return(0),
    ];

    /// <summary>Sends ARP probes, which change no neighbour's cache, from each of the MAC addresses.</summary>
    /// <returns>Those to which the IPv4 neighbour has replied.</returns>
    /// <exception cref="IOException">The probes cannot be sent.</exception>
    public static HashSet<string> Run(ObservedLink parent, Ip neighbour, IReadOnlyCollection<string> macs)
    {
        using var socket = PacketSocket.OpenFiltered(parent.Index, TrafficControl.ETH_P_ALL, Filter);
        foreach (var mac in macs.Where(m => m != parent.Mac))
            PacketSocket.Subscribe((int)socket.DangerousGetHandle(), parent.Index, MacAddresses.ToBytes(mac));
        var (answered, frame) = (new HashSet<string>(), new byte[MaxFrameLength]);
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var mac in macs.Except(answered))
                socket.Send(ProbeFrames.Arp(MacAddresses.ToBytes(mac), neighbour));
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < RoundTimeout && !answered.IsSupersetOf(macs); )
            {
                socket.Wait(RoundTimeout / 5);
                var length = socket.Receive(frame, out var isOutgoing);
                if (!isOutgoing && ProbeFrames.ParseReply(frame.AsSpan(0, length))?.Address == neighbour)
                    answered.Add(MacAddresses.Format(frame.Take(MacAddresses.Length)));
            }
        }

        return answered;
    }
}
