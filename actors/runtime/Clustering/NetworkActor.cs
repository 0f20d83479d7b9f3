using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Owns a network's cluster-wide block assignments, and processes claims one at a time.</summary>
internal sealed class NetworkActor
    : DeciderActor<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>,
        IClusterNetwork
{
    /// <summary>The timeout for requests to hosts.</summary>
    internal static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;
    private readonly NetworkId _network;
    private readonly AddressLoans _loans;
    private readonly NetworkDeletion _deletion;

    public NetworkActor(NodeContext node, NetworkId network, IHostDirectory hosts)
        : base(PersistenceIds.Network(network))
    {
        (_node, _network) = (node, network);
        _loans = new(this, node, hosts);
        _deletion = new(this, node, hosts);
    }

    NetworkId IClusterNetwork.Id => _network;

    NetworkState IClusterNetwork.State => State;

    void IClusterNetwork.Decide(NetworkCommand command, Action<Refusal?> then) => Decide(command, then);

    void IClusterNetwork.Then<T>(Task<T> task, Action<T> next) => Step.After(task, Self, Asker, next);

    void IClusterNetwork.Answer(ClaimBlock claim, Refusal? refusal, IActorRef asker) => Answer(claim, refusal, asker);

    void IClusterNetwork.TellRegistry() => TellRegistry();

    void IClusterNetwork.End(IActorRef asker) => End(asker);

    protected override object AsAnswer(Refusal why) => Unanswered.ByCluster(why);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        TellRegistry();
        if (State.Loans.Values.Any(l => !l.Agreed))
            Decide(new CloseOffers(_node.Now()), _ => TellRegistry());
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Step step:
                step.Next();
                break;
            case CreateNetworkRequest create:
                Create(create, Sender);
                break;
            case CheckedClaim claim:
                Claim(claim.Request, claim.Conflicts, Sender);
                break;
            case ReleaseBlocksRequest release:
                Change(
                    new ReleaseBlocks(Timed(release.Stamp), release.Claims),
                    "block-release.released",
                    new BlocksReleased(_network)
                );
                break;
            case TakeFrom take:
                Change(new TakeBlocks(Timed(take.Stamp), take.Host), "host-forget.taken", Done.Instance);
                break;
            case RemoveNetworkRequest remove:
                _deletion.Begin(remove, Sender);
                break;
            case WriteNetworkMerge merge:
                Write(merge.Command);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Creates the network. The reply goes through the registry, which adds the catalogue version.</summary>
    private void Create(CreateNetworkRequest request, IActorRef asker) =>
        Decide(new CreateNetwork(request.Stamp, _network, request.Spec), Written.Then(asker, () =>
            {
                _node.CrashPoint("network-create.created");
                TellRegistry();
                Context.Parent.Tell(new NetworkReady(_network, asker), asker);
            }));

    private void Claim(ClaimBlockRequest request, ImmutableArray<Conflict> conflicts, IActorRef asker)
    {
        if (_deletion.HasBegun)
        {
            asker.Tell(new RegistryRefused(new(RefusalCodes.NetworkRemoving, "the network is being removed.")));
            return;
        }

        var claim = new ClaimBlock(
            Timed(request.Stamp),
            request.Subnet,
            request.Wanted,
            _node.BlockCooldown,
            request.Seen
        )
        {
            Conflicts = conflicts,
        };
        if (Decided.LenderFor(claim) is not null)
            _loans.Borrow(claim, asker);
        else
            Decide(claim, refusal => Answer(claim, refusal, asker));
    }

    private void Answer(ClaimBlock claim, Refusal? refusal, IActorRef asker)
    {
        if (refusal is not null)
        {
            asker.Tell(new RegistryRefused(refusal));
            return;
        }

        _node.CrashPoint("block-claim.journaled");
        TellRegistry();
        asker.Tell(
            State.GrantFor(claim) is { } granted
                ? new BlockGranted(_network, granted.Block, granted.Epoch) { Before = State.OwnerBefore(granted.Block) }
                : new RegistryRefused(
                    new(RefusalCodes.NotReady, "the address block was released during allocation. Retry the request.")
                )
        );
    }

    /// <summary>Applies a command that validation never rejects.</summary>
    private void Change(NetworkCommand command, string crashPoint, object answer)
    {
        var asker = Sender;
        Decide(command, Written.Then(asker, () =>
            {
                _node.CrashPoint(crashPoint);
                TellRegistry();
                asker.Tell(answer);
            }));
    }

    /// <summary>Restamps a request, because block cooldowns use the registry's clock and not the caller's.</summary>
    private Stamp Timed(Stamp stamp) => new(_node.Now().At, stamp.Host) { Asker = stamp.Asker };

    private void Write(ApplyNetworkMerge merge) => Decide(merge, refusal =>
        {
            if (RefusalCodes.HasStopped(refusal?.Code))
                return;
            _node.CrashPoint("merge.network-written");
            TellRegistry();
            Context.Parent.Tell(new NetworkMergeWritten(_network, IsAccepted: refusal is null));
        });

    private void TellRegistry() => Context.Parent.Tell(new NetworkChanged(_network, State, LastSequenceNr));

    private void End(IActorRef asker) =>
        Context.Parent.Tell(new NetworkDeleted(_network, LastSequenceNr, asker), asker);
}
