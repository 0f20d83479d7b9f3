using Akka.Persistence;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Owns a network's cluster-wide block assignments, and processes block requests one at a time.</summary>
internal sealed class NetworkActor
    : EntityActor<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>,
        IClusterNetwork
{
    /// <summary>The timeout for requests to hosts.</summary>
    internal static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;
    private readonly NetworkId _network;
    private readonly AddressLoans _loans;
    private readonly AddressRecall _recall;
    private readonly NetworkDeletion _deletion;
    private readonly NetworkUpdate _update;

    public NetworkActor(NodeContext node, NetworkId network, IHostDirectory hosts)
        : base(PersistenceIds.Network(network))
    {
        (_node, _network) = (node, network);
        _loans = new(this, node, hosts);
        _recall = new(this, node, hosts);
        _deletion = new(this, node, hosts);
        _update = new(this, node, hosts);
    }

    NetworkId IClusterNetwork.Id => _network;

    void IClusterNetwork.NotifyRegistry() => NotifyRegistry();

    protected override object ToReply(Refusal reason) => RegistryRefused.From(reason);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        NotifyRegistry();
        if (State.Loans.Values.Any(l => !l.Agreed))
            Decide(new CloseOffers(_node.Now()), _ => NotifyRegistry());
    }

    protected override void OnRequest(object message)
    {
        switch (message)
        {
            case CreateNetworkRequest create:
                Create(create, Sender);
                break;
            case CheckedClaim claim:
                Run(Claim(claim.Request, claim.Conflicts), (replyTo, reply) => replyTo.Tell(reply));
                break;
            case ReleaseBlocksRequest release:
                PersistAndReply(
                    new ReleaseBlocks(Restamp(release.Stamp), release.Claims),
                    "block-release.released",
                    new BlocksReleased(_network)
                );
                break;
            case ReclaimHostBlocks take:
                _recall.CancelClaimsOf(take.Host);
                PersistAndReply(new TakeBlocks(Restamp(take.Stamp), take.Host), "host-forget.taken", Done.Instance);
                break;
            case UpdateNetworkRequest update:
                Run(_update.Run(update), (replyTo, refusal) =>
                    Context.Parent.Tell(new NetworkUpdateEnded(_network, refusal, replyTo), replyTo)
                );
                break;
            case RemoveNetworkRequest remove:
                Run(_deletion.Delete(new(remove.Stamp, remove.ExpectedRevision)), CompleteRemoval);
                break;
            case WriteNetworkMerge merge:
                _recall.CancelAll();
                WriteMerge(merge.Command);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Creates the network. The parent registry actor sends the reply, adding its state version.</summary>
    private void Create(CreateNetworkRequest request, IActorRef replyTo) =>
        Decide(new CreateNetwork(request.Stamp, _network, request.Spec), PersistCallback.OnSuccess(replyTo, () =>
            {
                _node.CrashPoint("network-create.created");
                NotifyRegistry();
                Context.Parent.Tell(new NetworkReady(_network, replyTo), replyTo);
            }));

    private async ActorTask<IClusterMessage> Claim(ClaimBlockRequest request, ImmutableArray<Conflict> conflicts)
    {
        var claim = new ClaimBlock(
            Restamp(request.Stamp),
            request.Subnet,
            request.RequestedAddress,
            _node.BlockCooldown,
            request.SeenEpoch
        )
        {
            Conflicts = conflicts,
        };
        if ((CheckCanGrant() ?? await _recall.Run(claim) ?? CheckCanGrant()) is { } unavailable)
            return new RegistryRefused(unavailable);

        var refusal = PendingState.FindLender(claim) is null ? await Execute(claim) : await _loans.Borrow(claim);
        if (refusal is not null)
            return new RegistryRefused(refusal);

        _node.CrashPoint("block-claim.journaled");
        NotifyRegistry();
        return State.FindGrant(claim) is { } granted
            ? new BlockGranted(_network, granted.Block, granted.Epoch)
            {
                PreviousOwner = State.GetPreviousOwner(granted.Block),
            }
            : new RegistryRefused(
                new(RefusalCodes.NotReady, "the address block was released during allocation. Retry the request.")
            );
    }

    private Refusal? CheckCanGrant() =>
        _deletion.IsInProgress ? new(RefusalCodes.NetworkRemoving, "the network is being removed.")
        : _update.IsInProgress ? new(RefusalCodes.NotReady, "the network is being updated. Retry shortly.")
        : null;

    /// <summary>Persists the events of a command that is always valid, then sends the given reply.</summary>
    private void PersistAndReply(NetworkCommand command, string crashPoint, object reply)
    {
        var replyTo = Sender;
        Decide(command, PersistCallback.OnSuccess(replyTo, () =>
            {
                _node.CrashPoint(crashPoint);
                NotifyRegistry();
                replyTo.Tell(reply);
            }));
    }

    /// <summary>
    /// Replaces the caller's timestamp with the registry's time, which determines when a released block can be reused.
    /// </summary>
    private Stamp Restamp(Stamp stamp) => new(_node.Now().At, stamp.Host) { Asker = stamp.Asker };

    private void WriteMerge(ApplyNetworkMerge merge) => Decide(merge, refusal =>
        {
            if (RefusalCodes.HasStopped(refusal?.Code))
                return;
            _node.CrashPoint("merge.network-written");
            NotifyRegistry();
            Context.Parent.Tell(new NetworkMergeWritten(_network, IsAccepted: refusal is null));
        });

    private void NotifyRegistry() => Context.Parent.Tell(new NetworkChanged(_network, State, LastSequenceNr));

    /// <summary>
    /// Finishes removing the network. On success, the parent registry actor frees its name and replies to the caller.
    /// </summary>
    private void CompleteRemoval(IActorRef replyTo, Refusal? refusal)
    {
        if (refusal is null)
            Context.Parent.Tell(new NetworkDeleted(_network, LastSequenceNr, replyTo), replyTo);
        else
            replyTo.Tell(new RegistryRefused(refusal));
    }
}

/// <summary>The members of <see cref="NetworkActor"/> that its request handlers may use.</summary>
internal interface IClusterNetwork : IEntity<NetworkCommand, NetworkState>
{
    NetworkId Id { get; }

    /// <summary>Reports the network's state to the registry, which publishes it to all hosts.</summary>
    void NotifyRegistry();
}
