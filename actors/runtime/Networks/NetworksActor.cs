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
/// All networks on this host: attaches those that the registry's catalogue has, detaches those that were removed,
/// and tries again when a parent link may have come back. Parent of one <see cref="HostNetworkActor"/> per network.
/// </summary>
/// <param name="heard">Outlives this actor.</param>
internal sealed class NetworksActor(NodeContext node, NetworkServices services, NetworksHeard heard) : AskedActor
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<NetworkId, Attach> _waiting = [];
    private readonly HostNetworkActors _networks = new(Context, node, services);
    private readonly ClusterLeave _leave = new(node, heard, Context.GetLogger());

    private NetworkDetachments _detachments = null!;

    /// <summary>
    /// What this start of the node has compared with its journal, so that only what differs is looked at; nothing of
    /// the catalogue that was kept from before.
    /// </summary>
    private Catalogue _compared = Catalogue.Empty;

    /// <summary>The newest catalogue is told to each instance, since the registry says it once.</summary>
    public static Supervised Supervised(NodeContext node, NetworkServices services) =>
        new(Props.Create<NetworksActor>(node, services, new NetworksHeard()))
        {
            Remembered = [typeof(CatalogueUpdate)],
            IsForAnyInstance = static message => message is IToNetwork or NetworkGranted or LeaveAll,
        };

    /// <summary>For the reason that deciders have.</summary>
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
            Follow(newest); // what has gone comes back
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
    /// A block that is claimed anywhere makes a catalogue, and concerns one network. Beside those that differ, the ones
    /// that were granted since the last: they may have come and gone in between. Of the first catalogue it is all.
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
            _log.Warning("network {Name} waits: {Refusal}", attach.Spec.Name, refusal.Text);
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
        if (!asker.Equals(Self)) // what a catalogue lacks, a later one may have again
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
    /// What could not be attached, and what an actor was to do that has stopped, as it does when its journal fails. A
    /// pass of the reconciler is as good a moment as any: nothing says when a disk is well again.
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
                _networks.Get(id); // its actor has work of its own, so it is made anew though nobody asks
        }
    }

    /// <summary>The newest catalogue can know of it.</summary>
    private bool IsCompared(NetworkId id) =>
        !ReferenceEquals(_compared, Catalogue.Empty) && heard.Granted.GetValueOrDefault(id) <= _compared.Version;

    private Refusal NotHere(NetworkId network)
    {
        if (node.ReadModels.Waiting.Current.TryGetValue(network, out var why))
            return new(RefusalCodes.NetworkDegraded, $"the network is not attached on this host: {why.Text}");
        return _waiting.ContainsKey(network)
            ? new(RefusalCodes.NotReady, "this host has just heard of the network and is attaching it: ask again.")
            : new(RefusalCodes.NetworkUnknown, $"this host knows no network {network}.");
    }
}
