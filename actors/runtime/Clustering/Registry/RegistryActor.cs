using Akka.Persistence;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// The cluster singleton that records network names, subnets and hosts, and supervises the network actors. It assigns
/// nothing until all networks are loaded, or while its journal may be incomplete. The journal's unique key stops a
/// second instance at its first write. This file dispatches messages to the parts for hosts, networks and recovery.
/// </summary>
internal sealed partial class RegistryActor(NodeContext node, IHostDirectory hosts, IActorRef publisher)
    : DeciderActor<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(PersistenceIds.Registry)
{
    private readonly ReportedNetworks _reported = new();
    private long _publishedVersion = -1;
    private bool _isReady;

    /// <summary>
    /// Restarts the registry after a journal failure, which Akka's singleton manager would not do. Messages from the
    /// failed instance's child actors are dropped, because they could make the new instance release a network name that
    /// is still in use.
    /// </summary>
    public static Supervised Supervised(NodeContext node, IHostDirectory hosts, IActorRef publisher) =>
        new(Props.Create<RegistryActor>(node, hosts, publisher))
        {
            ShouldRedeliver = static message => message is IRegistryRequest or CatalogueRequest,
            IsShutdownMessage = static message => message is Stop,
            ToReply = RegistryRefused.From,
            RestartingRefusal = new(
                RefusalCodes.RegistryUnreachable,
                "the registry is restarting after a failure. No changes were made. Find its host with "
                    + "'ipvlanctl cluster status', check the log there, then retry."
            ),
        };

    /// <summary>The version of the catalogue.</summary>
    private long Version => LastSequenceNr + State.RetiredEvents + _reported.EventCount;

    protected override object ToReply(Refusal reason) => RegistryRefused.From(reason);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        Replay(State.Networks.Keys);
        node.FindNetworks(State.Networks.ContainsKey)
            .PipeTo(
                Self,
                success: found => new NetworksDiscovered(found, null),
                failure: e => new NetworksDiscovered([], e)
            );
    }

    protected override void OnEventPersisted(RegistryEvent @event)
    {
        if (RegistrySnapshot.GetRetiredNetwork(@event) is { } retired)
        {
            _reported.Remove(retired);
            if (Context.Child(retired.Value) is var child && !child.IsNobody())
                Context.Stop(Context.Unwatch(child));
        }

        if (@event is NetworkNameReserved reserved)
            _reported.UpdateEntry(reserved.Network);
        TrackRecovery(@event);
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case NetworksDiscovered found:
                if (found.Failure is { } failure)
                    Log.Error(failure, "failed to scan the journal for networks that are missing from the registry");
                Replay(found.Networks);
                MarkReplayed(default);
                break;
            case NetworkChanged changed:
                OnNetworkChanged(changed);
                break;
            case NetworkStopped stopped:
                Log.Error(
                    "restarting the registry: failed to read or write the journal of network {Network}",
                    stopped.Network
                );
                Context.Stop(Self);
                break;
            case Stop:
                Context.Stop(Self);
                break;
            case IClusterMessage when !_isReady || _merge is not null:
                Stash.Stash();
                break;
            case IRegistryRequest resent when TryRepeatReply(resent, Sender):
                break;

            case IRegistryRequest request when IsRetired(request.Stamp.Host):
                Sender.Tell(RefuseRetired(request.Stamp.Host));
                break;
            case IRegistryRequest request
            and not LeaveClusterRequest when hosts.FindOutdated(request.Stamp.Host) is { } outdated:
                Sender.Tell(RefuseOutdated(outdated));
                break;
            case RegisterHostRequest register:
                Register(register, Sender);
                break;
            case ForgetHostRequest forget:
                Forget(forget, Sender);
                break;
            case LeaveClusterRequest leave:
                RemoveHost(leave.Stamp, leave.Stamp.Host, Sender);
                break;

            case ChangeAccessRequest access when !PendingState.IsInRecovery:
                ChangeAccess(access, Sender);
                break;
            case RegistryVersionRequest when !PendingState.IsInRecovery:
                WhenPersisted(PublishAndReply(Sender, () => new AccessChanged(Version)));
                break;
            case RecordCredentialRequest(var credential, var isRenewal) when !PendingState.IsInRecovery:
                PublishAndReply(new RecordCredential(credential, isRenewal), Sender, () => new AccessChanged(Version));
                break;
            case ChangePolicyRequest(var change) when !PendingState.IsInRecovery:
                PublishAndReply(change, Sender, () => new AccessChanged(Version));
                break;
            case IEnrolmentRequest enrolment:
                HandleEnrolment(enrolment, Sender);
                break;

            case LookUpHost(var host, var lookups):
                if (_partialReports.ContainsKey(host))
                    RequestReport(host, lookups);
                break;
            case HostReportPart part:
                OnReportPart(part);
                break;
            case NetworkMergeWritten written:
                OnNetworkMergeWritten(written);
                break;
            case CatalogueRequest when PendingState.IsInRecovery:
                break; // an incomplete catalogue is worse than none
            case IRegistryRequest when PendingState.IsInRecovery:
                Sender.Tell(RefuseDuringRecovery());
                break;
            case CatalogueRequest:
                Sender.Tell(new CatalogueUpdate(BuildCatalogue()));
                break;

            case IRegistryRequest request:
                HandleNetworkRequest(request, Sender);
                break;
            case NetworkReady ready:
                OnNetworkCreated(ready);
                break;
            case NetworkUpdateEnded ended:
                EndUpdate(ended);
                break;
            case NetworkDeleted deleted:
                ReleaseName(deleted);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnNetworksReplayed()
    {
        Log.Info(
            "registry ready: {Networks} networks, {Hosts} hosts, version {Version}",
            State.Networks.Count,
            State.Hosts.Count,
            Version
        );

        // If the registry's journal is new or outdated, reuse this host's cluster ID with a higher generation number.
        // A leader's journal is complete, although the voters' term is not recorded in it.
        var known = (hosts.HasVoters ? null : node.View.Current.Host.Cluster) ?? ClusterMemory.Empty;
        PersistAsBatch(() =>
        {
            CheckJournal(isTakeover: known.Id != default && !State.IsCurrentFor(known.Id, known.Term));
            Decide(
                new InitializeCluster(node.Now(), known.Id, known.Term, Guid.NewGuid()),
                PersistCallback.OnSuccess(StartServing)
            );
        });
    }

    private void StartServing()
    {
        _isReady = true;
        Log.Info("running the registry for cluster {Cluster:N}, term {Term}", State.Cluster, State.Term);
        ResumeRemovals();
        var needsMerge = _reported.Journals.Any(n =>
            !State.Networks.ContainsKey(n.Key) || !n.Value.State.Contested.IsEmpty
        );
        if (needsMerge || !State.Conflicts.IsEmpty)
            Merge();
        else
            Resume();
    }

    /// <summary>Publishes the cluster state and handles the requests that were deferred.</summary>
    private void Resume()
    {
        Publish();
        Stash.UnstashAll();
    }

    /// <summary>Publishes the cluster state, except while startup, a merge or recovery leaves it incomplete.</summary>
    private void Publish()
    {
        if (
            !_isReady
            || _merge is not null
            || _publishedVersion == Version
            || State.IsInRecovery
            || PendingState.IsInRecovery
        )
        {
            return;
        }
        _publishedVersion = Version;
        publisher.Tell(new PublishCatalogue(BuildCatalogue()));
    }

    private Catalogue BuildCatalogue() => State.ToCatalogue(Version, _reported.Entries);

    private static RegistryRefused Refuse(string code, string text) => new(new Refusal(code, text));

    private sealed record NetworkStopped(NetworkId Network);

    private sealed record NetworksDiscovered(ImmutableArray<NetworkId> Networks, Exception? Failure);

    /// <summary>Stops the singleton for a handover. A PoisonPill would overtake a pending write.</summary>
    internal sealed record Stop;
}

/// <summary>
/// Creates callbacks that run the next step once a command is persisted. Use them for commands that can fail only in
/// the journal. On failure, the caller gets an error that states whether the command may have been persisted.
/// </summary>
internal static class PersistCallback
{
    public static Action<Refusal?> OnSuccess(Action next) => OnSuccess(ActorRefs.Nobody, next);

    public static Action<Refusal?> OnSuccess(IActorRef replyTo, Action next) =>
        refusal =>
        {
            if (refusal is null)
                next();
            else
                replyTo.Tell(new RegistryRefused(refusal));
        };
}
