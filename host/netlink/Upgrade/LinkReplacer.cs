using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Netlink.Routes;
using static IpvlanActors.Netlink.Uapi.NfFilters;

namespace IpvlanActors.Netlink.Upgrade;

/// <param name="Slave">The new link, without routes.</param>
public sealed record Replacement(SavedLink Saved, Slave Slave, NetworkSpec Network);

/// <summary>
/// Replaces containers' ipvlan links with macvlan links. Call the methods in their order. Each can be repeated after a
/// crash, and throws <see cref="IOException"/> on failure. An instance serves one thread.
/// </summary>
/// <remarks>
/// The new link keeps the index, to which bound sockets and the container's nftables rules refer. Before Linux 6.15, a
/// request from the host cannot choose an index that the host uses too. The container therefore first gets a temporary
/// macvlan link. The kernel attaches a macvlan link that is created on top of it to the private end.
/// </remarks>
public sealed class LinkReplacer : IDisposable
{
    /// <summary>RTA_NH_ID. A nexthop object is deleted with its link, but the route also lists its contents.</summary>
    private const ushort NexthopId = 30;

    private readonly NetlinkConnection _connection = new();

    /// <summary>Reads the ipvlan links of these networks in a container.</summary>
    public IReadOnlyList<SavedLink> Save(Sandbox sandbox, IReadOnlySet<NetworkId> networks)
    {
        var saved = new List<SavedLink>();
        Use(sandbox, (netns, socket) =>
            saved.AddRange(
                from link in KernelTables.Links(socket).Select(l => l.Link)
                where link.IsIpvlan && Ownership.IsSlaveAlias(link.Alias, out var id, out _) && networks.Contains(id)
                select SavedLink.Read(_connection, netns, link)
            )
        );
        return saved;
    }

    /// <summary>Adds the temporary link, which stays down.</summary>
    public void Prepare(Replacement link) => Use(link.Saved.Sandbox, (netns, _) =>
        {
            var (slave, end) = (
                link.Slave with
                {
                    Spec = EndpointSpec.Default,
                },
                _connection.IndexOf(link.Slave.Parent)
            );
            var failure = _connection.Host.Execute(
                (ref writer, sequence) => LinkRequests.CreateSlave(ref writer, sequence, end, netns.Fd, slave)
            );
            Check(KernelText.AddSlave(slave), failure);
        });

    public void DeleteOld(Replacement link) => Delete(link, l => l.IsIpvlan && l.Alias == link.Slave.Alias);

    public void Restore(Replacement link) => Use(link.Saved.Sandbox, (netns, socket) =>
        {
            var (saved, slave) = (link.Saved, link.Slave);
            if (!KernelTables.Links(socket).Exists(l => l.Link.IsMacvlan && l.Link.Alias == slave.Alias))
                Create(socket, saved, slave);
            if (saved.SourceRules.Count > 0)
                Check("nft add chain", _connection.UseNetfilter(netns, netfilter => AddSourceRules(netfilter, link)));
            if (saved.IsL3S)
                TrackConnections(netns, link);
            _connection.RunIn(netns, () => WriteSysctls(saved));
            var limits = new SlaveSteps(slave, saved.Index, socket);
            limits.ApplyBandwidthLimits();
            var fault = limits.Run();

            // The kernel continues after a failed request, so one refused route does not cost the others.
            Request[] requests =
            [
                .. saved.Addresses.Select(CopyAddress),
                (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, saved.Index, new(Up: saved.IsUp)),
                .. saved.IsUp ? GetGatewayEntries(link).Concat(GetRoutes(link)) : [],
            ];
            Check($"restore the addresses and routes of {slave.Name}", socket.Batch(requests));
            if (fault is not null)
                throw new NetlinkException(fault);
        });

    public void DeleteTemporary(Replacement link) =>
        Delete(link, l => l.Name == link.Slave.TemporaryName && l.Alias.Length == 0);

    public void Dispose() => _connection.Dispose();

    /// <summary>
    /// Returns a route's next hop on the private link, or null if the route stays as it is. Ipvlan ignored next hops,
    /// and handed every packet to the host.
    /// </summary>
    internal static Ip? GetNextHop(Route route, Slave slave, NetworkSpec network)
    {
        var destination = route.Destination;
        if (
            NatRoutes.GetGateway(destination.Family, network, slave.Addresses) is not { } gateway
            || destination == Prefix.Single(gateway)
            || destination.First is { IsMulticast: true } or { IsV6: true, IsLinkLocal: true }
        )
        {
            return null;
        }

        // In a subnet without a gateway, Docker before 28 was given an arbitrary address for the default route.
        var isNominal =
            route.IsDefault
            && network.Subnets.Any(s =>
                s.Gateway is null && (route.NextHop == s.FirstUsable || route.NextHop == s.LastUsable)
            );
        var given = slave.Spec.Routes?.All.FirstOrDefault(r => (r.Destination, r.Table) == (destination, route.Table));
        var via = isNominal ? null : route.NextHop ?? given?.Via;
        return NatRoutes.GetNextHop(new(destination, via), network, slave.Addresses);
    }

    /// <summary>An object exists already if an earlier process was interrupted.</summary>
    private static void Check(string command, params NetlinkFailure?[] failures)
    {
        if (Array.Find(failures, f => f is { Errno: not Errno.EEXIST }) is { } failure)
            throw new NetlinkException(failure.ToFault(command));
    }

    private static void Create(NetlinkSocket socket, SavedLink saved, Slave slave)
    {
        var command = KernelText.AddSlave(slave);
        var lower = KernelTables.FindLink(socket, slave.TemporaryName)?.Link
            ?? throw new NetlinkException(Errno.Fault(Errno.ENODEV, command, $"link {slave.TemporaryName} not found"));
        var failures = socket.Batch(
            (ref writer, sequence) =>
            {
                LinkRequests.BeginCreate(ref writer, sequence, saved.Index, slave.Name);
                writer.U32(IfLink.IFLA_LINK, (uint)lower.Index);
                writer.U32(IfLink.IFLA_MTU, (uint)Math.Min(saved.Mtu, lower.Mtu));
                if (saved.Master != 0)
                    writer.U32(IfLink.IFLA_MASTER, (uint)saved.Master);
                LinkRequests.EndSlave(ref writer, slave.Type, slave.Spec.Mac);
            },
            (ref writer, sequence) =>
                LinkRequests.Change(ref writer, sequence, saved.Index, new(Alias: slave.Alias, ArpNotify: true))
        );
        if ((failures[0] ?? failures[1]) is { } failure)
            throw new NetlinkException(failure.ToFault(command));
    }

    /// <summary>Replaces the chain of the old link, which some kernels keep without a device.</summary>
    private static NetlinkFailure? AddSourceRules(NetlinkSocket socket, Replacement link)
    {
        const string Chain = "upgraded";
        var name = SavedLink.GetPolicyTable(link.Slave.Endpoint);
        var (installed, desired) = (new NftReader(socket, NFPROTO_NETDEV, name).Read(), new NftTable());
        desired.Add(installed);
        desired.Chains.Clear();
        desired.Chains[Chain] = new(
            [.. link.Saved.SourceRules.Select(expressions => new NftRule(Chain, expressions))],
            new(NF_NETDEV_EGRESS, 0, link.Slave.Name)
        );
        return new NftTransaction(NFPROTO_NETDEV, name).Update(installed, desired).Commit(socket);
    }

    private static bool WriteSysctls(SavedLink saved)
    {
        using var sysctls = new Sysctls();
        foreach (var (setting, value) in saved.Sysctls)
            sysctls.Write(setting, value);
        return true;
    }

    /// <summary>Duplicate address detection would prolong the pause.</summary>
    private static Request CopyAddress(byte[] body) =>
        (ref writer, sequence) =>
        {
            _ = SavedLink
                .ToMessage(Rtnetlink.RTM_NEWADDR, body)
                .TryReadHeader(out ifaddrmsg header, out var attributes);
            writer.Begin(Rtnetlink.RTM_NEWADDR, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence);
            writer.Header(header);
            while (attributes.Next(out var attribute))
            {
                if (attribute.Type == IfAddr.IFA_FLAGS && header.ifa_family == Rtnetlink.AF_INET6)
                    writer.U32(attribute.Type, attribute.U32 | IfAddr.IFA_F_NODAD);
                else
                    writer.Bytes(attribute.Type, attribute.Value);
            }

            writer.End();
        };

    /// <summary>
    /// The host's policy table of 1.2 drops a closed container's neighbour solicitations. After one failed resolution,
    /// IPv6 avoids the gateway for up to a minute, so the container starts with an entry that outlasts that table.
    /// </summary>
    private static IEnumerable<Request> GetGatewayEntries(Replacement link) =>
        link
            .Slave.Addresses.Select(own => link.Network.FindSubnet(own.Address))
            .OfType<SubnetSpec>()
            .Select(PrivateLink.GetGateway)
            .Select(
                Request (gateway) =>
                    (ref writer, sequence) =>
                    {
                        writer.Begin(Rtnetlink.RTM_NEWNEIGH, Nl.NLM_F_CREATE | Nl.NLM_F_REPLACE, sequence);
                        writer.Header(
                            new ndmsg
                            {
                                ndm_family = (byte)gateway.Family,
                                ndm_ifindex = link.Saved.Index,
                                ndm_state = Neigh.NUD_REACHABLE,
                            }
                        );
                        writer.Address(Neigh.NDA_DST, gateway);
                        writer.Bytes(
                            Neigh.NDA_LLADDR,
                            MacAddresses.ToBytes(PrivateLink.GetGatewayMac(link.Slave.Network))
                        );
                        writer.End();
                    }
            );

    /// <summary>
    /// Returns the routes that the private link needs, and then the saved ones. A container that had no default route
    /// gets none.
    /// </summary>
    private static IEnumerable<Request> GetRoutes(Replacement link)
    {
        var (saved, slave, network) = link;
        foreach (var route in NatRoutes.For(network, slave.Addresses, slave.Name, withDefault: true))
        {
            if (!route.IsDefault)
                yield return (ref writer, sequence) => RouteMessages.Add(ref writer, sequence, route, saved.Index);
        }

        foreach (var route in saved.Routes)
            yield return (ref writer, sequence) => CopyRoute(ref writer, sequence, route, link);
    }

    private static void CopyRoute(ref NetlinkWriter writer, uint sequence, SavedRoute saved, Replacement link)
    {
        var message = SavedLink.ToMessage(Rtnetlink.RTM_NEWROUTE, saved.Body.Span);
        _ = message.TryReadHeader(out rtmsg header, out var attributes);
        var hop =
            RouteMessages.TryParse(message, out var reply) && reply.LinkIndex == link.Saved.Index
                ? GetNextHop(reply.Route, link.Slave, link.Network)
                : null;
        header.rtm_flags &= hop is null ? Rtnetlink.RTNH_F_ONLINK : 0;
        header.rtm_scope = hop is null ? header.rtm_scope : Rtnetlink.RT_SCOPE_UNIVERSE;
        writer.Begin(
            Rtnetlink.RTM_NEWROUTE,
            (ushort)(Nl.NLM_F_CREATE | (saved.IsFirst ? 0 : Nl.NLM_F_APPEND)),
            sequence
        );
        writer.Header(header);
        while (attributes.Next(out var attribute))
        {
            var isReplaced = hop is not null && attribute.Type is Rtnetlink.RTA_GATEWAY or Rtnetlink.RTA_VIA;
            if (!isReplaced && attribute.Type is not (Rtnetlink.RTA_CACHEINFO or NexthopId))
                writer.Bytes(attribute.Type, attribute.Value);
        }

        if (hop is { } gateway)
            writer.Address(Rtnetlink.RTA_GATEWAY, gateway);
        writer.End();
    }

    /// <summary>
    /// In L3S mode, a container's conntrack saw only outgoing packets. Its entries therefore take the container for the
    /// client, or wait for a handshake, and its rules would now drop the packets of such connections.
    /// </summary>
    private void TrackConnections(NetworkNamespace netns, Replacement link)
    {
        if (link.Saved.SourceRules.Count == 0 && _connection.UseNetfilter(netns, Conntrack.IsEmpty))
            return;
        var own = link.Saved.GetAddresses().Select(a => a.Address).ToHashSet();
        using var container = _connection.RunIn(netns, () => new NetlinkConnection());
        Conntrack.Delete(container, c => own.Contains(c.Source) && c.ReplySource == c.Destination);
        var open = container.RunInHost(() => OpenConnections.Read(own));

        // A failure leaves conntrack to pick the connections up, which is better than leaving the link down.
        _ = container.UseNetfilter(null, socket => OpenConnections.Track(socket, open));
    }

    private void Delete(Replacement link, Func<ObservedLink, bool> matches) => Use(link.Saved.Sandbox, (_, socket) =>
        {
            foreach (var found in KernelTables.Links(socket).Select(l => l.Link).Where(matches))
            {
                Check(
                    $"ip link del {found.Name}",
                    socket.Execute((ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, found.Index))
                );
            }
        });

    /// <summary>Does nothing if the container has stopped.</summary>
    private void Use(Sandbox sandbox, Action<NetworkNamespace, NetlinkSocket> work)
    {
        NetworkNamespace netns;
        try
        {
            netns = NetworkNamespace.Open(sandbox, "open");
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return;
        }

        using (netns)
        using (var socket = _connection.OpenIn(netns))
            work(netns, socket);
    }
}
