using System.Collections.Immutable;
using System.Diagnostics;
using System.Security.Cryptography;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>
/// Probes a host link for addresses that are already in use. Only the setup uses the netlink connection, so no worker
/// is blocked while the probe waits for replies.
/// </summary>
internal sealed class OccupancyProbe(NetlinkConnection connection)
{
    private const int MaxFrameLength = 2048;

    /// <summary>Frames can be lost, so each probe is sent twice.</summary>
    private const int Rounds = 2;

    /// <summary>Limits bursts, which could overflow the socket's buffer or a switch's broadcast limit.</summary>
    private const int FramesPerPoll = 64;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="addresses">The addresses to probe, all of the same family.</param>
    /// <exception cref="IOException">The probe cannot be sent.</exception>
    public Task<ImmutableArray<ProbeReply>> Run(
        LinkName link,
        IpvlanMode mode,
        ImmutableArray<Ip> addresses,
        ProbeOptions options
    )
    {
        if (addresses.IsEmpty)
            return Task.FromResult(ImmutableArray<ProbeReply>.Empty);
        if (
            KernelTables.FindLink(connection.Host, link)?.Link
            is not { Up: true, Running: true, Mac.Length: > 0 } parent
        )
        {
            throw new IOException($"{link} is missing, down or has no carrier");
        }
        var family = addresses[0].Family;
        var mac = MacAddresses.ToBytes(parent.Mac);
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
            source = ProbeOptions.TemporarySources.First.Offset(
                (ulong)RandomNumberGenerator.GetInt32(1, byte.MaxValue)
            );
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
        var local = options.Scan is { } scan
            ? new LocalAddressScanner(connection).Run(parent, scan.Addresses.ToHashSet(), scan.GetSkippedNamespaces())
            : [];
        var socket = connection.RunInHost(() => PacketSocket.Open(parent.Index, protocol));
        return new Exchange(socket, frames, parent.Mac, local).Run(announcement, options.RoundTimeout);
    }

    /// <summary>Sends the frames of one probe, collects the replies and closes the socket.</summary>
    private sealed class Exchange(
        PacketSocket socket,
        Dictionary<Ip, byte[]> frames,
        string ownMac,
        List<ProbeReply> replies
    )
    {
        private readonly byte[] _buffer = new byte[MaxFrameLength];
        private readonly HashSet<Ip> _unsent = [.. frames.Keys];

        public async Task<ImmutableArray<ProbeReply>> Run(byte[]? announcement, TimeSpan roundTimeout)
        {
            try
            {
                for (var round = 0; round < (announcement is null ? Rounds : Rounds + 1); round++)
                {
                    if (announcement is not null)
                        socket.Send(announcement);
                    await RunRound(roundTimeout);
                }
            }
            finally
            {
                socket.CloseInBackground();
            }

            _unsent.ExceptWith(replies.Select(r => r.Address));
            return _unsent.Count == 0
                ? [.. replies.Distinct()]
                : throw new IOException($"the link dropped {_unsent.Count} of {frames.Count} probes");
        }

        /// <summary>Waits even if every address has a reply, because a device may reply later than a proxy.</summary>
        private async Task RunRound(TimeSpan timeout)
        {
            var sentAt = 0L;
            foreach (var chunk in frames.OrderByDescending(f => _unsent.Contains(f.Key)).Chunk(FramesPerPoll))
            {
                foreach (var (address, frame) in chunk)
                {
                    if (socket.Send(frame))
                        _unsent.Remove(address);
                }

                sentAt = Stopwatch.GetTimestamp();
                await Poll();
            }

            while (Stopwatch.GetElapsedTime(sentAt) < timeout)
                await Poll();
        }

        private async Task Poll()
        {
            const int MaxFrames = 4096; // A flood of frames must not keep the probe running.
            await Task.Delay(PollInterval);
            for (var n = 0; n < MaxFrames && socket.Receive(_buffer) is > 0 and var length; n++)
            {
                if (
                    ProbeFrames.ParseReply(_buffer.AsSpan(0, length)) is var (address, mac)
                    && mac != ownMac
                    && frames.ContainsKey(address)
                )
                {
                    replies.Add(new(address, mac));
                }
            }
        }
    }
}
