using System.Buffers.Binary;
using System.Security.Cryptography;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>
/// Carries the messages of DHCP exchanges over a parent link. It runs outside actors, and its methods throw
/// <see cref="IOException"/> if the link is unusable.
/// </summary>
/// <param name="getLocalMacs">Returns the MAC addresses of this host's macvlan containers.</param>
internal sealed class DhcpClient(NetlinkWorkerPool kernel, TimeProvider clock, Func<IEnumerable<string>> getLocalMacs)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Shorter than any retry interval, so that every retry also goes to servers on this host.</summary>
    private static readonly TimeSpan LocalSearchDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether a server on this host has responded and was still there for the last message.</summary>
    private volatile bool _hasLocalServer;

    public static uint NewTransaction() => BinaryPrimitives.ReadUInt32BigEndian(RandomNumberGenerator.GetBytes(4));

    /// <summary>Runs an acquisition until it has a lease or has failed.</summary>
    /// <param name="create">Creates the acquisition for the opened channel and the current time.</param>
    /// <param name="probes">Whether to decline an address that another device responds for.</param>
    /// <returns>The finished acquisition and the parent link.</returns>
    public async Task<(LeaseAcquisition Acquisition, ObservedLink Link)> Acquire(
        LinkName parent,
        Func<IDhcpChannel, DateTimeOffset, LeaseAcquisition> create,
        bool probes
    )
    {
        using var channel = await Open(parent);
        var now = StartClock();
        var acquisition = create(channel, now());
        while (true)
        {
            IDhcpExchange exchange = acquisition.Client.Mac is null
                ? new HostLeaseGuard(acquisition, channel.Link.Mac, channel.HostAddresses)
                : acquisition;
            await Run(channel, [exchange], now);
            if (acquisition.Unconfirmed is { } abandoned)
                Send(channel, DhcpRequest.CreateRelease(abandoned, NewTransaction()));
            if (acquisition.Lease is not { } lease)
                return (acquisition, channel.Link);
            var device = acquisition.FindStaticUser(lease.Address.Address)
                ?? (probes ? await FindUser(parent, lease) : null);
            if (device is null)
                return (acquisition, channel.Link);
            Send(channel, acquisition.Decline(device, now()));
        }
    }

    public async Task<ImmutableArray<LeaseRenewal>> Renew(LinkName parent, ImmutableArray<LeaseRenewal> renewals)
    {
        using var channel = await Open(parent);
        await Run(channel, renewals, StartClock());
        return renewals;
    }

    /// <summary>Releases a lease, unless the host has that address and may be using the same lease.</summary>
    public async Task Release(LinkName parent, Lease lease)
    {
        using var channel = await Open(parent);
        if (!channel.HostAddresses.Contains(lease.Address.Address))
            Send(channel, DhcpRequest.CreateRelease(lease, NewTransaction()));
    }

    private async Task Run(IDhcpChannel channel, IReadOnlyList<IDhcpExchange> exchanges, Func<DateTimeOffset> now)
    {
        var start = now();
        while (exchanges.Where(e => !e.IsFinished(now())).ToList() is [_, ..] open)
        {
            foreach (var request in open.Select(e => e.Poll(now())).OfType<DhcpRequest>())
                Send(channel, request, isLate: now() - start > LocalSearchDelay);
            var wait = Math.Max((open.Min(e => e.NextPoll) - now()).TotalMilliseconds, 0) + 1;
            using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(wait), clock);
            if (await channel.Receive(timeout.Token) is not { } frame || DhcpReply.Parse(frame) is not { } reply)
                continue;
            if (FindLocalMac(reply.SenderMac, channel) is not null)
                _hasLocalServer = true;
            open.ForEach(e => e.Receive(reply, now()));
        }
    }

    /// <summary>
    /// Sends a message to the LAN. Finding the servers on this host is expensive, so they get a broadcast only if one
    /// is known, or if the LAN has not responded in time.
    /// </summary>
    private void Send(IDhcpChannel channel, DhcpRequest request, bool isLate = false)
    {
        var mac = request.Client.Mac ?? channel.Link.Mac;
        var local = request.AdaptToLocalServer(FindLocalMac(request.Recipient?.ServerMac, channel) ?? channel.Link.Mac);
        if (local is null)
            channel.Send(request.ToFrame(mac));
        if (local is not null || (request.Recipient is null && (_hasLocalServer || isLate)))
        {
            if (!channel.SendToLocalServers((local ?? request).ToDatagram(mac)))
                _hasLocalServer = false;
        }
    }

    private string? FindLocalMac(string? mac, IDhcpChannel channel) =>
        mac is null
            ? null
            : getLocalMacs().Prepend(channel.Link.Mac).FirstOrDefault(m => DhcpIdentity.IsSameMac(m, mac));

    /// <summary>Returns the device that responds for the address, or null if none does or the probe fails.</summary>
    private async Task<string?> FindUser(LinkName parent, Lease lease)
    {
        try
        {
            var probe = kernel.ProbeAddresses(new(parent, IpvlanMode.L2, [lease.Address.Address], ProbeOptions.Quick));
            return (await probe.WaitAsync(ProbeTimeout, clock)).Replies.FirstOrDefault()?.Device;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Returns a clock that starts at the current time and ignores later steps of the system clock.</summary>
    private Func<DateTimeOffset> StartClock()
    {
        var (start, timestamp) = (clock.GetUtcNow(), clock.GetTimestamp());
        return () => start + clock.GetElapsedTime(timestamp);
    }

    private Task<IDhcpChannel> Open(LinkName link) => kernel.Read(k => k.For<IDhcpKernel>().OpenDhcp(link));
}
