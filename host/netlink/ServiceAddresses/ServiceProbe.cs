using System.Collections.Immutable;
using System.Net.Sockets;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Occupancy;
using IpvlanActors.Netlink.Routes;

namespace IpvlanActors.Netlink.ServiceAddresses;

/// <inheritdoc cref="IServiceProbe"/>
/// <param name="family">The service address's family.</param>
public sealed class ServiceProbe(LinkName parent, IpFamily family) : IServiceProbe
{
    private const int MacBytes = 6;
    private const int MaxFrameLength = 256;
    private const int PingSize = 84;

    /// <summary>A flood of frames must not keep a round from ending.</summary>
    private const int MaxFrames = 4096;

    /// <summary>Addresses that no network uses, so that a lookup finds the default route. Nothing is sent.</summary>
    private static readonly Ip[] Elsewhere = [Ip.Parse("192.88.99.1"), Ip.Parse("2001:2::1")];

    private readonly NetlinkConnection _connection = new();
    private readonly Dictionary<IpFamily, PacketSocket> _sockets = [];
    private readonly Dictionary<Ip, EchoSocket> _pings = [];

    /// <summary>The sockets in containers. They last for one round, so that they keep no namespace alive.</summary>
    private readonly List<PacketSocket> _containerSockets = [];

    /// <summary>The hosts that were pinged since the last <see cref="Collect"/>.</summary>
    private readonly HashSet<Ip> _pinged = [];
    private readonly ushort _pingId = Pinger.CreateId();
    private ushort _pingSequence;
    private ObservedLink? _link;

    /// <summary>The parent's addresses, which are read at most once per round.</summary>
    private List<ObservedAddress>? _addresses;

    public ImmutableArray<Ip> FindGateways(ServiceBinding binding)
    {
        try
        {
            using var netns = binding.Sandbox is { } sandbox ? NetworkNamespace.Find(sandbox, "ip route") : null;
            using var opened = netns is null ? null : _connection.OpenIn(netns);
            var socket = opened ?? _connection.Host;
            return ServiceOps.FindLink(socket, binding) is { } link
                ? [.. Elsewhere.Select(address => FindGateway(socket, link.Index, address)).OfType<Ip>()]
                : [];
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return [];
        }
    }

    public void Send(ProbeTarget target) =>
        UseParent(link =>
        {
            if (target.IsOnLink)
                SendFrame(link, target);
            else
                Ping(target.Address);
        });

    public void Confirm(Ip address, string mac, bool isMember) =>
        UseParent(link =>
        {
            var own = MacAddresses.ToBytes(link.Mac);
            var frame =
                address.IsV4 ? ProbeFrames.Arp(own, address)
                : isMember ? ProbeFrames.Resolve6(own, address, isUnicast: true)
                : ProbeFrames.Solicit(own, address);
            MacAddresses.ToBytes(mac).CopyTo(frame, 0);
            GetSocket(link, address.Family).Send(frame);
        });

    public ImmutableArray<ProbeReply> Collect()
    {
        var replies = new HashSet<ProbeReply>();
        Span<byte> frame = stackalloc byte[MaxFrameLength];
        try
        {
            foreach (var socket in _sockets.Values.Concat(_containerSockets))
            {
                for (var n = 0; n < MaxFrames && socket.Receive(frame) is > 0 and var length; n++)
                {
                    if (ProbeFrames.ParseReply(frame[..length]) is var (address, mac) && mac != _link?.Mac)
                        replies.Add(new(address, mac) { IsConfirmed = ProbeFrames.IsConfirmation(frame[..length]) });
                }
            }
        }
        catch (NetlinkException e) when (IsLinkDown(e))
        {
            CloseSockets();
        }

        foreach (var (peer, echo) in _pings)
        {
            if (echo.Drain(_pingId).ToList().Exists(r => r.Error is null))
                replies.Add(new(peer, ""));
        }

        if (_pinged.Count > 0)
            _pings.Keys.Except(_pinged).ToList().ForEach(ClosePing);
        _pinged.Clear();
        _addresses = null;
        CloseContainerSockets();
        return [.. replies];
    }

    public void Announce(ServiceBinding binding, string? mac)
    {
        try
        {
            using var netns = binding.Sandbox is { } sandbox ? NetworkNamespace.Find(sandbox, "announce") : null;
            using var opened = netns is null ? null : _connection.OpenIn(netns);
            if (ServiceOps.FindLink(opened ?? _connection.Host, binding) is not { Running: true } link)
                return;
            var frame = ProbeFrames.Claim(MacAddresses.ToBytes(mac ?? link.Mac), binding.Address);
            MacAddresses.ToBytes(link.Mac).CopyTo(frame, MacBytes); // Switches learn from the frame's source.
            var open = () => PacketSocket.Open(link.Index, etherType: 0);
            var socket = netns is null ? _connection.RunInHost(open) : _connection.RunIn(netns, open);
            try
            {
                socket.Send(frame);
            }
            finally
            {
                socket.CloseInBackground();
            }
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound || IsLinkDown(e))
        {
            // The container has just stopped, and its successor announces the address.
        }
    }

    public MemberLink? Inspect(Sandbox sandbox, string alias, ushort? port)
    {
        try
        {
            using var netns =
                sandbox.Inode == 0 ? NetworkNamespace.Open(sandbox.Path) : NetworkNamespace.Find(sandbox, "ip link");
            using var socket = _connection.OpenIn(netns);
            var link = KernelTables.Links(socket).Find(l => l.Link.Alias == alias)?.Link;
            var addresses = link is null ? [] : KernelTables.Addresses(socket, link.Index);
            ImmutableArray<Ip> held = [.. addresses.Where(a => a.IsService).Select(a => a.Address.Address)];
            var tables = held.IsEmpty ? [] : _connection.RunIn(netns, HostTables.ListAll);
            return new(
                sandbox with
                {
                    Inode = netns.Inode,
                },
                link is { Up: true, Running: true },
                port is { } number ? _connection.RunIn(netns, () => ListeningSockets.Find(family, number)) : [],
                held
            )
            {
                Redirected = [.. held.Where(a => tables.Any(t => ServiceRedirect.Parse(t, null)?.Address == a))],
                HasOwnAddress = addresses.Exists(a =>
                    a is { IsService: false, Address.Address: var own and not { IsV6: true, IsLinkLocal: true } }
                    && own.Family == family
                ),
            };
        }
        catch (NetlinkException e) when (e.Fault is { Class: FaultClass.NotFound } or { Errno: Errno.EINVAL })
        {
            return null;
        }
    }

    public void Dispose()
    {
        CloseSockets();
        _connection.Dispose();
    }

    private static Ip? FindGateway(NetlinkSocket socket, int link, Ip address)
    {
        var failure = socket.Query<RouteReply>(
            (ref writer, sequence) => RouteMessages.Get(ref writer, sequence, address, link),
            RouteMessages.TryParse,
            out var route
        );
        return failure is null && route?.LinkIndex == link ? route.Route.NextHop : null;
    }

    private static bool IsLinkDown(Exception e) =>
        e is NetlinkException { Fault.Errno: Errno.ENETDOWN or Errno.ENODEV or Errno.ENXIO };

    /// <summary>Admits only ARP replies or neighbour advertisements, which other traffic could crowd out.</summary>
    private static PacketSocket OpenSocket(int link, IpFamily family)
    {
        var (accept, reject) = (Bpf.Return(MaxFrameLength), Bpf.Return(0));
        return family == IpFamily.V4
            ? PacketSocket.OpenFiltered(
                link,
                Packets.ETH_P_ARP,
                [Bpf.LoadByte(21), Bpf.SkipUnless(2, 1), accept, reject]
            )
            : PacketSocket.OpenFiltered(
                link,
                Packets.ETH_P_IPV6,
                [Bpf.LoadByte(20), Bpf.SkipUnless(58, 3), Bpf.LoadByte(54), Bpf.SkipUnless(136, 1), accept, reject]
            );
    }

    private ObservedLink? FindParent()
    {
        var link = KernelTables.FindLink(_connection.Host, parent)?.Link;
        if (link?.Index != _link?.Index)
            CloseSockets();
        return (_link = link) is { Up: true, Running: true, Mac.Length: > 0 } ? link : null;
    }

    private void UseParent(Action<ObservedLink> send)
    {
        if (FindParent() is not { } link)
            return;
        try
        {
            send(link);
        }
        catch (Exception e) when (e is SocketException || IsLinkDown(e))
        {
            CloseSockets();
        }
    }

    private PacketSocket GetSocket(ObservedLink link, IpFamily of) =>
        _sockets.GetValueOrDefault(of) ?? (_sockets[of] = _connection.RunInHost(() => OpenSocket(link.Index, of)));

    private void SendFrame(ObservedLink link, ProbeTarget target)
    {
        var (address, mac) = (target.Address, MacAddresses.ToBytes(link.Mac));
        var socket = GetSocket(link, address.Family);

        // A machine that is configuring the address would take a probe without a source for a duplicate.
        var own = address.IsV4
            ? FindSource(_addresses ??= KernelTables.Addresses(_connection.Host, link.Index), address)
            : null;
        if (address.IsV4 && own is null && target.Sender is { } sender && TrySendFrom(sender, address))
            return;
        var frame =
            address.IsV6 ? ProbeFrames.Resolve6(mac, address)
            : own is { } source ? ProbeFrames.Resolve(mac, source, address)
            : ProbeFrames.Arp(mac, address);
        if (address.IsV4 && target.Mac is { Length: > 0 } known)
            MacAddresses.ToBytes(known).CopyTo(frame, 0);
        socket.Send(frame);
    }

    /// <summary>Sends an ARP request from a container, because ipvlan passes the reply only to that link.</summary>
    /// <returns>False if the container is gone or has no address in the target's subnet.</returns>
    private bool TrySendFrom(ServiceBinding sender, Ip target)
    {
        try
        {
            using var netns = NetworkNamespace.Find(sender.Sandbox!, "arping");
            using var opened = _connection.OpenIn(netns);
            if (
                ServiceOps.FindLink(opened, sender) is not { Running: true } link
                || FindSource(KernelTables.Addresses(opened, link.Index), target) is not { } source
            )
            {
                return false;
            }

            _containerSockets.Add(_connection.RunIn(netns, () => OpenSocket(link.Index, IpFamily.V4)));
            _containerSockets[^1].Send(ProbeFrames.Resolve(MacAddresses.ToBytes(link.Mac), source, target));
            return true;
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound || IsLinkDown(e))
        {
            return false;
        }
    }

    /// <summary>Returns the address in the target's subnet, or null. Other sources may get no reply.</summary>
    private static Ip? FindSource(List<ObservedAddress> addresses, Ip target) =>
        addresses
            .Find(a => !a.IsService && a.Address.Address != target && a.Address.Prefix.Contains(target))
            ?.Address.Address;

    /// <summary>A failure affects only this peer, so that the replies of the others still count.</summary>
    private void Ping(Ip peer)
    {
        _pinged.Add(peer);
        try
        {
            if (!_pings.TryGetValue(peer, out var socket))
            {
                socket = _pings[peer] = _connection.RunInHost(() => new EchoSocket(peer.Family));
                socket.Connect(peer);
            }

            socket.Send(peer, _pingId, _pingSequence++, PingSize);
        }
        catch (SocketException)
        {
            ClosePing(peer);
        }
    }

    private void ClosePing(Ip peer)
    {
        if (_pings.Remove(peer, out var socket))
            socket.Dispose();
    }

    private void CloseSockets()
    {
        foreach (var socket in _sockets.Values)
            socket.CloseInBackground();
        _sockets.Clear();
        CloseContainerSockets();
        _pings.Keys.ToList().ForEach(ClosePing);
    }

    private void CloseContainerSockets()
    {
        _containerSockets.ForEach(socket => socket.CloseInBackground());
        _containerSockets.Clear();
    }
}
