using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Sets up the cluster's networks on this host, tears down removed ones, and retries when a parent link may have
/// reappeared. Has one <see cref="HostNetworkActor"/> child per network.
/// </summary>
/// <param name="changes">State that survives restarts of this actor.</param>
internal sealed class NetworksActor(NodeContext node, NetworkServices services, RecentNetworkChanges changes)
    : ReplyOnFailureActor
{
    private readonly HostNetworkActors _networks = new(Context, node, services);
    private readonly ClusterLeave _leave = new(node, changes, Context.GetLogger());

    private PendingAttachments _attachments = null!;
    private NetworkDetachments _detachments = null!;

    /// <summary>
    /// The last cluster network list that this actor applied, kept so that it processes only the differences in the
    /// next one. Starts empty, even if a list is cached on disk.
    /// </summary>
    private Catalogue _compared = Catalogue.Empty;

    /// <summary>Resends the cluster's network list to this actor on restart. The registry sends it only once.</summary>
    public static Supervised Supervised(NodeContext node, NetworkServices services) =>
        new(Props.Create<NetworksActor>(node, services, new RecentNetworkChanges()))
        {
            ReplayedTypes = [typeof(CatalogueUpdate)],
            ShouldRedeliver = static message => message is INetworkMessage or NetworkGranted or LeaveAll,
        };

    /// <summary>Stops a failed child instead of restarting it. It recovers from its journal on next use.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void PreStart()
    {
        _attachments = new(node, _networks, Context.GetLogger());
        _detachments = new(node, _networks);
        Context.SubscribeToReports(node);
        foreach (var network in node.View.Current.Networks.Keys)
            _networks.GetOrStart(network);
    }

    protected override void PostStop()
    {
        foreach (var replyTo in _detachments.Callers)
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CatalogueUpdate update when changes.IsLeaving:
                _leave.DeferCatalogue(update.Catalogue);
                break;
            case CatalogueUpdate update:
                ApplyCatalogue(update.Catalogue);
                break;
            case LeaveAll:
                _leave.Begin(Sender, Self, _networks.GetOrStart);
                break;
            case ClusterLeave.Ended ended:
                OnLeaveEnded(ended);
                break;
            case NetworkGranted or Join or Create or Reserve or Bind when changes.IsLeaving:
                Sender.Tell(
                    message is NetworkGranted late
                        ? new AttachResult(late.Network, ClusterLeave.LeavingRefusal)
                        : ClusterLeave.LeavingRefusal
                );
                break;
            case NetworkGranted granted:
                changes.Granted[granted.Network] = granted.Version;
                node.CrashPoint("network-create.granted");
                _networks
                    .GetOrStart(granted.Network)
                    .Forward(new Attach(granted.Network, granted.Spec, granted.Created));
                break;
            case Detach detach:
                OnDetach(detach, Sender);
                break;
            case DetachResult result:
                _detachments.OnDetached(result);
                break;
            case HostNetworkStopped stopped:
                _networks.OnStopped(stopped);
                break;
            case AttachResult result:
                _attachments.OnResult(result);
                break;
            case KernelReport report:
                OnKernelReport(report);
                break;
            case Surrender surrender when !node.View.Current.Networks.ContainsKey(surrender.Network):
                Sender.Tell(new SurrenderResult([]));
                break;
            case INetworkMessage request when node.View.Current.Networks.ContainsKey(request.Network):
                _networks.GetOrStart(request.Network).Forward(request);
                break;
            case INetworkMessage request:
                Sender.Tell(NotAttachedRefusal(request.Network));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnLeaveEnded(ClusterLeave.Ended ended)
    {
        if (_leave.End(ended) is { } newest)
        {
            _compared = Catalogue.Empty;
            ApplyCatalogue(newest); // Reattaches the networks that were already detached.
        }

        ended.ReplyTo.Reply(ended.Refusal);
    }

    private void ApplyCatalogue(Catalogue catalogue)
    {
        if (catalogue.IsOlderThan(node.ReadModels.Catalogue.Current))
            return;
        node.ReadModels.Catalogue.Current = changes.Filter(catalogue);
        var attached = node.View.Current.Networks;
        foreach (var id in changes.GetNetworksToCheck(_compared, catalogue, attached.Keys.Union(_attachments.Networks)))
        {
            var isAttached = attached.ContainsKey(id);
            if (!catalogue.Networks.TryGetValue(id, out var entry))
            {
                if (
                    (isAttached ? catalogue.HasRemoved(id) : _attachments.Contains(id))
                    && changes.Granted.GetValueOrDefault(id) <= catalogue.Version
                )
                {
                    Self.Tell(new Detach(id));
                }
            }
            else
            {
                if (isAttached)
                    _networks.GetOrStart(id).Tell(new CompareBlocks(id));
                if (!changes.IsRemoved(id))
                    _attachments.Add(new(id, entry.Spec, entry.Created));
            }
        }

        _compared = catalogue;
        foreach (var known in changes.Granted.Where(s => s.Value <= catalogue.Version).ToList())
            changes.Granted.Remove(known.Key);
        node.ReadModels.Compared.Current = new(catalogue.Version) { Cluster = catalogue.Cluster };
        Context.System.EventStream.Publish(node.ReadModels.Compared.Current);
    }

    private void OnDetach(Detach detach, IActorRef replyTo)
    {
        if (!replyTo.Equals(Self)) // A network missing from one catalogue may reappear in a later one.
            changes.Remove(detach.Network, node.ReadModels.Catalogue);
        _attachments.Remove(detach.Network);
        _detachments.Detach(detach, replyTo);
    }

    private void OnKernelReport(KernelReport report)
    {
        if (changes.IsLeaving)
            return;
        RetryPending();
        foreach (var gone in VanishedSandboxes.Find(report, node))
            Self.Tell(gone, ActorRefs.Nobody);
    }

    /// <summary>
    /// Retries network setup and teardown that failed, for example because of a journal error. Runs after each kernel
    /// sync, because no event signals that a disk has recovered.
    /// </summary>
    private void RetryPending()
    {
        _attachments.Retry();
        _detachments.Retry();
        foreach (var (id, state) in node.View.Current.Networks)
        {
            var isGone =
                !node.ReadModels.Catalogue.Current.Networks.ContainsKey(id)
                && (changes.IsRemoved(id) || (IsCompared(id) && _compared.HasRemoved(id)));
            if (isGone && state.Holders.IsEmpty && !_detachments.IsPending(id))
                Self.Tell(new Detach(id));
            else
                _networks.GetOrStart(id); // Re-create a stopped actor, because it has periodic work.
        }
    }

    /// <summary>Returns whether this host has applied a cluster network list no older than this network.</summary>
    private bool IsCompared(NetworkId id) =>
        !ReferenceEquals(_compared, Catalogue.Empty) && changes.Granted.GetValueOrDefault(id) <= _compared.Version;

    private Refusal NotAttachedRefusal(NetworkId network)
    {
        if (node.ReadModels.AttachFailures.Current.TryGetValue(network, out var reason))
            return new(RefusalCodes.NetworkDegraded, $"the network is not attached on this host: {reason.Text}");
        return _attachments.Contains(network)
            ? new(RefusalCodes.NotReady, "this host is still attaching the network. Retry shortly.")
            : new(RefusalCodes.NetworkUnknown, $"network {network} not found on this host.");
    }
}

/// <summary>Notifies <see cref="NetworksActor"/> that the actor of a detached network has stopped.</summary>
internal sealed record HostNetworkStopped(NetworkId Network);

/// <summary>The actors of this host's networks, children of <see cref="NetworksActor"/>.</summary>
internal sealed class HostNetworkActors(IActorContext context, NodeContext node, NetworkServices services)
{
    private readonly HashSet<NetworkId> _stopping = [];

    public bool Contains(NetworkId network) => !context.Child(network.Value).IsNobody();

    /// <summary>Returns whether the actor still exists but no longer processes messages.</summary>
    public bool IsStopping(NetworkId network) => _stopping.Contains(network);

    /// <summary>Returns the network's actor, starting it if necessary.</summary>
    public IActorRef GetOrStart(NetworkId network)
    {
        if (Contains(network))
            return context.Child(network.Value);
        var child = context.ActorOf(Props.Create<HostNetworkActor>(node, network, services), network.Value);
        child.Tell(new CompareBlocks(network)); // A previous instance may have stopped before comparing.
        return child;
    }

    public void Stop(NetworkId network)
    {
        var child = context.Child(network.Value);
        _stopping.Add(network);
        context.WatchWith(child, new HostNetworkStopped(network));
        context.Stop(child);
    }

    public void OnStopped(HostNetworkStopped stopped) => _stopping.Remove(stopped.Network);
}
