using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Reserves the names and subnets of networks. Block ownership is left to each network's actor. Runs inside
/// <see cref="RegistryActor"/>.
/// </summary>
/// <param name="onRecovered">Called when the journals of all networks have been read.</param>
internal sealed class RegisteredNetworks(
    IRegistry registry,
    NodeContext node,
    NetworkActors actors,
    HostRegistration hosts,
    RegistryRecovery recovery,
    Action onRecovered
)
{
    /// <summary>Uses the registry-unreachable error code, so that the host retries automatically.</summary>
    private static readonly RegistryRefused MergeInProgress = new(
        new Refusal(RefusalCodes.RegistryUnreachable, "the registry is synchronizing with this host. Retry shortly.")
    );

    /// <summary>
    /// Networks whose journals are still being replayed. A default ID keeps the set non-empty until all are discovered.
    /// </summary>
    private readonly HashSet<NetworkId> _recovering = [default];

    public UpdateReservations Updates { get; } = new(registry, node);

    /// <summary>Starts replaying the journal of each network whose name is reserved in the registry.</summary>
    public void Recover()
    {
        _recovering.UnionWith(registry.State.Networks.Keys);
        foreach (var network in registry.State.Networks.Keys)
            actors.Get(network);
    }

    /// <summary>
    /// Replays the networks that have a journal but are not listed in the registry, and marks discovery as complete.
    /// </summary>
    public void RecoverUnnamed(IReadOnlyCollection<NetworkId> found)
    {
        _recovering.UnionWith(found);
        foreach (var network in found)
            actors.Get(network);
        MarkRecovered(default);
    }

    private void MarkRecovered(NetworkId network)
    {
        if (_recovering.Remove(network) && _recovering.Count == 0)
            onRecovered();
    }

    /// <summary>Updates and publishes the registry's state when a network's actor reports a change.</summary>
    public void OnNetworkChanged(NetworkChanged changed)
    {
        var (network, state) = (changed.Network, changed.State);
        var isNamed = registry.State.Networks.ContainsKey(network);
        if (isNamed || state.Exists || (state.Removed && !registry.State.RemovedNetworks.Contains(network)))
            registry.Networks.UpdateJournal(changed);
        if (isNamed)
            registry.Networks.UpdateEntry(network);

        // A crash left the name reserved without a network. Its creation was not acknowledged, so free the name.
        if (isNamed && _recovering.Contains(network) && !state.Exists && !IsBeingRecovered(changed))
            ReleaseName(new(network, changed.EventCount, ActorRefs.Nobody));
        if (_recovering.Contains(network))
            Updates.OnRecovered(network, state);
        MarkRecovered(network);
        registry.Publish();
    }

    public void Handle(IRegistryRequest request, IActorRef replyTo)
    {
        switch (request)
        {
            case CreateNetworkRequest
            or UpdateNetworkRequest
            or ClaimBlockRequest when hosts.CheckRegistered(request.Stamp.Host) is { } refusal:
                replyTo.Tell(new RegistryRefused(refusal));
                break;
            case CreateNetworkRequest create:
                Create(create, replyTo);
                break;
            case UpdateNetworkRequest update:
                Updates.Begin(registry.State.Tombstones.Resolve(update.Network), update, replyTo);
                break;
            case ClaimBlockRequest claim:
                Claim(claim, replyTo);
                break;
            case RecoverNetworkRequest recover:
                Recover(recover, replyTo);
                break;
            case ReleaseBlocksRequest release:
                Forward(release.Network, release, replyTo);
                break;
            case RemoveNetworkRequest remove when Find(remove.Network) is null:
                replyTo.Tell(new NetworkGone(remove.Network));
                break;
            case RemoveNetworkRequest remove:
                Forward(remove.Network, remove, replyTo);
                break;
        }
    }

    /// <summary>Replies to the caller once the network has journaled its creation.</summary>
    public void OnNetworkCreated(NetworkReady ready)
    {
        node.CrashPoint("network-create.stands");
        var (network, replyTo) = (ready.Network, ready.ReplyTo);
        var entry = registry.State.Networks.ContainsKey(network)
            ? registry.Networks.Entries.GetValueOrDefault(network)
            : null;
        replyTo.Tell(
            entry is not null
                ? new NetworkGranted(network, entry.Spec, entry.Created, registry.Version)
                : NotFound($"network {network} was removed while it was being created. Create it again.")
        );
    }

    /// <summary>Frees the name once the network has journaled its removal.</summary>
    public void ReleaseName(NetworkDeleted deleted)
    {
        var (network, events, replyTo) = deleted;
        registry.Decide(new FreeNetworkName(node.Now(), network, events), PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint("network-rm.freed");
                registry.Publish();
                if (_recovering.Count == 0) // a merge needs all networks, and no caller waits during startup
                    recovery.Reevaluate(() => replyTo.Tell(new NetworkGone(network)));
            }));
    }

    /// <summary>
    /// Returns whether the restore of a removed network is half done: its name is reserved, but its journal is empty.
    /// </summary>
    private bool IsBeingRecovered(NetworkChanged changed) =>
        changed.EventCount == 0 && registry.State.Tombstones.Aliases.ContainsValue(changed.Network);

    private void Claim(ClaimBlockRequest claim, IActorRef replyTo)
    {
        var host = claim.Stamp.Host;
        var state = registry
            .Networks.Journals.GetValueOrDefault(registry.State.Tombstones.Resolve(claim.Network))
            ?.State;
        if (state is { Exists: true } && claim.SeenEpoch > state.Granted.GetValueOrDefault(host))
            recovery.MergeHostReport(host); // the host has a block unknown here, which a new grant would invalidate
        if (recovery.IsAwaiting(host))
            replyTo.Tell(MergeInProgress);
        else
            Forward(claim.Network, new CheckedClaim(claim, registry.State.Conflicts), replyTo);
    }

    private void Recover(RecoverNetworkRequest request, IActorRef replyTo) =>
        registry.Decide(
            new RecoverNetwork(request.Stamp, request.Removed, request.Network, registry.Version),
            PersistCallback.OnSuccess(replyTo, () =>
            {
                var network = registry.State.Tombstones.Resolve(request.Removed);
                replyTo.Tell(
                    new NetworkGranted(network, registry.State.Networks[network], request.Stamp.At, registry.Version)
                );
                foreach (var host in registry.State.Hosts.Keys)
                    recovery.Poll(host);
            })
        );

    private void Create(CreateNetworkRequest request, IActorRef replyTo)
    {
        var reserve = new ReserveNetwork(request.Stamp, request.Network, request.Spec, request.Avoid)
        {
            Pools = request.Pools,
        };
        registry.Decide(reserve, refusal =>
        {
            node.CrashPoint("network-create.reserved");
            if (refusal is null)
            {
                var spec = registry.State.Networks[request.Network];
                actors.Get(request.Network).Tell(request with { Spec = spec }, replyTo);
            }
            else
            {
                replyTo.Tell(new RegistryRefused(refusal));
            }
        });
    }

    /// <summary>Resolves aliases. Returns null if the network does not exist.</summary>
    private NetworkId? Find(NetworkId network) =>
        registry.State.Tombstones.Resolve(network) is var id
        && (registry.State.Networks.ContainsKey(id) || registry.Networks.Journals.ContainsKey(id))
            ? id
            : null;

    private void Forward(NetworkId network, object request, IActorRef replyTo)
    {
        if (Find(network) is { } id)
            actors.Get(id).Tell(request, replyTo);
        else
            replyTo.Tell(NotFound($"network {network} not found in the registry. It has been removed."));
    }

    private static RegistryRefused NotFound(string text) => new(new Refusal(RefusalCodes.NetworkUnknown, text));
}
