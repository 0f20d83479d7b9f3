using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Routes;

/// <summary>
/// Signals that this host's routes may have changed: it gained or lost a block, or a network gained its first local
/// endpoint or lost its last.
/// </summary>
public sealed record OwnRoutesChanged;

/// <summary>All next hops that this host advertises, and the changes since the previous version.</summary>
/// <param name="Version">Restarts at 1 each time the host starts, and has no gaps.</param>
public sealed record OwnRoutes(
    long Incarnation,
    long Version,
    IReadOnlyList<HopAdvertisement> All,
    ImmutableArray<HopAdvertisement> Advertised,
    ImmutableArray<HopKey> Withdrawn
);

/// <summary>
/// Advertises this host's next hops, and turns peers' advertisements into routes for the reconciler after checking them
/// against the registry's list of block owners. Each change is processed immediately.
/// </summary>
public sealed class RouteTableActor : UntypedActor, IWithTimers
{
    private readonly NodeContext _node;
    private readonly IActorRef _reconciler;
    private readonly IActorRef _cluster;
    private readonly RouteTable _table;
    private readonly RouteRejectionLog _rejections;
    private RouteBasis _basis;
    private ObservedKernel _kernel;
    private OwnRoutes? _advertisement;
    private readonly LocalHopTracker _ownHops;
    private readonly HostAddresses _hosts = new();
    private readonly MembershipChanges _membership = new();
    private bool _hasUnregisteredHost;
    private bool _hasSentRoutes;
    private bool _knowsAllHosts;

    public RouteTableActor(NodeContext node, IActorRef reconciler, IActorRef cluster)
    {
        (_node, _reconciler, _cluster) = (node, reconciler, cluster);
        Context.System.EventStream.Subscribe(Self, typeof(KernelReport)); // first, so that no report is missed
        _kernel = node.ReadModels.Kernel.Current.Observed;
        _ownHops = new(node.Fabric);
        _basis = new(node.ReadModels.Catalogue.Current, node.View.Current, _kernel)
        {
            IsCatalogueCached = true,
            Fabric = node.Fabric,
        };
        _table = new(_basis);
        _rejections = new(Context.System.EventStream, Context.GetLogger());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(OwnRoutesChanged));
        Context.System.EventStream.Subscribe(Self, typeof(ResendPeerRoutes));
        Context.System.EventStream.Subscribe(Self, typeof(PeersChanged));
        Timers.StartPeriodicTimer("rejects", new Tick(), RouteRejectionLog.CheckInterval);
        ApplyChanges(_table.Rebase(_basis));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PeerHopsUpdate hops:
                _rejections.AddParseErrors(hops.Host, hops.ParseErrors);
                ApplyChanges(_table.ApplyPeerUpdate(hops.Host, hops.IsFull, hops.Advertised, hops.Withdrawn));
                _hosts.Update(hops.Host, hops.Advertised);
                _hasUnregisteredHost |= !_basis.Catalogue.Hosts.ContainsKey(hops.Host);
                PublishHostAddresses();
                if (_table.Verdicts.GetValueOrDefault(hops.Host)?.Values.Any(v => v.Route?.Tunnel is not null) == true)
                    _reconciler.Tell(new RunRequested(WithSandboxes: false)); // updates the route to that host itself
                break;
            case MembersUpdated:
                FollowFabric();
                RefreshHostAddresses();
                break;
            case FeedRefused refused:
                _rejections.AddFeedRejection(refused);
                UpdateReadModel();
                break;
            case CatalogueUpdate update when !update.Catalogue.IsOlderThan(_basis.Catalogue):
                _basis = _basis with { IsCatalogueCached = false };
                Rebase(update.Catalogue);
                break;
            case OwnRoutesChanged:
                AdvertiseHops(); // advertise first, because peers are waiting
                Rebase(_basis.Catalogue);
                break;
            case KernelReport report when !_basis.IsReady || !HasSameLinks(report.Observed):
                _kernel = report.Observed;
                Rebase(_basis.Catalogue);
                AdvertiseHops();
                break;
            case PeersChanged changed:
                if (_table.OnHopsDown(changed.Peers.Dead) is { AffectKernel: true } lost)
                    ApplyChanges(lost);
                break;
            case ResendPeerRoutes when _hasSentRoutes:
                _reconciler.Tell(AllRoutes);
                break;
            case Tick:
                _rejections.CheckPending(_table);
                AdvertiseHops(); // the host may have been unfenced
                RefreshHostAddresses();
                UpdateReadModel();
                break;
            case CatalogueUpdate or KernelReport or ResendPeerRoutes:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Returns whether the kernel's links, addresses and key are unchanged, so routes need no revalidation.
    /// </summary>
    private bool HasSameLinks(ObservedKernel kernel) =>
        kernel.Links.SequenceEqual(_kernel.Links)
        && kernel.Addresses.SequenceEqual(_kernel.Addresses)
        && kernel.Encryption?.PublicKey == _kernel.Encryption?.PublicKey;

    private void FollowFabric()
    {
        if (_basis.Fabric == _node.Fabric)
            return;
        _basis = _basis with { Fabric = _node.Fabric };
        _ownHops.SetFabric(_basis.Fabric);
        Rebase(_basis.Catalogue);
        AdvertiseHops();
        _reconciler.Tell(new RunRequested(WithSandboxes: false));
    }

    private void Rebase(Catalogue catalogue)
    {
        _basis = _basis with { Catalogue = catalogue, View = _node.View.Current, Kernel = _kernel };
        ApplyChanges(_table.Rebase(_basis));
    }

    private void ApplyChanges(RouteChanges changes)
    {
        _rejections.Add(changes.Rejected);
        if (_basis.IsReady && (changes.AffectKernel || !_hasSentRoutes))
        {
            _reconciler.Tell(
                _hasSentRoutes ? new PeerRoutes(IsFullTable: false, changes.Adds, changes.Removes) : AllRoutes
            );
            _hasSentRoutes = true;
        }

        UpdateReadModel();
        if (changes.AffectRoutedLoans)
            _reconciler.Tell(new RunRequested(WithSandboxes: false));
    }

    private void RefreshHostAddresses()
    {
        var cluster = _node.ReadModels.Cluster.Current;
        if (!_membership.Update(cluster, _basis.Catalogue) && !_hasUnregisteredHost)
            return;
        _hasUnregisteredHost = false;

        // A host that changed its address briefly appears as two members.
        var members = cluster
            .Members.Where(m => m is { IsSelf: false, Host: not null, OlderDuplicate: null })
            .OrderByDescending(m => m.Reachable)
            .DistinctBy(m => m.Host)
            .ToDictionary(m => m.Host!.Value, m => m.Ip);
        _hosts.UpdateMembers(members.Where(m => m.Value is not null).Select(m => (m.Key, m.Value!.Value)));
        _hosts.Retain(host => members.ContainsKey(host) || _basis.Catalogue.Hosts.ContainsKey(host));
        PublishHostAddresses();
    }

    private void PublishHostAddresses()
    {
        var hasChanged = !ReferenceEquals(_node.ReadModels.OtherHosts.Current, _hosts.All);
        _node.Writers.OtherHosts.Current = _hosts.All;
        if (
            !_knowsAllHosts
            && !_basis.IsCatalogueCached
            && _basis.Catalogue.Hosts.Keys.All(h => h == _node.Host || _table.GetAdvertisements(h) is not null)
        )
        {
            hasChanged = _knowsAllHosts = true;
            UpdateReadModel();
        }

        if (hasChanged && HasNat)
            _reconciler.Tell(new RunRequested(WithSandboxes: false));
    }

    /// <summary>The NAT table lists the other hosts.</summary>
    private bool HasNat => _node.View.Current.Networks.Values.Any(n => n.Spec is { HasNat: true });

    private PeerRoutes AllRoutes => new(IsFullTable: true, [.. _table.Desired.Values], []);

    private void UpdateReadModel()
    {
        var (before, after) = (_node.ReadModels.Routes.Current.HostRoutes, _table.HostRoutes);
        var (knownHosts, hosts) = (_node.ReadModels.Routes.Current.EncryptedHosts, GetEncryptedHosts());
        _node.Writers.Routes.Current = new(_table.Verdicts, _advertisement?.All ?? [], _rejections.Counts)
        {
            Basis = _table.Basis,
            Retained = _table.RetainedRoutes,
            HostRoutes = after,
            EncryptedHosts = hosts,
            KnowsAllHosts = _knowsAllHosts,
        };
        if (!hosts.Equals(knownHosts) || (!ReferenceEquals(before, after) && (before?.Count > 0 || after?.Count > 0)))
            _reconciler.Tell(new RunRequested(WithSandboxes: false));
    }

    private EncryptedHosts GetEncryptedHosts()
    {
        var catalogue = _basis.Catalogue;
        return _kernel.Encryption is null
            ? EncryptedHosts.Unknown
            : EncryptedHosts.Create(
                catalogue,
                !_basis.IsCatalogueCached,
                host =>
                    host != _node.Host
                    && !catalogue.Revoked.Keys.Any(r => HostNames.Match(r, catalogue.HostName(host))),
                host => _table.GetAdvertisements(host)?.Select(ad => (ad.Network, ad.Encryption))
            );
    }

    /// <summary>
    /// Advertises changed next hops, unless the registry has yet to confirm which address blocks this host owns.
    /// </summary>
    private void AdvertiseHops()
    {
        // Before the kernel has been read, the list would be empty and peers would remove their routes to this host.
        if (_node.ReadModels.Fence is not null || _kernel == ObservedKernel.Empty)
            return;
        var incarnation = _node.View.Current.Host.Incarnation;
        var (advertised, withdrawn) = _ownHops.Update(_node.View.Current, _kernel);
        if (advertised.IsEmpty && withdrawn.IsEmpty && _advertisement?.Incarnation == incarnation)
            return;
        _advertisement = new(incarnation, (_advertisement?.Version ?? 0) + 1, [.. _ownHops.All], advertised, withdrawn);
        _cluster.Tell(_advertisement);
        UpdateReadModel();
    }

    private sealed record Tick;
}
