using System.Collections.Immutable;
using System.Diagnostics;
using System.Security.Cryptography;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Uapi;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Probes a host link for addresses that are already in use.</summary>
internal sealed class OccupancyProbe(NetlinkConnection connection)
{
    private const int MaxFrameLength = 2048;

    /// <summary>Frames can be lost, so an unanswered probe is retried once.</summary>
    private const int Rounds = 2;
    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMilliseconds(150);

    /// <summary>The last /24 of the link-local range, which RFC 3927 excludes from autoconfiguration.</summary>
    private static readonly Ip TemporarySources = Ip.Parse("169.254.255.0");

    /// <param name="addresses">The addresses to probe, all of the same family.</param>
    /// <returns>The addresses that are in use, and the MAC address that responded for each.</returns>
    /// <exception cref="IOException">The probe cannot be sent.</exception>
    public ImmutableDictionary<Ip, string> Run(LinkName link, IpvlanMode mode, ImmutableArray<Ip> addresses)
    {
        if (addresses.IsEmpty)
            return [];
        if (
            KernelTables.FindLink(connection.Host, link)?.Link
            is not { Up: true, Running: true, Mac.Length: > 0 } parent
        )
        {
            throw new IOException($"{link} is missing, down or has no carrier");
        }
        var family = addresses[0].Family;
        var mac = ProbeFrames.MacOf(parent.Mac);
        var source = KernelTables
            .Addresses(connection.Host, parent.Index)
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

            // The parent has no IP address (e.g. a new VLAN), so use a temporary source address. The probed host treats
            // that address as on-link and cannot reply until it knows our MAC address, so announce it by ARP.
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
        using var socket = connection.RunInHost(() => PacketSocket.Open(parent.Index, protocol));
        return Run(socket, frames, announcement, parent.Mac);
    }

    private static ImmutableDictionary<Ip, string> Run(
        PacketSocket socket,
        Dictionary<Ip, byte[]> frames,
        byte[]? announcement,
        string ownMac
    )
    {
        var found = ImmutableDictionary.CreateBuilder<Ip, string>();
        var buffer = new byte[MaxFrameLength];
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

            var startedAt = Stopwatch.GetTimestamp();
            while (
                RoundTimeout - Stopwatch.GetElapsedTime(startedAt) is var remaining
                && remaining > TimeSpan.Zero
                && found.Count < frames.Count
            )
            {
                var length = socket.Receive(buffer, remaining);
                if (
                    length > 0
                    && ProbeFrames.ParseReply(buffer.AsSpan(0, length)) is var (address, responderMac)
                    && responderMac != ownMac
                    && frames.ContainsKey(address)
                )
                {
                    found[address] = responderMac;
                }
            }
        }

        return unsent.All(found.ContainsKey)
            ? found.ToImmutable()
            : throw new IOException($"the link dropped {unsent.Count} of {frames.Count} probes");
    }
}
