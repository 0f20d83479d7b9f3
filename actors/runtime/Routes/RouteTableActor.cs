using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Signals that local routes may have changed because of a block or a first or last endpoint.</summary>
public sealed class OwnRoutesChanged : INoSerializationVerificationNeeded
{
    private OwnRoutesChanged() { }

    public static OwnRoutesChanged Instance { get; } = new();
}

/// <summary>All next hops that this host advertises, and the changes since the previous version.</summary>
/// <param name="Version">Starts at 1 in each incarnation and has no gaps.</param>
public sealed record OwnRoutes(
    long Incarnation,
    long Version,
    IReadOnlyList<HopAd> All,
    ImmutableArray<HopAd> Told,
    ImmutableArray<HopKey> Withdrawn
) : INoSerializationVerificationNeeded;

/// <summary>
/// Distributes routes in both directions. Derives this host's advertised next hops from local state, and validates peer
/// advertisements against the catalogue to produce routes for the reconciler. Each change is processed immediately.
/// </summary>
public sealed class RouteTableActor : UntypedActor, IWithTimers
{
    private readonly NodeContext _node;
    private readonly IActorRef _reconciler;
    private readonly IActorRef _cluster;
    private readonly RouteTable _table;
    private readonly RejectLog _rejects;
    private RouteBasis _basis;
    private ObservedKernel _kernel;
    private OwnRoutes? _own;
    private readonly OwnHops _ownHops;
    private readonly HostAddresses _hosts = new();
    private bool _toldReconciler;

    public RouteTableActor(NodeContext node, IActorRef reconciler, IActorRef cluster)
    {
        (_node, _reconciler, _cluster) = (node, reconciler, cluster);
        Context.System.EventStream.Subscribe(Self, typeof(KernelReport)); // first, so that no report is missed
        _kernel = node.ReadModels.Kernel.Current.Observed;
        _ownHops = new(node.Fabric);
        _basis = new(node.ReadModels.Catalogue.Current, node.View.Current, _kernel)
        {
            IsKept = true,
            Fabric = node.Fabric,
        };
        _table = new(_basis);
        _rejects = new(Context.System.EventStream, Context.GetLogger());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(OwnRoutesChanged));
        Context.System.EventStream.Subscribe(Self, typeof(AllPeerRoutes));
        Context.System.EventStream.Subscribe(Self, typeof(PeersChanged));
        Timers.StartPeriodicTimer("rejects", LookAtRejects.Instance, RejectLog.Every);
        Done(_table.Rebase(_basis));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case HopsHeard heard:
                _rejects.Unreadable(heard.Host, heard.Unreadable);
                Done(_table.Hear(heard.Host, heard.Whole, heard.Told, heard.Withdrawn));
                _hosts.Hear(heard.Host, heard.Told);
                _node.ReadModels.OtherHosts.Current = _hosts.All;
                break;
            case MembersShown:
                LookAtHosts();
                break;
            case FeedRefused refused:
                _rejects.Refused(refused);
                Show();
                break;
            case CatalogueUpdate update when !update.Catalogue.IsOlderThan(_basis.Catalogue):
                _basis = _basis with { IsKept = false };
                Rebase(update.Catalogue);
                break;
            case OwnRoutesChanged:
                TellOwn(); // advertise first, because peers are waiting
                Rebase(_basis.Catalogue);
                break;
            case KernelReport report when !_basis.IsKnown || !SameLinks(report.Observed):
                _kernel = report.Observed;
                Rebase(_basis.Catalogue);
                TellOwn();
                break;
            case PeersChanged changed:
                if (_table.Lose(changed.Peers.Dead) is { AffectKernel: true } lost)
                    Done(lost);
                break;
            case AllPeerRoutes when _toldReconciler:
                _reconciler.Tell(AllRoutes);
                break;
            case LookAtRejects:
                _rejects.Settle(_table);
                TellOwn(); // the host may have been unfenced
                LookAtHosts();
                Show();
                break;
            case CatalogueUpdate or KernelReport or AllPeerRoutes:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Compares links and addresses, which route validation uses. Most reports change neither.</summary>
    private bool SameLinks(ObservedKernel kernel) =>
        kernel.Links.SequenceEqual(_kernel.Links) && kernel.Addresses.SequenceEqual(_kernel.Addresses);

    private void Rebase(Catalogue catalogue)
    {
        _basis = _basis with { Catalogue = catalogue, View = _node.View.Current, Kernel = _kernel };
        Done(_table.Rebase(_basis));
    }

    private void Done(RouteChanges changes)
    {
        _rejects.Add(changes.Rejected);
        if (_basis.IsKnown && (changes.AffectKernel || !_toldReconciler))
        {
            _reconciler.Tell(
                _toldReconciler ? new PeerRoutes(IsWhole: false, changes.Adds, changes.Removes) : AllRoutes
            );
            _toldReconciler = true;
        }

        Show();
    }

    private void LookAtHosts()
    {
        // A host that changed its address briefly appears as two members.
        var members = _node
            .ReadModels.Cluster.Current.Members.Where(m => m is { IsSelf: false, Host: not null, Elder: null })
            .OrderByDescending(m => m.Reachable)
            .DistinctBy(m => m.Host)
            .ToDictionary(m => m.Host!.Value, m => m.Ip);
        _hosts.See(members.Where(m => m.Value is not null).Select(m => (m.Key, m.Value!.Value)));
        _hosts.Keep(host => members.ContainsKey(host) || _basis.Catalogue.Hosts.ContainsKey(host));
        _node.ReadModels.OtherHosts.Current = _hosts.All;
    }

    private PeerRoutes AllRoutes => new(IsWhole: true, [.. _table.Desired.Values], []);

    private void Show() =>
        _node.ReadModels.Routes.Current = new(_table.Verdicts, _own?.All ?? [], _rejects.Counts)
        {
            Kept = _table.StillKept,
        };

    /// <summary>
    /// Advertises changed next hops. A fenced host neither advertises nor withdraws, as its ownership is unconfirmed.
    /// </summary>
    private void TellOwn()
    {
        if (_node.ReadModels.Fence is not null)
            return;
        var incarnation = _node.View.Current.Host.Incarnation;
        var (told, withdrawn) = _ownHops.Follow(_node.View.Current, _kernel);
        if (told.IsEmpty && withdrawn.IsEmpty && _own?.Incarnation == incarnation)
            return;
        _own = new(incarnation, (_own?.Version ?? 0) + 1, [.. _ownHops.All], told, withdrawn);
        _cluster.Tell(_own);
        Show();
    }

    private sealed class LookAtRejects : INoSerializationVerificationNeeded
    {
        public static readonly LookAtRejects Instance = new();
    }
}
