using System.Collections.Immutable;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

/// <summary>
/// Keeps the policy tables in containers and on the host. They have no owner, so they outlive the daemon.
/// </summary>
public sealed class FilterTables : IFilterTables
{
    private static readonly KernelFault NatLost = new(
        FaultClass.Invalid,
        0,
        "the host's conntrack table was flushed, together with their address translations"
    )
    {
        SuggestedFix =
            "Each survives only if its client sends first. Avoid 'conntrack -F' on a host with NAT networks.",
    };

    private readonly NetlinkConnection _connection = new();
    private readonly PolicyTables _layout = new();
    private readonly NftTableWriter _writer = new();
    private readonly ConnectionMarks _marks = new();
    private readonly Dictionary<EndpointId, ContainerTables> _containers = [];
    private readonly GuardTable _guard;
    private (SharedGroups Groups, PolicyTables Layout)? _shared;
    private int _hostFlushes;

    /// <summary>Whether the host's last flush was seen as one. At the first check, the table may only be new.</summary>
    private bool? _isFlushCertain;

    public FilterTables() => _guard = new(_connection, HostFilter.Table);

    public FilterResult Apply(ContainerFilter container, FilterMode mode)
    {
        if (!_containers.Remove(container.Endpoint, out var tables))
            tables = new(GetTableName(container), GetLayout, _marks) { HostFlushes = _hostFlushes };
        if (container.Filter is not null)
            _containers[container.Endpoint] = tables;
        return Catch(() =>
        {
            using var netns = Open(container.Sandbox, mode);
            if (netns is null)
                return new(null);
            if (
                mode == FilterMode.Update
                && tables.DiffersOnlyInMembers(container)
                && _connection.UseNetfilter(netns, socket => tables.TryUpdateMembers(socket, container))
            )
            {
                return new(null)
                {
                    HasSandbox = true,
                    HasLink = true,
                    HasChanged = true,
                };
            }

            var (routing, socket) = _connection.RunIn(netns, OpenSockets);
            try
            {
                // Connections can open until tracking has started, and can send a packet as soon as it has.
                var (link, isNew) = (FindLink(routing, container), false);
                var result = tables.Write(socket, container, link, mode, () =>
                    (isNew, _) = (true, link is { Up: true } ? Track() : null)
                );
                var isFiltered = container.Filter is not null;
                if (link is not null && BridgeTracking.Set(_connection, routing, link, isFiltered) is { } fault)
                    result = result with { Fault = fault };
                var checksFlush = isNew || (mode, result.HasLink) == (FilterMode.Verify, true);
                var wasFlushed = checksFlush && OpenConnections.WasFlushed(socket, container.Endpoint) && !isNew;
                var needsTracking =
                    result.WasMissing
                    || wasFlushed
                    || (checksFlush && !container.FiltersOutbound && tables.HostFlushes != _hostFlushes);
                var lostNat = _isFlushCertain == true && tables.HostFlushes != _hostFlushes;
                if (needsTracking)
                    tables.HostFlushes = _hostFlushes;
                return result with { HasSandbox = true, TrackingFault = needsTracking ? Track(lostNat) : null };
            }
            finally
            {
                routing.Dispose();
                socket.CloseInBackground();
            }

            KernelFault? Track(bool lostNat = false) => TrackConnections(netns, socket, container, lostNat);
        });
    }

    public FilterResult Apply(HostFilter host, FilterMode mode) => Catch(() => _connection.UseNetfilter(null, socket =>
            {
                var table = _layout.ForHost(host);
                var (existed, hasChanged) = _writer.Write(socket, NFPROTO_INET, HostFilter.Table, table, mode);

                // The copy would lack the peers that the original keeps from the previous process.
                _guard.Write(host.KeepsPeers ? new() : _layout.ForGuard(table));
                return new FilterResult(null) { WasMissing = !existed && hasChanged, HasChanged = hasChanged };
            }));

    public KernelFault? Apply(IReadOnlyCollection<Quarantine> quarantines, bool keepsOthers) =>
        Catch(() =>
        {
            _connection.ClearIndexCache();
            var (inet, netdev) = _layout.ForQuarantines(
                quarantines.Where(q => _connection.IndexOf(q.Parent) != 0),
                keepsOthers
            );
            return _connection.UseNetfilter(null, socket =>
            {
                _writer.Write(socket, NFPROTO_INET, Quarantine.Table, inet);
                _writer.Write(socket, NFPROTO_NETDEV, Quarantine.Table, netdev);
                return new FilterResult(null);
            });
        }).Fault;

    public bool HasLostConnections()
    {
        var wasFlushed = Catch(() =>
            new(null)
            {
                HasChanged = _connection.UseNetfilter(null, socket =>
                    OpenConnections.WasFlushed(socket, endpoint: null)
                ),
            }
        ).HasChanged;
        _hostFlushes += wasFlushed ? 1 : 0;
        _isFlushCertain = wasFlushed ? _isFlushCertain is not null : _isFlushCertain ?? false;
        return wasFlushed;
    }

    public ISharedGroups? OpenSharedGroups(HostId host, bool creates)
    {
        SharedGroups? groups = null;
        var fault = Catch(() =>
        {
            groups = SharedGroups.Open(host, creates);
            return new(groups is null ? null : Probe(groups));
        }).Fault;
        if (fault is not null)
            groups?.Dispose();
        else if (groups is not null)
            _shared = (groups, new(groups));
        return _shared?.Groups;
    }

    public KernelFault? Probe() => Probe(null);

    public ImmutableArray<Denial> ReadDenials(ContainerFilter? container)
    {
        var started = TimeProvider.System.GetTimestamp();
        using var netns = container is null ? null : Open(container.Sandbox, FilterMode.Update);
        if (container is not null && netns is null)
            return [];
        var name = container is null ? HostFilter.Table : GetTableName(container);
        byte[] families = container is null ? [NFPROTO_INET] : [NFPROTO_INET, NFPROTO_NETDEV];
        return _connection.UseNetfilter(netns, socket =>
            families
                .Select(family => new NftReader(socket, family, name))
                .Where(reader => reader.GetFlags() is not null)
                .SelectMany(reader => reader.ReadRecords(started))
                .SelectMany(set => DenialRecords.Decode(set.Name, set.Elements, isOnHost: container is null))
                .ToImmutableArray()
        );
    }

    public IDisposable? Watch(Action onDeleted) =>
        TableMonitor.Start(
            _connection,
            (type, table, _) => (type, table) is (NFT_MSG_DELTABLE, HostFilter.Table),
            onDeleted
        );

    public void Dispose()
    {
        _shared?.Groups.Dispose();
        _guard.Dispose();
        _connection.Dispose();
    }

    private static string GetTableName(ContainerFilter container) => $"{HostFilter.Table}_{container.Endpoint.Value}";

    private static FilterResult Catch(Func<FilterResult> work)
    {
        try
        {
            return work();
        }
        catch (NetlinkException e)
        {
            // The kernel reports a missing expression or hook as ENOENT, and a missing subsystem as EINVAL.
            return new(
                e.Fault.Errno is Errno.ENOENT or Errno.EINVAL || e.Fault.Class == FaultClass.Unsupported
                    ? e.Fault with
                    {
                        Class = FaultClass.Unsupported,
                        SuggestedFix =
                            "Network policy requires Linux 5.16 or later with nf_tables, nft_ct, "
                            + "CONFIG_NETFILTER_EGRESS and CONFIG_IP_ROUTE_CLASSID.",
                    }
                    : e.Fault
            );
        }
    }

    private static KernelFault? Probe(SharedGroups? groups)
    {
        // The namespace ends with the thread and its socket.
        KernelFault? fault = null;
        var thread = new Thread(() => fault = Catch(() => WriteSample(groups)).Fault)
        {
            IsBackground = true,
            Name = "nft-probe",
        };
        thread.Start();
        thread.Join();
        return fault;
    }

    /// <summary>Moves the calling thread to a new namespace, and filters the loopback link there.</summary>
    private static FilterResult WriteSample(SharedGroups? groups)
    {
        if (Tmds.Linux.LibC.unshare(Tmds.Linux.LibC.CLONE_NEWNET) != 0)
            throw NetlinkException.FromErrno("unshare(CLONE_NEWNET)");
        var denied = new DirectionFilter(
            [new(new(AddressSet.Empty, new(0, IsShareable: true)), PortSet.All)],
            FilterVerdict.Deny
        );
        var address = new AddressFilter(Prefix.Parse("192.0.2.1/32"), denied, denied, PeerSet.Empty, PeerSet.Empty);
        var filter = new EndpointFilter(default, [address], IsClosed: true);
        var link = new ObservedLink(1, LinkName.Parse("lo"), "", "", 0, 0, Up: false, Running: false, null, null, null);
        var (layout, writer, socket) = (new PolicyTables(groups), new NftTableWriter(), NetlinkSocket.OpenNetfilter());
        try
        {
            var table = layout.ForContainer(filter, link.Name, filtersOutbound: true, generation: 0);
            writer.Write(socket, NFPROTO_INET, HostFilter.Table, table, FilterMode.Update);
            writer.Write(socket, NFPROTO_NETDEV, HostFilter.Table, layout.ForLink(filter, link), FilterMode.Update);
            return new(null);
        }
        finally
        {
            socket.CloseInBackground();
        }
    }

    /// <summary>Opens a container's namespace, or returns null if it does not exist.</summary>
    /// <summary>Another path may lead to a newer namespace with this inode, which only the link can rule out.</summary>
    private static NetworkNamespace? Open(Sandbox sandbox, FilterMode mode) =>
        NetworkNamespace.TryFind(sandbox, triesOtherPaths: mode != FilterMode.Prepare);

    private static (NetlinkSocket Routing, NetlinkSocket Netfilter) OpenSockets()
    {
        var routing = NetlinkSocket.Open();
        try
        {
            return (routing, NetlinkSocket.OpenNetfilter());
        }
        catch
        {
            routing.Dispose();
            throw;
        }
    }

    /// <summary>Returns the endpoint's link once it has its final name, or null.</summary>
    private static ObservedLink? FindLink(NetlinkSocket routing, ContainerFilter container)
    {
        var alias = Ownership.SlaveAlias(container.Network, container.Endpoint);
        return
            KernelTables.Links(routing).Find(l => l.Link.Alias == alias)?.Link is { } link
            && (link.Up || link.Name != Ownership.TemporaryName(container.Endpoint))
            ? link
            : null;
    }

    private PolicyTables GetLayout(ContainerFilter container) =>
        container.SharesGroups ? _shared!.Value.Layout : _layout;

    /// <param name="lostNat">Whether the host has lost the translations of its connections.</param>
    private KernelFault? TrackConnections(
        NetworkNamespace netns,
        NetlinkSocket socket,
        ContainerFilter container,
        bool lostNat
    )
    {
        var own = container.Filter!.Addresses.RemoveAll(a => !a.Local.IsSingle);
        List<Connection> connections;
        try
        {
            connections = _connection.RunIn(netns, () =>
                OpenConnections.Read(own.Select(a => a.Local.First).ToHashSet())
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new(FaultClass.Invalid, 0, e.Message);
        }

        var members = container.SharesGroups
            ? container.Members.WithShared(_shared!.Value.Groups.Members)
            : container.Members;

        // An entry without NAT would keep the host from translating the connection again.
        var onHost = connections.FindAll(c => !container.HasNat || (IsInCluster(c.Client) && IsInCluster(c.Server)));
        return OpenConnections.Track(socket, connections)
            ?? (
                container.FiltersOutbound
                    ? null
                    : _connection.UseNetfilter(null, host => OpenConnections.Track(host, onHost))
            )
            ?? (lostNat && onHost.Count < connections.Count ? NatLost : null);

        bool IsInCluster(SocketEnd end) => own.Any(a => a.ClusterAddresses.Contains(end.Address, members));
    }
}
