using System.Collections.Immutable;
using System.Diagnostics;
using System.Security.Cryptography;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Uapi;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Probes a host link for addresses that are already in use.</summary>
internal sealed class OccupancyProbe(KernelLane lane)
{
    private const int LongestFrame = 2048;

    /// <summary>Frames can be lost, so an unanswered probe is retried once.</summary>
    private const int Rounds = 2;
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(150);

    /// <summary>The last /24 of the link-local range, which RFC 3927 excludes from autoconfiguration.</summary>
    private static readonly Ip TemporarySources = Ip.Parse("169.254.255.0");

    /// <param name="addresses">The addresses to probe, all of the same family.</param>
    /// <returns>The addresses that are in use, and the MAC address that responded for each.</returns>
    /// <exception cref="IOException">The probe cannot be sent.</exception>
    public ImmutableDictionary<Ip, string> Ask(LinkName link, IpvlanMode mode, ImmutableArray<Ip> addresses)
    {
        if (addresses.IsEmpty)
            return [];
        if (Tables.Find(lane.Host, link)?.Link is not { Up: true, Running: true, Mac.Length: > 0 } parent)
            throw new IOException($"{link} is missing, down or has no carrier");
        var family = addresses[0].Family;
        var mac = ProbeFrames.MacOf(parent.Mac);
        var source = Tables
            .Addresses(lane.Host, parent.Index)
            .Where(a => !a.Tentative)
            .Select(a => a.Address.Address)
            .Where(a => a.Family == family)
            .OrderBy(a => a.IsLinkLocal)
            .Cast<Ip?>()
            .FirstOrDefault();
        byte[]? announcement = null;
        if (mode != IpvlanMode.L2 && source is null)
        {
            if (family == IpFamily.V6)
                throw new IOException($"{link} has no usable global or link-local IPv6 address");

            // An unnumbered parent, such as a VLAN created for the network. The peer has no route to the source through
            // its own parent, so it assumes that the source is on-link and queues its replies until ARP resolves it.
            source = TemporarySources.Offset((ulong)RandomNumberGenerator.GetInt32(1, byte.MaxValue));
            announcement = ProbeFrames.Announce(mac, source.Value);
        }

        var frames = addresses.ToDictionary(
            a => a,
            a =>
                (mode, a.Family) switch
                {
                    (not IpvlanMode.L2, _) => ProbeFrames.Echo(mac, source!.Value, a, (ushort)Environment.ProcessId),
                    (_, IpFamily.V4) => ProbeFrames.Arp(mac, a),
                    _ => ProbeFrames.Solicit(mac, a),
                }
        );
        var protocol = (family, mode) switch
        {
            (IpFamily.V6, _) => Packets.ETH_P_IPV6,
            (_, IpvlanMode.L2) => Packets.ETH_P_ARP,
            _ => Packets.ETH_P_IP,
        };
        using var socket = lane.InHost(() => PacketSocket.Open(parent.Index, protocol));
        return Ask(socket, frames, announcement, parent.Mac);
    }

    private static ImmutableDictionary<Ip, string> Ask(
        PacketSocket socket,
        Dictionary<Ip, byte[]> frames,
        byte[]? announcement,
        string self
    )
    {
        var found = ImmutableDictionary.CreateBuilder<Ip, string>();
        var buffer = new byte[LongestFrame];
        var unsent = frames.Keys.ToHashSet();
        for (var round = 0; round < (announcement is null ? Rounds : Rounds + 1); round++)
        {
            if (announcement is not null)
                socket.Send(announcement);
            foreach (var address in frames.Keys.Except(found.Keys).OrderByDescending(unsent.Contains).ToList())
            {
                if (socket.Send(frames[address]))
                    unsent.Remove(address);
            }

            var since = Stopwatch.GetTimestamp();
            while (
                Round - Stopwatch.GetElapsedTime(since) is var left
                && left > TimeSpan.Zero
                && found.Count < frames.Count
            )
            {
                var length = socket.Receive(buffer, left);
                if (
                    length > 0
                    && ProbeFrames.Answer(buffer.AsSpan(0, length)) is var (address, by)
                    && by != self
                    && frames.ContainsKey(address)
                )
                {
                    found[address] = by;
                }
            }
        }

        return unsent.All(found.ContainsKey)
            ? found.ToImmutable()
            : throw new IOException($"the link dropped {unsent.Count} of {frames.Count} probes");
    }
}
