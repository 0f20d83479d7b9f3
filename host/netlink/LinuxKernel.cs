using System.Collections.Immutable;
using System.Runtime.InteropServices;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Netlink.Changes;
using IpvlanActors.Netlink.Dhcp;
using IpvlanActors.Netlink.Encryption;
using IpvlanActors.Netlink.HostGuard;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nat;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Occupancy;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.ServiceAddresses;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink;

/// <summary>
/// Accesses the kernel through rtnetlink. The host namespace is that of the constructing thread. Not thread-safe: use
/// several instances to overlap slow work, such as scans and deletions.
/// </summary>
public sealed class LinuxKernel : IKernel
{
    private readonly bool _asMacvlan;
    private readonly NetlinkConnection _connection;
    private readonly ParentModeGuard _guard;
    private readonly HostLinks _links;
    private readonly SlaveCreator _creator;
    private readonly SlaveMaintainer _slaves;
    private readonly SlaveScanner _scanner;
    private readonly RouteOps _routes;
    private readonly NeighbourProber _neighbours;
    private readonly TunnelOps _tunnels;
    private readonly NatTable _nat;
    private readonly GatewayNeighbours _gatewayNeighbours;
    private readonly LinkAddressFinder _addresses;

    /// <param name="asMacvlan">Creates macvlan links instead, for benchmarks on kernels without ipvlan.</param>
    /// <exception cref="IOException">A netlink socket cannot be opened.</exception>
    public LinuxKernel(bool asMacvlan = false)
    {
        _asMacvlan = asMacvlan;
        _connection = new();
        _addresses = new(_connection);
        _guard = new(_connection);
        _links = new(_connection, _guard);
        _creator = new(_connection, _guard);
        _slaves = new(_connection);
        _scanner = new(_connection, _slaves);
        _routes = new(_connection);
        _neighbours = new(_connection);
        _nat = new(_connection);
        _gatewayNeighbours = new(_connection);
        _tunnels = new(_connection, _links);
    }

    /// <summary>The kinds of batch. Adjacent operations of the same kind are applied together.</summary>
    private enum BatchKind
    {
        HostLink,
        DeleteLinks,
        Plug,
        Repair,
        Unplug,
        Routes,
        Rules,
        Tunnels,
        Nat,
    }

    /// <summary>The namespace that this instance treats as the host's.</summary>
    public Sandbox HostNamespace => _connection.HostIdentity;

    public ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops)
    {
        KernelOp[] all = [.. _asMacvlan ? ops.Select(ToMacvlan) : ops];
        var results = new KernelFault?[all.Length];
        _connection.ClearIndexCache();
        for (var start = 0; start < all.Length; )
        {
            var kind = GetBatchKind(all[start]);
            var end = start + 1;
            while (end < all.Length && GetBatchKind(all[end]) == kind)
                end++;
            Apply(kind, all.AsSpan(start..end), results.AsSpan(start..end));
            start = end;
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(results);
    }

    public ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes)
    {
        // Read links last, so that a route or address with an unknown link must belong to one that was just deleted.
        var addresses = KernelTables.Addresses(_connection.Host);
        var routes = KernelTables.Routes(_connection.Host, Ownership.RouteProtocol, anyTable: true);
        var foreign = routes.Exists(r => r.Route.Destination.Family == IpFamily.V6)
            ? ForeignRouteReader.Read(_connection.Host)
            : [];
        var links = ReadLinks();
        var names = links.ToDictionary(l => l.Index, l => l.Name);
        var tunnels = links.Exists(l => Ownership.IsTunnelAlias(l.Alias))
            ? _tunnels.Read().ToTunnels(index => names.TryGetValue(index, out var name) ? name : null)
            : null;
        var loopback = links.Find(l => l.IsLoopback)?.Index;
        var tunnelHosts = new Dictionary<(LinkName?, Ip?), Ip>();
        foreach (var hop in tunnels?.Hops ?? [])
            tunnelHosts[(hop.Link, hop.Gateway)] = hop.Host;
        return new(
            [.. links],
            GetHostAddresses(links, addresses),
            [
                .. routes
                    .Where(r => r.LinkIndex == 0 || names.ContainsKey(r.LinkIndex))
                    .Select(r => r.ToRoute(GetLinkName(names, r.LinkIndex)))
                    .Select(r =>
                        tunnelHosts.TryGetValue((r.Device, r.NextHop), out var host) ? r with { Tunnel = host } : r
                    ),
            ],
            [.. sandboxes.Select(_slaves.Observe)]
        )
        {
            Tunnels = tunnels,
            Encryption = new EncryptionOps(_connection).Read(links),
            PrivateLinks = [.. new PrivateLinkOps(_connection, _links).Read(links, addresses)],
            GatewayNeighbours = [.. _gatewayNeighbours.Read(links)],
            Rules = [.. RuleMessages.ReadAll(_connection.Host)],
            ForeignRoutes =
            [
                .. foreign
                    .Where(r => r.LinkIndex == 0 || (r.LinkIndex != loopback && names.ContainsKey(r.LinkIndex)))
                    .Select(r => r.ToRoute(GetLinkName(names, r.LinkIndex))),
            ],
        };
    }

    public ObservedKernel ObserveLinks()
    {
        var addresses = KernelTables.Addresses(_connection.Host); // before links, so that deleted links are noticed
        var links = ReadLinks();
        return new([.. links], GetHostAddresses(links, addresses), [], []);
    }

    public ObservedLink? Find(LinkName name) => KernelTables.FindLink(_connection.Host, name)?.Link;

    public ObservedSandbox ObserveSandbox(Sandbox sandbox) => _slaves.Observe(sandbox);

    public ImmutableArray<ObservedSandbox> ScanNamespaces(IReadOnlySet<ulong> excludedInodes) =>
        _scanner.Run(excludedInodes);

    public ForeignLink? FindModeConflict(LinkName parent, LinkType.Ipvlan type) =>
        !_asMacvlan && Find(parent) is { } link ? _guard.FindConflict(link.Index, type) : null;

    public ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type)
    {
        // A parent that has an ipvlan link is usable, which saves the search.
        var unproven = parents
            .Select(Find)
            .OfType<ObservedLink>()
            .Where(p => type.SharedMode is null || !_guard.HasWitness(p.Index));
        return _asMacvlan ? [] : [.. new ParentInspector(_connection).FindCompetingLinks(unproven, type)];
    }

    public ImmutableArray<LinkAddress> FindAddresses(AddressSearch search) => [.. _addresses.Find(search)];

    public (Sandbox? Sandbox, KernelFault? Fault) ResolveSandbox(string path)
    {
        try
        {
            using var netns = NetworkNamespace.Open(path);
            return (netns.Identity, null);
        }
        catch (NetlinkException e)
        {
            return (null, e.Fault);
        }
    }

    public ImmutableArray<NeighbourState> CheckNeighbours(IReadOnlyList<Hop> hops)
    {
        _connection.ClearIndexCache();
        return [.. hops.Select(_neighbours.Check)];
    }

    public ImmutableArray<Ip> FindUnresolvedNeighbours() => _neighbours.FindUnresolved();

    public Task<ImmutableArray<ProbeReply>> ProbeAddresses(
        LinkName link,
        IpvlanMode mode,
        ImmutableArray<Ip> addresses,
        ProbeOptions options
    ) => new OccupancyProbe(_connection).Run(link, mode, addresses, options);

    public ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes) =>
        new RouteLookup(_connection).FindShadowedRoutes(ownRoutes);

    /// <summary>Returns the key, port and peers of the WireGuard link, or null if it does not exist.</summary>
    public HostEncryption? ReadEncryptedPeers() =>
        Find(HostEncryption.Link) is { } link ? new EncryptionOps(_connection).ReadDevice(link) : null;

    public ImmutableArray<string> ListTables() => _connection.RunInHost(HostTables.List);

    public IDisposable? WatchTables(Action onChanged) =>
        TableMonitor.Start(
            _connection,
            (_, table, chain) =>
                table is NatRules.Table or HostEncryption.Table or SetHostGuard.Table
                || chain is HostForwarding.Chain or HostForwarding.NatChain,
            onChanged,
            _nat.IsUpdater
        );

    public T For<T>()
        where T : class =>
        new object[]
        {
            _nat,
            new EncryptionOps(_connection),
            new ServiceOps(_connection),
            new DhcpKernel(_connection),
            new HostGuardOps(_connection),
        }
            .OfType<T>()
            .Single();

    public KernelFeatures Probe() => _asMacvlan ? KernelProbe.Run() with { IpvlanProblem = null } : KernelProbe.Run();

    public IDisposable Watch(Action<KernelChanges> onChanged) => Watch(onChanged, MonitorBuffer);

    public void Dispose()
    {
        _neighbours.Dispose();
        _nat.Dispose();
        _gatewayNeighbours.Dispose();
        _addresses.Dispose();
        _connection.Dispose();
    }

    /// <summary>The monitor's receive buffer size, enough for a burst of 100,000 route messages.</summary>
    private const int MonitorBuffer = 32 * 1024 * 1024;

    internal IDisposable Watch(Action<KernelChanges> onChanged, int receiveBuffer) =>
        new NetlinkMonitor(() => _connection.OpenInHost(receiveBuffer), onChanged);

    /// <summary>Netlink describes a Wi-Fi interface like any other network card, so this asks sysfs.</summary>
    private List<ObservedLink> ReadLinks() =>
        KernelTables
            .Links(_connection.Host)
            .ConvertAll(l =>
                l.Link.Kind == "virt_wifi"
                || (
                    l.Link is { Kind: "", IsEthernet: true }
                    && Directory.Exists($"/sys/class/net/{l.Link.Name}/phy80211")
                )
                    ? l.Link with
                    {
                        IsWireless = true,
                    }
                    : l.Link
            );

    /// <summary>Omits the addresses of deleted links, and those of NAT gateways, which every host has.</summary>
    private static ImmutableArray<ObservedAddress> GetHostAddresses(
        List<ObservedLink> links,
        List<ObservedAddress> addresses
    )
    {
        var indexes = links.Where(l => !PrivateLink.IsGateway(l)).Select(l => l.Index).ToHashSet();
        return [.. addresses.Where(a => indexes.Contains(a.LinkIndex))];
    }

    private static KernelOp ToMacvlan(KernelOp op) =>
        op switch
        {
            PlugSlave { Slave.Type: LinkType.Ipvlan } o => o with
            {
                Slave = o.Slave with { Type = ToMacvlan(o.Slave.Type) },
            },
            CreateRuntimeLink { Slave.Type: LinkType.Ipvlan } o => o with
            {
                Slave = o.Slave with { Type = ToMacvlan(o.Slave.Type) },
            },
            _ => op,
        };

    private static LinkType.Macvlan ToMacvlan(LinkType type) =>
        new(MacvlanMode.Bridge) { StandsInForL3 = !type.HasNeighbours };

    private static LinkName? GetLinkName(Dictionary<int, LinkName> names, int index) =>
        index == 0 ? null : names[index];

    private static BatchKind GetBatchKind(KernelOp op) =>
        op switch
        {
            CreateDummy or CreateVlan or CreateRuntimeLink or SetLinkUp or SetLinkMtu => BatchKind.HostLink,
            SetPrivateLink or SetEncryption => BatchKind.HostLink,
            SetGatewayNeighbour or DeleteGatewayNeighbour or SetHostGuard => BatchKind.Nat,
            SetNat or DeleteConnections or SetServiceBinding or SetServiceRedirect => BatchKind.Nat,
            DeleteLink => BatchKind.DeleteLinks,
            PlugSlave => BatchKind.Plug,
            RepairSlave or UpdateSlave or LimitRoutes => BatchKind.Repair,
            UnplugSlave => BatchKind.Unplug,
            AddRoute or DeleteRoute => BatchKind.Routes,
            AddRule or DeleteRule => BatchKind.Rules,
            SetTunnels => BatchKind.Tunnels,
            _ => throw new ArgumentException($"Unsupported kernel operation: {op}.", nameof(op)),
        };

    private void Apply(BatchKind kind, ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        try
        {
            switch (kind)
            {
                case BatchKind.DeleteLinks:
                    _links.Delete(ops, results);
                    break;
                case BatchKind.Plug:
                    _creator.Plug(ops, results);
                    break;
                case BatchKind.Unplug:
                    _slaves.Unplug(ops, results);
                    break;
                case BatchKind.Routes:
                    _routes.Run(ops, results);
                    break;
                default:
                    ApplyEach(ops, results);
                    break;
            }
        }
        catch (NetlinkException e)
        {
            // The socket failed, so the outcome of the remaining operations is unknown.
            foreach (ref var result in results)
                result ??= e.Fault;
        }

        if (kind is BatchKind.HostLink or BatchKind.DeleteLinks)
            _connection.ClearIndexCache();
    }

    private void ApplyEach(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        for (var i = 0; i < ops.Length; i++)
        {
            try
            {
                results[i] = ApplyOne(ops[i]);
            }
            catch (NetlinkException e)
            {
                results[i] = e.Fault;
            }
        }
    }

    private KernelFault? ApplyOne(KernelOp op) =>
        op switch
        {
            CreateDummy o => _links.Create(o),
            CreateVlan o => _links.Create(o),
            CreateRuntimeLink o => _links.Create(o),
            SetPrivateLink o => new PrivateLinkOps(_connection, _links).Set(o),
            SetGatewayNeighbour o => _gatewayNeighbours.Set(o),
            DeleteGatewayNeighbour o => _gatewayNeighbours.Delete(o),
            SetEncryption o => new EncryptionOps(_connection).Set(o, _links),
            SetNat o => _nat.Set(o),
            SetHostGuard o => new HostGuardOps(_connection).Set(o),
            DeleteConnections o => _nat.Delete(o),
            SetServiceBinding o => new ServiceOps(_connection).Set(o),
            SetServiceRedirect o => new ServiceOps(_connection).Set(o),
            SetLinkUp o => _links.SetUp(o),
            SetLinkMtu o => _links.SetMtu(o),
            RepairSlave o => _slaves.Repair(o.Slave),
            UpdateSlave o => _slaves.Update(o),
            LimitRoutes o => _slaves.Limit(o),
            SetTunnels o => _tunnels.Set(o),
            AddRule o => RuleMessages.Add(_connection.Host, o),
            DeleteRule o => RuleMessages.Delete(_connection.Host, o),
            _ => throw new ArgumentException($"Unsupported kernel operation: {op}.", nameof(op)),
        };
}
