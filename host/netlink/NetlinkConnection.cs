using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Routes;

namespace IpvlanActors.Netlink;

/// <summary>A netlink connection: a socket in the host namespace, and access to other namespaces.</summary>
internal sealed class NetlinkConnection : IDisposable
{
    /// <summary>The socket buffer limit, enough for a large burst of error replies. Nothing is preallocated.</summary>
    public const int ReceiveBuffer = 16 * 1024 * 1024;

    private readonly NetworkNamespace _host;
    private readonly Lock _lock = new();
    private readonly Sysctls _sysctls = new();
    private readonly Dictionary<LinkName, int> _indexes = [];
    private NetlinkSocket _socket;

    public NetlinkConnection()
    {
        _host = NetworkNamespace.OpenCurrent();
        _socket = NetlinkSocket.Open(ReceiveBuffer);
    }

    /// <summary>The socket in the host namespace. It is reopened after a lost reply.</summary>
    public NetlinkSocket Host
    {
        get
        {
            if (!_socket.IsBroken)
                return _socket;
            _socket.Dispose();
            return _socket = OpenInHost(ReceiveBuffer);
        }
    }

    public Sandbox HostIdentity => _host.Identity;

    /// <summary>Runs work in the host's namespace.</summary>
    public T RunInHost<T>(Func<T> work) => RunIn(_host, work);

    /// <summary>Runs work in another namespace. Concurrent calls are serialized.</summary>
    public T RunIn<T>(NetworkNamespace netns, Func<T> work)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_host.IsClosed, this);
            return NamespaceSwitch.Run(netns, work);
        }
    }

    /// <summary>Runs work with a new netfilter socket in a namespace, or in the host's if that is null.</summary>
    public T UseNetfilter<T>(NetworkNamespace? netns, Func<NetlinkSocket, T> work)
    {
        var socket = RunIn(netns ?? _host, NetlinkSocket.OpenNetfilter);
        try
        {
            return work(socket);
        }
        finally
        {
            socket.CloseInBackground();
        }
    }

    /// <summary>
    /// Returns the host namespace's ID (nsid) in the socket's namespace. Null means that none is assigned, so no link
    /// there has a parent on the host.
    /// </summary>
    public int? GetHostNsid(NetlinkSocket socket)
    {
        var failure = socket.Query<int>(
            (ref writer, sequence) => NsidMessages.Get(ref writer, sequence, _host.Fd),
            NsidMessages.TryParse,
            out var nsid
        );
        if (failure is { } error)
            throw new NetlinkException(error.ToFault("ip netns list-id"));
        return nsid < 0 ? null : nsid;
    }

    /// <summary>Gives a namespace an ID in the host's namespace and returns it, or null if that fails.</summary>
    public int? AssignNsid(int namespaceFd)
    {
        // The assignment fails with EEXIST if the namespace already has an ID. The query reports the ID in either case.
        Host.Execute((ref writer, sequence) => NsidMessages.Assign(ref writer, sequence, namespaceFd));
        var failure = Host.Query<int>(
            (ref writer, sequence) => NsidMessages.Get(ref writer, sequence, namespaceFd),
            NsidMessages.TryParse,
            out var nsid
        );
        return failure is null && nsid >= 0 ? nsid : null;
    }

    public NetlinkSocket OpenInHost(int receiveBuffer) => OpenIn(_host, receiveBuffer);

    public NetlinkSocket OpenIn(NetworkNamespace netns, int receiveBuffer = 0) =>
        RunIn(netns, () => NetlinkSocket.Open(receiveBuffer));

    /// <summary>Reads or writes several of the host's sysctls.</summary>
    public T UseSysctls<T>(Func<Sysctls, T> work) => UseSysctls(_host, work);

    /// <summary>Reads or writes several sysctls of another namespace.</summary>
    public T UseSysctls<T>(NetworkNamespace netns, Func<Sysctls, T> work) => RunIn(netns, () => work(_sysctls));

    /// <summary>Enables IPv6 on a host link, regardless of the host's default.</summary>
    /// <exception cref="NetlinkException">The sysctl cannot be written.</exception>
    public void EnableIpv6(LinkName link) =>
        RunInHost(() =>
        {
            _sysctls.SetIpv6(link, enabled: true);
            return 0;
        });

    /// <summary>Returns a host link's IPv4 forwarding setting, or an empty string if the link is missing.</summary>
    public string ReadForwarding(LinkName link) => RunInHost(() => _sysctls.ReadForwarding(link));

    /// <summary>Applies the IPv6 settings that a slave needs before it comes up. They exist only as sysctls.</summary>
    /// <param name="link">The link's current name.</param>
    /// <param name="hasIpv6">Whether IPv6 is currently enabled on the link.</param>
    public void SetIpv6(NetworkNamespace netns, LinkName link, Slave slave, bool hasIpv6)
    {
        var ignoresRouters = slave.Sandbox.IsHost && slave.HasIpv6; // the parent link already handles RAs
        var announces = slave.Type.HasNeighbours && slave.HasIpv6;
        if (hasIpv6 == slave.HasIpv6 && !ignoresRouters && !announces && !slave.KeepsIpv6)
            return;
        RunIn(netns, () =>
        {
            // A repair keeps the secret, so that it does not renumber the container.
            if (slave.Slaac is { } slaac && !_sysctls.HasOwnSecret(link))
                _sysctls.EnableSlaac(link, slaac);
            if (slave.IgnoresPrefixes)
                _sysctls.DisableAutoconf(link);
            // A link without an IPv4 default route must not get an IPv6 default route either.
            if (slave.KeepsIpv6)
                _sysctls.SetDefaultRouter(link, isAccepted: slave.Routes.Any(r => r.IsDefault));
            else if (hasIpv6 != slave.HasIpv6)
                _sysctls.SetIpv6(link, slave.HasIpv6);
            if (ignoresRouters)
                _sysctls.DisableAcceptRa(link);
            if (announces)
                _sysctls.EnableNdiscNotify(link);
            return 0;
        });
    }

    /// <summary>Makes a host link ignore router advertisements.</summary>
    public void DisableAcceptRa(LinkName link) => _sysctls.DisableAcceptRa(link);

    /// <summary>
    /// Returns the index of a host link, or 0 if it does not exist. Cached until <see cref="ClearIndexCache"/>.
    /// </summary>
    public int IndexOf(LinkName name)
    {
        if (_indexes.TryGetValue(name, out var index))
            return index;
        index = KernelTables.FindLink(Host, name)?.Link.Index ?? 0;
        return index == 0 ? 0 : _indexes[name] = index;
    }

    public void ClearIndexCache() => _indexes.Clear();

    public void Dispose()
    {
        _socket.Dispose();
        lock (_lock)
        {
            _sysctls.Dispose();
            _host.Dispose();
        }
    }
}

/// <summary>Reads the kernel's tables through a socket.</summary>
internal static class KernelTables
{
    public static LinkReply? FindLink(NetlinkSocket socket, LinkName name)
    {
        var failure = socket.Query<LinkReply>(
            (ref writer, sequence) => LinkRequests.Get(ref writer, sequence, name),
            LinkReplies.TryParse,
            out var link
        );
        return failure switch
        {
            null => link,
            { Errno: Errno.ENODEV } => null,
            { } other => throw new NetlinkException(other.ToFault($"ip link show {name}")),
        };
    }

    public static List<LinkReply> Links(NetlinkSocket socket) =>
        socket.Dump<LinkReply>("ip link show", LinkRequests.Dump, LinkReplies.TryParse);

    public static List<ObservedAddress> Addresses(NetlinkSocket socket, int index = 0)
    {
        var all = socket.Dump<ObservedAddress>(
            "ip addr show",
            (ref writer, sequence) => AddressMessages.Dump(ref writer, sequence, index),
            AddressMessages.TryParse
        );
        if (index != 0)
            all.RemoveAll(a => a.LinkIndex != index);
        return all;
    }

    /// <param name="anyTable">False to read only the main table.</param>
    public static List<RouteReply> Routes(NetlinkSocket socket, byte protocol = 0, int index = 0, bool anyTable = false)
    {
        var routes = Routes(socket, IpFamily.V4, (protocol, index, anyTable));
        routes.AddRange(Routes(socket, IpFamily.V6, (protocol, index, anyTable)));
        routes.RemoveAll(r =>
            (protocol != 0 && r.Route.Protocol != protocol)
            || (index != 0 && r.LinkIndex != index)
            || (r.Route.Table != 0 && !anyTable)
        );
        return routes;
    }

    private static List<RouteReply> Routes(
        NetlinkSocket socket,
        IpFamily family,
        (byte Protocol, int Index, bool AnyTable) filter
    )
    {
        try
        {
            return socket.Dump<RouteReply>(
                "ip route show",
                (ref writer, sequence) => RouteMessages.Dump(ref writer, sequence, family, filter),
                RouteMessages.TryParse
            );
        }
        catch (NetlinkException e) when (e.Fault.Errno is Errno.ENOENT or Errno.EAFNOSUPPORT or Errno.EOPNOTSUPP)
        {
            return []; // an empty table may not exist, or IPv6 may be unavailable
        }
    }
}
