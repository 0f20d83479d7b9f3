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
    private const int MaxListedEndpoints = 5;
    private static readonly TimeSpan DetachTimeout = TimeSpan.FromSeconds(30);

    private static readonly Refusal Leaving = new(
        RefusalCodes.NotReady,
        "this host is leaving or has left the cluster. Restart ipvland to use it again."
    );

    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>The networks that this host has yet to attach or update.</summary>
    private readonly Dictionary<NetworkId, Attach> _attaching = [];

    /// <summary>
    /// The callers waiting for each network's removal. The user's command and the registry's next broadcast both
    /// request the removal, so it runs once and every caller gets the reply.
    /// </summary>
    private readonly Dictionary<NetworkId, List<IActorRef>> _detaching = [];

    /// <summary>The callers of <see cref="AwaitUpdates"/>.</summary>
    private readonly List<IActorRef> _awaitingUpdates = [];

    /// <summary>The networks whose actor still exists but no longer processes messages.</summary>
    private readonly HashSet<NetworkId> _stopping = [];

    /// <summary>The cluster's latest network list while leaving, used to reattach the networks if that fails.</summary>
    private Catalogue _deferred = Catalogue.Empty;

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
            ShouldRedeliver = static message =>
                message is INetworkMessage or NetworkGranted or LeaveAll or AwaitUpdates or PublishAmended,
        };

    /// <summary>Publishes the cached catalogue. Call this before starting any actor that reads it.</summary>
    public static void PublishCached(NodeContext node, Catalogue cached)
    {
        if (node.ReadModels.Catalogue.Current.Version != 0)
            return;
        // The cache is saved with a delay, so it may predate removals that were acknowledged.
        var unattached = cached.Networks.Keys.Except(node.View.Current.Networks.Keys);
        node.Writers.Catalogue.Current = cached.Without(node.FindRemovedNetworks(node.Host, [.. unattached]));
    }

    /// <summary>Stops a failed child instead of restarting it. It recovers from its journal on next use.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void PreStart()
    {
        Context.SubscribeToReports(node);
        foreach (var network in node.View.Current.Networks.Keys)
            GetOrStart(network);
    }

    protected override void PostStop()
    {
        foreach (var replyTo in _detaching.Values.SelectMany(callers => callers).Concat(_awaitingUpdates))
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CatalogueUpdate update when changes.IsLeaving:
                _deferred = update.Catalogue.IsOlderThan(_deferred) ? _deferred : update.Catalogue;
                break;
            case CatalogueUpdate update:
                ApplyCatalogue(update.Catalogue);
                break;
            case PublishAmended amended:
                node.Writers.Catalogue.Current = amended.Catalogue;
                Sender.Tell(Done.Instance);
                break;
            case AwaitUpdates:
                _awaitingUpdates.Add(Sender);
                break;
            case LeaveAll:
                BeginLeave(Sender);
                break;
            case LeaveEnded ended:
                EndLeave(ended);
                break;
            case NetworkGranted or Join or Create or Reserve or Bind when changes.IsLeaving:
                Sender.Tell(message is NetworkGranted late ? new AttachResult(late.Network, Leaving) : Leaving);
                break;
            case NetworkGranted granted:
                changes.Granted[granted.Network] = granted.Version;
                node.CrashPoint("network-create.granted");
                GetOrStart(granted.Network).Forward(new Attach(granted.Network, granted.Spec, granted.Created));
                break;
            case Detach detach:
                OnDetach(detach, Sender);
                break;
            case DetachResult result:
                OnDetached(result);
                break;
            case ActorStopped stopped:
                _stopping.Remove(stopped.Network);
                if (_detaching.ContainsKey(stopped.Network) && !HasActor(stopped.Network))
                    GetOrStart(stopped.Network).Tell(new Detach(stopped.Network));
                break;
            case AttachResult result:
                OnAttachResult(result);
                break;
            case KernelReport report:
                OnKernelReport(report);
                break;
            case Surrender surrender when !node.View.Current.Networks.ContainsKey(surrender.Network):
                Sender.Tell(new SurrenderResult([]));
                break;
            case INetworkMessage request when node.View.Current.Networks.ContainsKey(request.Network):
                GetOrStart(request.Network).Forward(request);
                break;
            case INetworkMessage request:
                Sender.Tell(NotAttachedRefusal(request.Network));
                break;
            default:
                Unhandled(message);
                break;
        }

        if (_awaitingUpdates.Count > 0 && !_attaching.Keys.Any(IsUpdating))
        {
            _awaitingUpdates.ForEach(replyTo => replyTo.Tell(Done.Instance));
            _awaitingUpdates.Clear();
        }
    }

    private bool IsUpdating(NetworkId network) =>
        _attaching[network].Spec.Revision > 0 && !node.ReadModels.AttachFailures.Current.ContainsKey(network);

    private void ApplyCatalogue(Catalogue catalogue)
    {
        if (catalogue.IsOlderThan(node.ReadModels.Catalogue.Current))
            return;
        node.Writers.Catalogue.Current = changes.Filter(catalogue);
        var attached = node.View.Current.Networks;
        foreach (var id in changes.GetNetworksToCheck(_compared, catalogue, attached.Keys.Union(_attaching.Keys)))
        {
            var isAttached = attached.ContainsKey(id);
            if (!catalogue.Networks.TryGetValue(id, out var entry))
            {
                if (
                    (isAttached ? catalogue.HasRemoved(id) : _attaching.ContainsKey(id))
                    && changes.Granted.GetValueOrDefault(id) <= catalogue.Version
                )
                {
                    Self.Tell(new Detach(id));
                }
            }
            else
            {
                if (isAttached)
                    GetOrStart(id).Tell(new CompareBlocks(id));
                if (!changes.IsRemoved(id))
                    AttachIfNew(new(id, entry.Spec, entry.Created));
            }
        }

        _compared = catalogue;
        foreach (var known in changes.Granted.Where(s => s.Value <= catalogue.Version).ToList())
            changes.Granted.Remove(known.Key);
        node.Writers.Compared.Current = new(catalogue.Version) { Cluster = catalogue.Cluster };
        Context.System.EventStream.Publish(node.ReadModels.Compared.Current);
    }

    /// <summary>Starts applying a definition, unless it is applied or pending already.</summary>
    private void AttachIfNew(Attach attach)
    {
        var pending = _attaching.GetValueOrDefault(attach.Network);
        if (!IsApplied(attach) && !attach.Spec.Equals(pending?.Spec))
            SendAttach(attach);
    }

    private void SendAttach(Attach attach)
    {
        _attaching[attach.Network] = attach;
        GetOrStart(attach.Network).Tell(attach);
    }

    private void OnAttachResult(AttachResult result)
    {
        var (network, failures) = (result.Network, node.Writers.AttachFailures);
        if (!_attaching.TryGetValue(network, out var attach))
            return;
        if (IsApplied(attach))
        {
            EndAttach(network);
        }
        else if (result.Refusal is null && node.View.Current.Networks.ContainsKey(network))
        {
            SendAttach(attach); // An earlier revision was still being attached.
        }
        else if (result.Refusal is { } refusal && failures.Current.GetValueOrDefault(network) != refusal)
        {
            _log.Warning("cannot attach network {Name} yet: {Refusal}", attach.Spec.Name, refusal.Text);
            failures.Current = failures.Current.SetItem(network, refusal);
        }
    }

    private void EndAttach(NetworkId network)
    {
        _attaching.Remove(network);
        node.Writers.AttachFailures.Current = node.ReadModels.AttachFailures.Current.Remove(network);
    }

    private bool IsApplied(Attach attach) =>
        node.View.Current.Networks.GetValueOrDefault(attach.Network)?.Spec is { } local
        && !attach.Spec.Supersedes(local);

    private void OnDetach(Detach detach, IActorRef replyTo)
    {
        var network = detach.Network;
        if (!replyTo.Equals(Self)) // A network missing from one catalogue may reappear in a later one.
            node.Writers.Catalogue.Current = changes.Remove(network, node.ReadModels.Catalogue.Current);
        EndAttach(network);
        if (_detaching.TryGetValue(network, out var callers))
        {
            callers.Add(replyTo);
        }
        else if (!_stopping.Contains(network) && (HasActor(network) || node.View.Current.Networks.ContainsKey(network)))
        {
            _detaching[network] = [replyTo];
            if (HasActor(network)) // It loses the request if it is stopping after a journal failure.
                WatchActorOf(network);
            GetOrStart(network).Tell(detach);
        }
        else
        {
            replyTo.Tell(new DetachResult(network));
        }
    }

    private void OnDetached(DetachResult result)
    {
        var network = result.Network;
        if (!_detaching.Remove(network, out var callers))
            return;
        foreach (var replyTo in callers)
            replyTo.Tell(result);
        if (node.View.Current.Networks.ContainsKey(network) || !HasActor(network))
            return;
        _stopping.Add(network);
        Context.Stop(WatchActorOf(network));
    }

    private static IActorRef WatchActorOf(NetworkId network) =>
        Context.WatchWith(Context.Unwatch(Context.Child(network.Value)), new ActorStopped(network));

    private void OnKernelReport(KernelReport report)
    {
        if (changes.IsLeaving)
            return;
        RetryPending();
        foreach (var gone in FindVanished(report))
            Self.Tell(gone, ActorRefs.Nobody);
    }

    /// <summary>Finds the endpoints whose namespace is gone, or that exist only in a restored journal.</summary>
    private IEnumerable<SandboxGone> FindVanished(KernelReport report)
    {
        var endpoints = node.View.Current.Endpoints;

        // A reboot destroys the links given to a container runtime, even if their namespace path exists again.
        var rebooted = endpoints
            .Values.Where(e => e is { IsHandedOver: true, IsJoined: true } && e.Sandbox!.BootId != node.BootId)
            .Select(e => e.Endpoint);

        // An endpoint may have moved to another namespace since the kernel was scanned.
        var missing = report.Observed.Sandboxes.Where(s => !s.Exists).Select(s => s.Sandbox).ToHashSet();
        var gone = report.VanishedEndpoints.Where(e =>
            endpoints.GetValueOrDefault(e)?.Sandbox is { } sandbox && missing.Contains(sandbox)
        );
        var stale = (report.Stale ?? []).Where(e => endpoints.GetValueOrDefault(e) is { IsJoined: true });
        return gone.Concat(rebooted)
            .Concat(stale)
            .Select(e => new SandboxGone(endpoints[e].Network, e, endpoints[e].Sandbox!));
    }

    /// <summary>
    /// Retries network setup and teardown that failed, for example because of a journal error. Runs after each kernel
    /// sync, because no event signals that a disk has recovered.
    /// </summary>
    private void RetryPending()
    {
        var failures = node.ReadModels.AttachFailures.Current;
        foreach (var (id, attach) in _attaching.Where(a => failures.ContainsKey(a.Key) || !HasActor(a.Key)))
            GetOrStart(id).Tell(attach);
        foreach (var id in _detaching.Keys.Where(id => !HasActor(id)))
            GetOrStart(id).Tell(new Detach(id));
        foreach (var (id, state) in node.View.Current.Networks)
        {
            var isGone =
                !node.ReadModels.Catalogue.Current.Networks.ContainsKey(id)
                && (changes.IsRemoved(id) || (IsCompared(id) && _compared.HasRemoved(id)));
            if (isGone && state.Holders.IsEmpty && !_detaching.ContainsKey(id))
                Self.Tell(new Detach(id));
            else
                GetOrStart(id); // Re-create a stopped actor, because it has periodic work.
        }
    }

    /// <summary>Returns whether this host has applied a cluster network list no older than this network.</summary>
    private bool IsCompared(NetworkId id) =>
        !ReferenceEquals(_compared, Catalogue.Empty) && changes.Granted.GetValueOrDefault(id) <= _compared.Version;

    private Refusal NotAttachedRefusal(NetworkId network)
    {
        if (node.ReadModels.AttachFailures.Current.TryGetValue(network, out var reason))
            return new(RefusalCodes.NetworkDegraded, $"the network is not attached on this host: {reason.Text}");
        return _attaching.ContainsKey(network)
            ? new TemporaryRefusal(RefusalCodes.NotReady, "this host is still attaching the network. Retry shortly.")
            : new Refusal(RefusalCodes.NetworkUnknown, $"network {network} not found on this host.");
    }

    /// <summary>
    /// Removes all networks from this host, and rejects new networks and container connections. Once that is done, only
    /// a restart undoes it, because the host cannot tell which requests the registry has received.
    /// </summary>
    private void BeginLeave(IActorRef replyTo)
    {
        if ((node.ReadModels.Fence ?? CheckNoEndpoints()) is { } refusal)
        {
            replyTo.Tell(refusal);
            return;
        }

        (changes.IsLeaving, _deferred) = (true, node.ReadModels.Catalogue.Current);
        Task.WhenAll(node.View.Current.Networks.Keys.Select(id => Depart(id, GetOrStart(id))).ToList())
            .PipeTo(Self, success: refusals => new LeaveEnded(replyTo, refusals.FirstOrDefault(r => r is not null)));
    }

    private void EndLeave(LeaveEnded ended)
    {
        changes.IsLeaving = ended.Refusal is null;
        if (ended.Refusal is { } refusal)
        {
            _log.Warning("failed to leave the cluster: {Refusal}", refusal.Text);
            _compared = Catalogue.Empty;
            ApplyCatalogue(_deferred); // Reattaches the networks that were already detached.
        }
        else
        {
            _log.Info("detached all networks from this host to leave the cluster");
        }

        ended.ReplyTo.Reply(ended.Refusal);
    }

    private static async Task<Refusal?> Depart(NetworkId id, IActorRef network)
    {
        try
        {
            return (await network.Request(new Depart(id), DetachTimeout)).Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(
                RefusalCodes.NotReady,
                $"detaching network {id} timed out after {DetachTimeout.TotalSeconds} s. Retry the command."
            );
        }
    }

    private Refusal? CheckNoEndpoints()
    {
        var endpoints = node
            .View.Current.Endpoints.Values.OrderBy(e => e.Name, StringComparer.Ordinal)
            .Select(e => $"name:\"{e.Name}\" id:\"{e.Endpoint.Short}\"")
            .ToList();
        if (endpoints.Count == 0)
            return null;
        var more = endpoints.Count > MaxListedEndpoints ? $" and {endpoints.Count - MaxListedEndpoints} more" : "";
        return new(
            RefusalCodes.NetworkInUse,
            $"this host has endpoints ({string.Join(", ", endpoints.Take(MaxListedEndpoints))}{more}) whose addresses "
                + "would be reassigned. Remove them before leaving the cluster."
        );
    }

    private static bool HasActor(NetworkId network) => !Context.Child(network.Value).IsNobody();

    /// <summary>Returns the network's actor, starting it if necessary.</summary>
    private IActorRef GetOrStart(NetworkId network)
    {
        if (HasActor(network))
            return Context.Child(network.Value);
        var child = Context.ActorOf(Props.Create<HostNetworkActor>(node, network, services), network.Value);
        child.Tell(new CompareBlocks(network)); // A previous instance may have stopped before comparing.
        return child;
    }

    /// <param name="Refusal">The reason a network is still attached, or null if all were detached.</param>
    private sealed record LeaveEnded(IActorRef ReplyTo, Refusal? Refusal);

    private sealed record ActorStopped(NetworkId Network);
}

/// <summary>Detaches all networks so that this host can leave the cluster.</summary>
internal sealed record LeaveAll : IRequest<Done>;

/// <summary>Publishes a catalogue that <see cref="CatalogueCacheActor"/> has amended and stored.</summary>
internal sealed record PublishAmended(Catalogue Catalogue) : IRequest<Done>;

/// <summary>Replies once each network update that this host has received is in force or has failed.</summary>
internal sealed record AwaitUpdates : IRequest<Done>;
