using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Attaches the networks in the catalogue, detaches removed ones, and retries when a parent link may have reappeared.
/// Has one <see cref="HostNetworkActor"/> child per network.
/// </summary>
/// <param name="heard">State that survives restarts of this actor.</param>
internal sealed class NetworksActor(NodeContext node, NetworkServices services, NetworksHeard heard) : AskedActor
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<NetworkId, Attach> _waiting = [];
    private readonly HostNetworkActors _networks = new(Context, node, services);
    private readonly ClusterLeave _leave = new(node, heard, Context.GetLogger());

    private NetworkDetachments _detachments = null!;

    /// <summary>
    /// The last catalogue compared with the journal since startup, used to process only the differences. It is not
    /// initialized from the stored catalogue.
    /// </summary>
    private Catalogue _compared = Catalogue.Empty;

    /// <summary>Replays the latest catalogue to each new instance, because the registry sends it only once.</summary>
    public static Supervised Supervised(NodeContext node, NetworkServices services) =>
        new(Props.Create<NetworksActor>(node, services, new NetworksHeard()))
        {
            Remembered = [typeof(CatalogueUpdate)],
            IsForAnyInstance = static message => message is IToNetwork or NetworkGranted or LeaveAll,
        };

    /// <summary>Stops a failed child instead of restarting it, as decider actors do.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void PreStart()
    {
        _detachments = new(node, _networks);
        Context.FollowReports(node);
        foreach (var network in node.View.Current.Networks.Keys)
            _networks.Get(network);
    }

    protected override void PostStop()
    {
        foreach (var asker in _detachments.Askers)
            Unanswered.Tell(asker, Unanswered.InHost(Unanswered.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CatalogueUpdate update when heard.IsLeaving:
                _leave.Remember(update.Catalogue);
                break;
            case CatalogueUpdate update:
                Follow(update.Catalogue);
                break;
            case LeaveAll:
                _leave.Begin(Sender, Self, _networks.Get);
                break;
            case ClusterLeave.Ended ended:
                LeaveEnded(ended);
                break;
            case NetworkGranted or Join or Create or Reserve or Bind when heard.IsLeaving:
                Sender.Tell(
                    message is NetworkGranted late
                        ? new AttachResult(late.Network, ClusterLeave.IsLeaving)
                        : ClusterLeave.IsLeaving
                );
                break;
            case NetworkGranted granted:
                heard.Granted[granted.Network] = granted.Version;
                node.CrashPoint("network-create.granted");
                _networks.Get(granted.Network).Forward(new Attach(granted.Network, granted.Spec, granted.Created));
                break;
            case Detach detach:
                DetachFrom(detach, Sender);
                break;
            case DetachResult result:
                _detachments.Detached(result);
                break;
            case HostNetworkStopped stopped:
                _networks.Stopped(stopped);
                break;
            case AttachResult result:
                Attached(result);
                break;
            case KernelReport report:
                Look(report);
                break;
            case Surrender surrender when !node.View.Current.Networks.ContainsKey(surrender.Network):
                Sender.Tell(new BlocksGivenUp([]));
                break;
            case IToNetwork to when node.View.Current.Networks.ContainsKey(to.Network):
                _networks.Get(to.Network).Forward(to);
                break;
            case IToNetwork to:
                Sender.Tell(NotHere(to.Network));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void LeaveEnded(ClusterLeave.Ended ended)
    {
        if (_leave.End(ended) is { } newest)
        {
            _compared = Catalogue.Empty;
            Follow(newest); // Reattaches the networks that were already detached.
        }

        ended.Asker.Tell((object?)ended.Refusal ?? Done.Instance);
    }

    private void Follow(Catalogue catalogue)
    {
        if (catalogue.IsOlderThan(node.ReadModels.Catalogue.Current))
            return;
        node.ReadModels.Catalogue.Current = heard.Shown(catalogue);
        var attached = node.View.Current.Networks;
        foreach (var id in Doubtful(catalogue, attached))
        {
            var isHere = attached.ContainsKey(id);
            if (!catalogue.Networks.TryGetValue(id, out var entry))
            {
                if (
                    (isHere ? catalogue.HasRemoved(id) : _waiting.ContainsKey(id))
                    && heard.Granted.GetValueOrDefault(id) <= catalogue.Version
                )
                {
                    Self.Tell(new Detach(id));
                }
            }
            else if (isHere)
            {
                _networks.Get(id).Tell(new CompareBlocks(id));
            }
            else if (!heard.IsRemoved(id) && !_waiting.ContainsKey(id))
            {
                TryAttach(new(id, entry.Spec, entry.Created));
            }
        }

        _compared = catalogue;
        foreach (var known in heard.Granted.Where(s => s.Value <= catalogue.Version).ToList())
            heard.Granted.Remove(known.Key);
        node.ReadModels.Compared.Current = new(catalogue.Version) { Cluster = catalogue.Cluster };
        Context.System.EventStream.Publish(node.ReadModels.Compared.Current);
    }

    /// <summary>
    /// Returns the networks to recheck: all for the first catalogue, then only changed ones, since every block claim
    /// produces a catalogue. Newly granted networks are included because they may already have been removed again.
    /// </summary>
    private IEnumerable<NetworkId> Doubtful(Catalogue catalogue, SortedMap<NetworkId, HostNetworkState> attached)
    {
        var differ = catalogue.Networks.ChangedSince(_compared.Networks).Union(heard.Granted.Keys);
        var isFirst =
            ReferenceEquals(_compared, Catalogue.Empty)
            || _compared.Cluster != catalogue.Cluster
            || !_compared.Conflicts.SequenceEqual(catalogue.Conflicts);
        return [.. isFirst ? differ.Union(attached.Keys).Union(_waiting.Keys) : differ];
    }

    private void TryAttach(Attach attach)
    {
        _waiting[attach.Network] = attach;
        _networks.Get(attach.Network).Tell(attach);
    }

    private void Attached(AttachResult result)
    {
        if (!_waiting.TryGetValue(result.Network, out var attach))
            return;
        if (node.View.Current.Networks.ContainsKey(result.Network))
        {
            NoLongerWaits(result.Network);
        }
        else if (
            result.Refusal is { } refusal
            && node.ReadModels.Waiting.Current.GetValueOrDefault(result.Network) != refusal
        )
        {
            _log.Warning("cannot attach network {Name} yet: {Refusal}", attach.Spec.Name, refusal.Text);
            node.ReadModels.Waiting.Current = node.ReadModels.Waiting.Current.SetItem(result.Network, refusal);
        }
    }

    private void NoLongerWaits(NetworkId network)
    {
        _waiting.Remove(network);
        node.ReadModels.Waiting.Current = node.ReadModels.Waiting.Current.Remove(network);
    }

    private void DetachFrom(Detach detach, IActorRef asker)
    {
        if (!asker.Equals(Self)) // A network missing from one catalogue may reappear in a later one.
            heard.Remove(detach.Network, node.ReadModels.Catalogue);
        NoLongerWaits(detach.Network);
        _detachments.Detach(detach, asker);
    }

    private void Look(KernelReport report)
    {
        if (heard.IsLeaving)
            return;
        TryAgain();
        foreach (var gone in VanishedSandboxes.In(report, node))
            Self.Tell(gone);
    }

    /// <summary>
    /// Retries failed attachments and the work of actors that stopped, for example after a journal failure. Runs after
    /// each reconciliation, because no event signals that a disk has recovered.
    /// </summary>
    private void TryAgain()
    {
        foreach (
            var waiting in _waiting
                .Values.Where(w => node.ReadModels.Waiting.Current.ContainsKey(w.Network) || !_networks.Has(w.Network))
                .ToList()
        )
        {
            TryAttach(waiting);
        }

        _detachments.TryAgain();
        foreach (var (id, here) in node.View.Current.Networks)
        {
            var isGone =
                !node.ReadModels.Catalogue.Current.Networks.ContainsKey(id)
                && (heard.IsRemoved(id) || (IsCompared(id) && _compared.HasRemoved(id)));
            if (isGone && here.Holders.IsEmpty && !_detachments.Has(id))
                Self.Tell(new Detach(id));
            else
                _networks.Get(id); // Re-create a stopped actor, because it has periodic work.
        }
    }

    /// <summary>Returns whether the last compared catalogue is recent enough to list the network.</summary>
    private bool IsCompared(NetworkId id) =>
        !ReferenceEquals(_compared, Catalogue.Empty) && heard.Granted.GetValueOrDefault(id) <= _compared.Version;

    private Refusal NotHere(NetworkId network)
    {
        if (node.ReadModels.Waiting.Current.TryGetValue(network, out var why))
            return new(RefusalCodes.NetworkDegraded, $"the network is not attached on this host: {why.Text}");
        return _waiting.ContainsKey(network)
            ? new(RefusalCodes.NotReady, "this host is still attaching the network. Retry shortly.")
            : new(RefusalCodes.NetworkUnknown, $"network {network} not found on this host.");
    }
}
