using System.Diagnostics;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

// Networks: reserves their names and subnets. Block ownership is left to each network's actor.
internal sealed partial class RegistryActor
{
    /// <summary>Uses the registry-unreachable error code, so that the host retries automatically.</summary>
    private static readonly RegistryRefused MergeInProgress = Refuse(
        RefusalCodes.RegistryUnreachable,
        "the registry is synchronizing with this host. Retry shortly."
    );

    /// <summary>
    /// Networks whose journals are still being replayed. A default ID keeps the set non-empty until all are discovered.
    /// </summary>
    private readonly HashSet<NetworkId> _replaying = [default];

    /// <summary>The stamp of each network's update in progress.</summary>
    private readonly Dictionary<NetworkId, UpdateNetworkRequest> _updating = [];

    /// <summary>Starts the networks' actors, which replay their journals.</summary>
    private void Replay(IEnumerable<NetworkId> networks)
    {
        foreach (var network in networks)
        {
            _replaying.Add(network);
            GetNetworkActor(network);
        }
    }

    private void MarkReplayed(NetworkId network)
    {
        if (_replaying.Remove(network) && _replaying.Count == 0)
            OnNetworksReplayed();
    }

    /// <summary>Updates and publishes the registry's state when a network's actor reports a change.</summary>
    private void OnNetworkChanged(NetworkChanged changed)
    {
        var (network, state) = (changed.Network, changed.State);
        var isNamed = State.Networks.ContainsKey(network);
        if (isNamed || state.Exists || (state.Removed && !State.RemovedNetworks.Contains(network)))
            _reported.UpdateJournal(changed);
        if (isNamed)
            _reported.UpdateEntry(network);

        // A crash left the name reserved without a network. Its creation was not acknowledged, so free the name.
        if (isNamed && _replaying.Contains(network) && !state.Exists && !IsBeingRecovered(changed))
            ReleaseName(new(network, changed.EventCount, ActorRefs.Nobody));
        // Complete or cancel an update that a crash interrupted.
        if (isNamed && _replaying.Contains(network) && state.Exists && !State.Networks[network].Equals(state.Spec))
            Decide(new RedefineNetwork(GetCompletionStamp(network), network, state.Spec!), _ => { });
        MarkReplayed(network);
        Publish();
    }

    private void HandleNetworkRequest(IRegistryRequest request, IActorRef replyTo)
    {
        switch (request)
        {
            case CreateNetworkRequest
            or UpdateNetworkRequest
            or ClaimBlockRequest when CheckRegistered(request.Stamp.Host) is { } refusal:
                replyTo.Tell(new RegistryRefused(refusal));
                break;
            case CreateNetworkRequest create:
                ReserveName(create, replyTo);
                break;
            case UpdateNetworkRequest update:
                BeginUpdate(State.Tombstones.Resolve(update.Network), update, replyTo);
                break;
            case ClaimBlockRequest claim:
                ForwardClaim(claim, replyTo);
                break;
            case RecoverNetworkRequest recover:
                RestoreNetwork(recover, replyTo);
                break;
            case ReleaseBlocksRequest release:
                Forward(release.Network, release, replyTo);
                break;
            case RemoveNetworkRequest remove when FindNetwork(remove.Network) is null:
                replyTo.Tell(new NetworkGone(remove.Network));
                break;
            case RemoveNetworkRequest remove:
                Forward(remove.Network, remove, replyTo);
                break;
            default:
                throw new UnreachableException($"Unhandled request {request.GetType().Name}.");
        }
    }

    /// <summary>Replies to the caller once the network has journaled its creation.</summary>
    private void OnNetworkCreated(NetworkReady ready)
    {
        node.CrashPoint("network-create.stands");
        var (network, replyTo) = (ready.Network, ready.ReplyTo);
        var entry = State.Networks.ContainsKey(network) ? _reported.Entries.GetValueOrDefault(network) : null;
        replyTo.Tell(
            entry is not null
                ? new NetworkGranted(network, entry.Spec, entry.Created, Version)
                : NotFound($"network {network} was removed while it was being created. Create it again.")
        );
    }

    /// <summary>Frees the name once the network has journaled its removal.</summary>
    private void ReleaseName(NetworkDeleted deleted)
    {
        var (network, events, replyTo) = deleted;

        // Docker's name for the network is about to disappear from the directory, but users will recover it by that.
        if (events > 0 && !replyTo.IsNobody() && State.Networks.GetValueOrDefault(network) is { } spec)
        {
            var named = DockerOrigin.RecordName(spec, NetworkNames.GetDisplayName(network, spec.Name, node.ReadModels));
            if (!named.Equals(spec))
            {
                Decide(new RedefineNetwork(GetCompletionStamp(network) with { RequestId = 0 }, network, named), _ =>
                { });
            }
        }

        Decide(
            new FreeNetworkName(GetCompletionStamp(network), network, events),
            PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint("network-rm.freed");
                Publish();
                if (_replaying.Count == 0) // a merge needs all networks, and no caller waits during startup
                    MergeAgain(() => replyTo.Tell(new NetworkGone(network)));
            })
        );
    }

    /// <summary>
    /// Returns whether the restore of a removed network is half done: its name is reserved, but its journal is empty.
    /// </summary>
    private bool IsBeingRecovered(NetworkChanged changed) =>
        changed.EventCount == 0 && State.Tombstones.Aliases.ContainsValue(changed.Network);

    private void ForwardClaim(ClaimBlockRequest claim, IActorRef replyTo)
    {
        var host = claim.Stamp.Host;
        var state = _reported.Journals.GetValueOrDefault(State.Tombstones.Resolve(claim.Network))?.State;
        if (state is { Exists: true } && claim.SeenEpoch > state.Granted.GetValueOrDefault(host))
            MergeHostReport(host); // the host has a block unknown here, which a new grant would invalidate
        if (IsAwaitingReport(host))
            replyTo.Tell(MergeInProgress);
        else
            Forward(claim.Network, new CheckedClaim(claim, State.Conflicts), replyTo);
    }

    private void RestoreNetwork(RecoverNetworkRequest request, IActorRef replyTo) =>
        Decide(
            new RecoverNetwork(request.Stamp, request.Removed, request.Network, Version),
            PersistCallback.OnSuccess(replyTo, () =>
            {
                var network = State.Tombstones.Resolve(request.Removed);
                replyTo.Tell(new NetworkGranted(network, State.Networks[network], request.Stamp.At, Version));
                foreach (var host in State.Hosts.Keys)
                    RequestReportIfNeeded(host);
            })
        );

    private void ReserveName(CreateNetworkRequest request, IActorRef replyTo)
    {
        var reserve = new ReserveNetwork(request.Stamp, request.Network, request.Spec, request.Avoid)
        {
            Pools = request.Pools,
            Compared = request.Compared,
            Updating = GetOtherUpdates(request.Network),
        };
        Decide(reserve, refusal =>
        {
            node.CrashPoint("network-create.reserved");
            if (refusal is null)
            {
                var spec = State.Networks[request.Network];
                GetNetworkActor(request.Network).Tell(request with { Spec = spec }, replyTo);
            }
            else
            {
                replyTo.Tell(new RegistryRefused(refusal));
            }
        });
    }

    /// <summary>
    /// Keeps subnets unique during an update: new ones are reserved before the network's actor sees the update, and old
    /// ones are freed afterwards. The network's journal decides whether the update happened, also after a crash.
    /// </summary>
    private void BeginUpdate(NetworkId network, UpdateNetworkRequest request, IActorRef replyTo)
    {
        if (!_updating.TryAdd(network, request))
        {
            replyTo.Tell(
                request.Stamp.IsAttemptOf(_updating[network].Stamp)
                    ? new RegistryRefused(AttemptInProgress)
                    : Refuse(
                        RefusalCodes.NotReady,
                        $"network {request.Spec.Name} is already being updated. Retry shortly."
                    )
            );
            return;
        }

        // The reservation omits the request's ID, because the update can still be refused.
        Decide(
            new ReserveUpdate(request.Stamp with { RequestId = 0 }, network, request.Spec, request.IsDryRun)
            {
                Updating = GetOtherUpdates(network),
            },
            refusal =>
            {
                node.CrashPoint("network-update.reserved");
                if (refusal is null)
                {
                    // A network from a merged cluster can have a higher term than this registry.
                    var term = Math.Max(State.Term, State.Networks.GetValueOrDefault(network)?.Term ?? 0);
                    GetNetworkActor(network).Tell(request with { Spec = request.Spec with { Term = term } }, replyTo);
                    return;
                }

                _updating.Remove(network);
                replyTo.Tell(new RegistryRefused(refusal));
            }
        );
    }

    private List<NetworkSpec> GetOtherUpdates(NetworkId network) =>
        [.. _updating.Where(u => u.Key != network && !u.Value.IsDryRun).Select(u => u.Value.Spec)];

    private void EndUpdate(NetworkUpdateEnded ended)
    {
        var (network, refusal, replyTo) = ended;
        _updating.Remove(network);
        if (_reported.Journals.GetValueOrDefault(network)?.State is not { Exists: true, Spec: { } spec } state)
        {
            replyTo.Tell(NotFound("the network has been removed."));
            return;
        }

        Decide(new RedefineNetwork(GetCompletionStamp(network), network, spec), PersistCallback.OnSuccess(replyTo, () =>
            {
                Publish();
                replyTo.Tell(
                    refusal is null
                        ? new NetworkGranted(network, spec, state.Created.At, Version)
                        : new RegistryRefused(refusal)
                );
            }));
    }

    /// <summary>Resolves aliases. Returns null if the network does not exist.</summary>
    private NetworkId? FindNetwork(NetworkId network) =>
        State.Tombstones.Resolve(network) is var id
        && (State.Networks.ContainsKey(id) || _reported.Journals.ContainsKey(id))
            ? id
            : null;

    private void Forward(NetworkId network, object request, IActorRef replyTo)
    {
        if (FindNetwork(network) is { } id)
            GetNetworkActor(id).Tell(request, replyTo);
        else
            replyTo.Tell(NotFound($"network {network} not found in the registry. It has been removed."));
    }

    /// <summary>
    /// Returns a network's actor, starting it if necessary. If one stops because its journal failed, the registry
    /// restarts and recovers all of them. Otherwise anything waiting for that network would hang.
    /// </summary>
    private IActorRef GetNetworkActor(NetworkId network)
    {
        var child = Context.Child(network.Value);
        return child.IsNobody()
            ? Context.WatchWith(
                Context.ActorOf(Props.Create<NetworkActor>(node, network, hosts), network.Value),
                new NetworkStopped(network)
            )
            : child;
    }

    private static RegistryRefused NotFound(string text) => Refuse(RefusalCodes.NetworkUnknown, text);
}
