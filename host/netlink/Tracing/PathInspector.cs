using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Encryption;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// Collects the state for a trace. The host namespace is that of the calling thread. Each call opens its own
/// connection, so that a probe delays no other kernel work and no namespace stays open afterwards.
/// </summary>
public sealed class PathInspector : IPathInspector
{
    public EndState Inspect(InspectedEndpoint endpoint, EndState known)
    {
        using var connection = new NetlinkConnection();
        using var container = FindContainer(connection, endpoint.Sandbox, endpoint.Alias);
        var state = container is null ? known : InspectContainer(connection, container, endpoint, known);
        state = state with
        {
            IsContainerTableFull =
                container is not null
                && connection.UseSysctls(container.Namespace, TrackingTables.Read) is { IsFull: true },
            IsHostTableFull = state.IsRoutedByHost && connection.UseSysctls(TrackingTables.Read) is { IsFull: true },
        };
        return known.IsParentInContainer ? state : InspectHost(connection, endpoint, state);
    }

    public EchoCounters? ReadCounters(InspectedEndpoint endpoint)
    {
        using var connection = new NetlinkConnection();
        using var container = FindContainer(connection, endpoint.Sandbox, endpoint.Alias);
        return container is null
            ? null
            : connection.RunIn(container.Namespace, () => SnmpCounters.Read(endpoint.Address.Family));
    }

    public ProbeResult? Probe(InspectedEndpoint endpoint, ProbePlan plan)
    {
        using var connection = new NetlinkConnection();
        using var container = FindContainer(connection, endpoint.Sandbox, endpoint.Alias);
        if (container is null)
            return null;
        using var echo = connection.RunIn(container.Namespace, () => new EchoSocket(endpoint.Peer.Family));
        echo.Bind(endpoint.Address);
        var result = Wait(Pinger.Ping(echo, endpoint.Peer, plan.EchoId, Pinger.Rounds));
        if (result.RoundTrip is { } roundTrip)
        {
            var mtu = Math.Min(container.Link.Mtu, plan.Mtu > 0 ? plan.Mtu : int.MaxValue);

            // Other identifiers keep the further packets out of the captures.
            var (expected, largest) = Wait(
                Pinger.MeasureMtu(echo, endpoint.Peer, (ushort)~plan.EchoId, mtu, roundTrip)
            );
            result = result with { ExpectedMtu = expected, LargestPacket = largest };
            if (plan.MeasuresLoss)
            {
                var lost = Wait(Pinger.CountLost(echo, endpoint.Peer, (ushort)(plan.EchoId ^ 0x8000), roundTrip));
                result = result with { SeriesSent = Pinger.SeriesLength, SeriesLost = lost };
            }
        }

        if (plan.Port == 0)
            return result;
        using var tcp = connection.RunIn(container.Namespace, () => TcpProbe.Open(endpoint.Address));
        var clientPort = TcpProbe.GetClientPort(plan.EchoId);
        return result with
        {
            Port = TcpProbe.Connect(tcp, endpoint.Address, new(endpoint.Peer.ToIPAddress(), plan.Port), clientPort),
        };
    }

    public bool PingFromHost(InspectedEndpoint endpoint) => Wait(Pinger.IsReachable(endpoint.Peer, endpoint.Parent));

    public IProbeCapture? StartCapture(InspectedEndpoint endpoint, ushort echoId)
    {
        if (endpoint.PrivateLinks.IsEmpty)
            return EchoCapture.TryStart(endpoint.Address.Family, echoId, [], tracer: null);
        using var connection = new NetlinkConnection();
        return EchoCapture.TryStart(
            endpoint.Address.Family,
            echoId,
            [.. endpoint.PrivateLinks.Select(link => connection.IndexOf(link))],
            new(connection, endpoint.Address.Family, echoId)
        );
    }

    /// <summary>Lists the netfilter chains in use in the container of the link with this alias.</summary>
    /// <param name="isOutput">Whether to list the output filters instead of the prerouting and input chains.</param>
    /// <exception cref="IOException">The chains cannot be read.</exception>
    public static IReadOnlyList<string> ListChains(Sandbox sandbox, string alias, bool isOutput)
    {
        using var connection = new NetlinkConnection();
        using var container = FindContainer(connection, sandbox, alias);
        return container is null ? [] : ContainerChains.Read(connection, container.Namespace, isOutput);
    }

    /// <summary>Returns the inode of the namespace that has the link with this alias, or null.</summary>
    /// <exception cref="IOException">The container cannot be entered.</exception>
    public static ulong? FindInode(Sandbox sandbox, string alias)
    {
        using var connection = new NetlinkConnection();
        using var container = FindContainer(connection, sandbox, alias);
        return container?.Namespace.Inode;
    }

#pragma warning disable VSTHRD002 // Each trace runs on a thread of its own
    private static T Wait<T>(Task<T> probe) => probe.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private static EndState InspectContainer(
        NetlinkConnection connection,
        Container container,
        InspectedEndpoint endpoint,
        EndState known
    )
    {
        using var socket = connection.OpenIn(container.Namespace);
        var (routes, link) = (new SelectedRoutes(socket), container.Link);
        var hasAddress = KernelTables.Addresses(socket, link.Index).Exists(a => a.Address.Address == endpoint.Address);
        var parent = known.IsParentInContainer ? routes.Links.FirstOrDefault(l => l.Name == endpoint.Parent) : null;
        return known with
        {
            Netns = container.Namespace.Path,
            Type = link.SharedMode ?? known.Type,
            Link = ToLinkInfo(link),
            HasAddress = hasAddress,
            Parent = ToLinkInfo(parent),
            ContainerRoute = routes.Find(endpoint.Peer, hasAddress ? endpoint.Address : null, link: 0),
        };
    }

    private static EndState InspectHost(NetlinkConnection connection, InspectedEndpoint endpoint, EndState state)
    {
        var routes = new SelectedRoutes(connection.Host);
        var parent = routes.Links.FirstOrDefault(l => l.Name == endpoint.Parent);
        if (parent is null && !state.HasGateway)
            return state;
        var addresses = KernelTables.Addresses(connection.Host);
        state = state with
        {
            Parent = ToLinkInfo(parent),
            HostAddress = addresses
                .Find(a =>
                    a.LinkIndex == parent?.Index
                    && a.Address.Address.Family == endpoint.Address.Family
                    && !a.Address.Address.IsLinkLocal
                )
                ?.Address.Address,
            // An address on one of ipvland's own links belongs to the host's endpoint, which containers can reach.
            IsPeerOwnHost = addresses.Exists(a =>
                a.Address.Address == endpoint.Peer
                && !routes.Links.Any(l =>
                    l.Index == a.LinkIndex && Ownership.IsOurAlias(l.Alias) && (l.IsIpvlan || l.IsMacvlan)
                )
            ),
        };
        if (!state.IsRoutedByHost)
            return state;
        var tunnels = routes.Links.Any(l => Ownership.IsTunnelAlias(l.Alias))
            ? new TunnelOps(connection, new HostLinks(connection, new(connection))).Read().ToTunnels(routes.GetLinkName)
            : null;

        // ipvlan looks up routes with the parent as the output link. IPv6 treats that link as a preference when there
        // is a source address. An IPv4 query can name a source that is not the host's only for a forwarded packet.
        var gateway = routes.Links.FirstOrDefault(l => l.Name.Value == state.GatewayLink)?.Index ?? 0;
        var source = endpoint.Address.IsV6 || gateway != 0 ? endpoint.Address : (Ip?)null;
        var link = state.HasGateway ? 0 : parent!.Index;
        return state with
        {
            HostRoute = routes.Find(endpoint.Peer, source, link, tunnels, gateway),
            Encryption = InspectEncryption(new EncryptionOps(connection).Read([.. routes.Links]), endpoint),
        };
    }

    private static EncryptedPath? InspectEncryption(HostEncryption? encryption, InspectedEndpoint endpoint)
    {
        if (
            encryption?.FindSubnet(endpoint.Address) is not { } own
            || encryption.FindSubnet(endpoint.Peer) is not { } other
        )
        {
            return null;
        }
        var peer = encryption.FindPeer(endpoint.Peer);
        return new(peer?.Key.Port ?? 0, peer?.HasSession(DateTimeOffset.UtcNow) == true, own.Parent != other.Parent);
    }

    private static LinkInfo? ToLinkInfo(ObservedLink? link) =>
        link is null ? null : new(link.Name.Value, link.Up, link.Running, link.Mtu) { Vlan = link.Vlan?.Value ?? 0 };

    /// <summary>Opens the namespace that contains the endpoint's link, or returns null if there is none.</summary>
    internal static Container? FindContainer(NetlinkConnection connection, Sandbox sandbox, string alias)
    {
        if (sandbox.Inode != 0)
            return TryOpen(connection, alias, () => NetworkNamespace.Find(sandbox, "trace"));

        // A container runtime's path may be invisible in this mount namespace, so fall back to all other namespaces.
        return TryOpen(connection, alias, () => NetworkNamespace.Open(sandbox.Path))
            ?? NamespaceEnumerator
                .GetPaths()
                .Where(p => p.Key != connection.HostIdentity.Inode)
                .Select(p => TryOpen(connection, alias, () => NetworkNamespace.Open(p.Value)))
                .FirstOrDefault(c => c is not null);
    }

    private static Container? TryOpen(NetlinkConnection connection, string alias, Func<NetworkNamespace> open)
    {
        NetworkNamespace? netns = null;
        Container? container = null;
        try
        {
            netns = open();
            using var socket = connection.OpenIn(netns);
            if (KernelTables.Links(socket).Find(l => l.Link.Alias == alias) is { } found)
            {
                // A probe must not send larger packets than the container's programs do.
                var limits = KernelTables.Routes(socket, index: found.Link.Index).Select(r => r.Limit);
                var mtu = limits.Where(limit => limit != 0).Append(found.Link.Mtu).Min();
                container = new(netns, found.Link with { Mtu = mtu });
            }

            return container;
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound || e.Fault.Errno == Errno.EINVAL)
        {
            return null;
        }
        finally
        {
            if (container is null)
                netns?.Dispose();
        }
    }

    internal sealed record Container(NetworkNamespace Namespace, ObservedLink Link) : IDisposable
    {
        public void Dispose() => Namespace.Dispose();
    }
}
