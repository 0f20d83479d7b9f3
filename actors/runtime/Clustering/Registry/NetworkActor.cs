using Akka.Persistence;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Owns a network's cluster-wide block assignments, and processes block requests one at a time.</summary>
internal sealed class NetworkActor(NodeContext node, NetworkId network, IHostDirectory hosts)
    : EntityActor<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(PersistenceIds.Network(network))
{
    private const int MaxQuotedRefusals = 3;
    private static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(10);

    private readonly List<WaitingClaim> _waitingClaims = [];
    private readonly ClockSteps _clockSteps = new(node.Clock);

    // No blocks are granted while hosts are releasing theirs for a deletion or an update.
    private Stamp? _deletion;
    private bool _isUpdating;

    protected override object ToReply(Refusal reason) => RegistryRefused.From(reason);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        NotifyRegistry();
        if (State.Loans.Values.Any(l => !l.Agreed))
            Decide(new CloseOffers(node.Now()), _ => NotifyRegistry());
    }

    protected override void OnRequest(object message)
    {
        _clockSteps.Detect();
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
                    new BlocksReleased(network)
                );
                break;
            case ReclaimHostBlocks take:
                CancelClaimsOf(take.Host);
                PersistAndReply(new TakeBlocks(Restamp(take.Stamp), take.Host), "host-forget.taken", Done.Instance);
                break;
            case UpdateNetworkRequest update:
                Run(Update(update), (replyTo, refusal) =>
                    Context.Parent.Tell(new NetworkUpdateEnded(network, refusal, replyTo), replyTo)
                );
                break;
            case RemoveNetworkRequest remove:
                Run(Delete(new(remove.Stamp, remove.ExpectedRevision)), CompleteRemoval);
                break;
            case WriteNetworkMerge merge:
                CancelAllClaims();
                _clockSteps.Reset(); // Merged cooldowns may come from another clock.
                WriteMerge(merge.Command);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Creates the network. The parent registry actor sends the reply, adding its state version.</summary>
    private void Create(CreateNetworkRequest request, IActorRef replyTo) =>
        Decide(new CreateNetwork(request.Stamp, network, request.Spec), PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint("network-create.created");
                NotifyRegistry();
                Context.Parent.Tell(new NetworkReady(network, replyTo), replyTo);
            }));

    private async ActorTask<IClusterMessage> Claim(ClaimBlockRequest request, ImmutableArray<Conflict> conflicts)
    {
        var claim = new ClaimBlock(
            Restamp(request.Stamp),
            request.Subnet,
            request.RequestedAddress,
            node.BlockCooldown,
            request.SeenEpoch
        )
        {
            Conflicts = conflicts,
            ClockSteadyFor = _clockSteps.SteadyFor,
        };
        if ((CheckCanGrant() ?? await Recall(claim) ?? CheckCanGrant()) is { } unavailable)
            return new RegistryRefused(unavailable);

        var refusal = PendingState.FindLender(claim) is null ? await Execute(claim) : await Borrow(claim);
        if (refusal is not null)
            return new RegistryRefused(refusal);

        node.CrashPoint("block-claim.journaled");
        NotifyRegistry();
        return State.FindGrant(claim) is { } granted
            ? new BlockGranted(network, granted.Block, granted.Epoch)
            {
                PreviousOwner = State.GetPreviousOwner(granted.Block),
            }
            : new RegistryRefused(
                new(RefusalCodes.NotReady, "the address block was released during allocation. Retry the request.")
            );
    }

    private Refusal? CheckCanGrant() =>
        _deletion is not null ? new(RefusalCodes.NetworkRemoving, "the network is being removed.")
        : _isUpdating ? new(RefusalCodes.NotReady, "the network is being updated. Retry shortly.")
        : null;

    /// <summary>
    /// Asks the host that last used a requested address to give it up, and passes it on to the caller. Runs before the
    /// claim is decided.
    /// </summary>
    /// <returns>
    /// A refusal if the holder could not be asked or the claim was cancelled. If the holder still uses the address,
    /// deciding the claim reports that.
    /// </returns>
    private async ActorTask<Refusal?> Recall(ClaimBlock claim)
    {
        if (RecallRules.FindHolder(claim, PendingState) is not { } holder)
            return null;
        var waiting = new WaitingClaim(claim.Stamp.Host);
        _waitingClaims.Add(waiting);
        var refusal = await Transfer(claim, holder, waiting);
        _waitingClaims.Remove(waiting);
        return waiting.Cancellation ?? refusal;
    }

    private async ActorTask<Refusal?> Transfer(ClaimBlock claim, BlockOwner holder, WaitingClaim waiting)
    {
        var address = claim.RequestedAddress!.Value;
        var request = new RecallRequest(network, address);
        var reply = await WaitFor(RequestRelease(holder.Host, request, $"address {address} of the network is unused"));
        if (waiting.Cancellation is null && reply.Claims.Contains(new(Prefix.Single(address), holder.Epoch)))
        {
            var refusal = await Execute(new TransferAddress(claim.Stamp, address, holder));
            node.CrashPoint("block-release.released");
            NotifyRegistry();
            return refusal;
        }

        return reply.Refusal is { } failure && RecallRules.FindHolder(claim, PendingState) == holder
            ? failure with
            {
                Code = RefusalCodes.AddressElsewhere,
            }
            : null;
    }

    /// <summary>Refuses the waiting claims of a host that was removed from the cluster.</summary>
    private void CancelClaimsOf(HostId host)
    {
        foreach (var waiting in _waitingClaims.Where(w => w.Host == host))
        {
            waiting.Cancellation = new(
                RefusalCodes.Fenced,
                $"host {host} was removed from the cluster while it requested an address. Retry once it has rejoined."
            );
        }
    }

    /// <summary>Refuses all waiting claims. A merge can replace hosts and add conflicts that they predate.</summary>
    private void CancelAllClaims()
    {
        foreach (var waiting in _waitingClaims)
            waiting.Cancellation ??= new(RefusalCodes.NotReady, "the network changed during recovery. Retry shortly.");
    }

    /// <summary>
    /// Lets a host borrow a single address from another host's block. Reserves the address, asks the block's owner, and
    /// completes once the reservation and the owner's consent are journaled.
    /// </summary>
    private async ActorTask<Refusal?> Borrow(ClaimBlock claim)
    {
        if (await Execute(new OfferAddress(claim.Stamp, claim)) is { } unavailable)
            return unavailable;
        node.CrashPoint("loan.offered");
        NotifyRegistry(); // Publish first: the lender takes back addresses not listed as lent.

        var loan = State.Loans[claim.RequestedAddress!.Value];
        if (await WaitFor(RequestLoan(loan)) is { } declined)
        {
            await Execute(new ReturnAddress(node.Now(), loan.Address, loan.Epoch));
            NotifyRegistry();
            return declined;
        }

        node.CrashPoint("loan.agreed");
        var refusal = await Execute(new LendAddress(Restamp(claim.Stamp), loan.Address, loan.Epoch));
        node.CrashPoint("loan.lent");
        return refusal;
    }

    private async Task<Refusal?> RequestLoan(Loan loan)
    {
        var request = new LendRequest(network, loan.Address, loan.To, loan.Epoch);
        try
        {
            if (hosts.Find(loan.From) is { } owner)
                return (await owner.Ask<AddressLoan>(request, HostTimeout)).Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            // Reported as unreachable.
        }

        return new(
            RefusalCodes.HostUnreachable,
            $"cannot allocate address {loan.Address}: its block belongs to host {loan.From}, which is unreachable. "
                + $"{AdviseOnSilence(loan.From)} Or choose another address. For one that fails over, use the network "
                + $"option {ServiceAddressOption.Key}."
        );
    }

    /// <summary>
    /// Journals the network's next revision once the hosts whose addresses it affects have agreed. Other hosts are not
    /// asked, so they may be down.
    /// </summary>
    private async ActorTask<Refusal?> Update(UpdateNetworkRequest request)
    {
        if (PendingState is not { Exists: true, Spec: { } current } state)
            return new(RefusalCodes.NetworkUnknown, "the network has been removed.");
        if (!current.Equals(request.Spec) && NetworkDecider.CheckRevision(request.Spec, current) is { } stale)
            return stale;

        var catalogue = node.ReadModels.Catalogue.Current;
        var affected = state
            .GetClaimants()
            .Select(host => (Host: host, Impact: UpdateImpact.Of(current, request.Spec, catalogue.HostName(host))))
            .Where(h => !h.Impact.IsEmpty)
            .Where(h => state.GetClaims(h.Host).Select(c => c.Block).Concat(state.Contested.Keys).Any(h.Impact.Affects))
            .Select(h => h.Host)
            .Union(
                GetLanHosts(current)
                    .Where(host => UpdateImpact.Of(current, request.Spec, catalogue.HostName(host)).AffectsAllHosts)
            )
            .ToList();
        _isUpdating = affected.Count > 0 && !request.IsDryRun;
        var refusal = affected.Count > 0 ? await PrepareUpdate(request, affected) : null;
        if (refusal is null && !request.IsDryRun)
        {
            refusal = await Execute(new UpdateNetwork(request.Stamp, request.Spec));
            node.CrashPoint("network-update.journaled");
        }

        _isUpdating = false;
        NotifyRegistry();
        return refusal;
    }

    private async ActorTask<Refusal?> PrepareUpdate(UpdateNetworkRequest request, List<HostId> affected)
    {
        var prepare = new PrepareUpdateRequest(network, request.Spec, request.IsDryRun);
        var replies = await WaitFor(
            Task.WhenAll(affected.Select(host => RequestRelease(host, prepare, "the affected addresses are unused")))
        );
        foreach (var reply in replies.Where(r => !r.Claims.IsEmpty))
            await Execute(new ReleaseBlocks(new(node.Now().At, reply.Host), reply.Claims));
        return CombineRefusals(replies);
    }

    /// <summary>Deletes the network once every block owner has journaled the release of its blocks.</summary>
    private async ActorTask<Refusal?> Delete(RemoveNetwork command)
    {
        if (_deletion is { } running)
        {
            return command.Stamp.IsAttemptOf(running)
                ? RegistryActor.AttemptInProgress
                : new(RefusalCodes.NetworkRemoving, "the network is already being removed.");
        }

        // The decider checks again, because an update can arrive while the hosts release their blocks.
        if (NetworkDecider.CheckRevision(command, PendingState) is { } stale)
            return stale;

        _deletion = command.Stamp;
        var users = PendingState.GetClaimants().Union(GetLanHosts(State.Spec));
        var request = new SurrenderRequest(network);
        var replies = await WaitFor(
            Task.WhenAll(users.Select(h => RequestRelease(h, request, "the network is unused")))
        );
        var objection = CombineRefusals(replies);
        foreach (var reply in replies.Where(r => r.Refusal is null))
        {
            // If no host objects, release every address block assigned to this host, even those it did not list.
            _ = Release(reply.Host, objection is null ? [.. State.GetClaims(reply.Host)] : reply.Claims);
        }

        if (objection is not null)
        {
            _deletion = null;
            await Execute(new ReleaseBlocks(command.Stamp, [])); // Waits until the releases are persisted.
            return objection;
        }

        var refusal = await Execute(command);
        node.CrashPoint("network-rm.removed");
        NotifyRegistry();
        _deletion = refusal is null ? command.Stamp : null;
        return refusal;
    }

    private async ActorTask Release(HostId host, ImmutableArray<Claim> claims)
    {
        await Execute(new ReleaseBlocks(new(node.Now().At, host), claims));
        NotifyRegistry();
    }

    /// <summary>
    /// Returns the running hosts if the LAN assigns the network's addresses. Any of them may have endpoints without
    /// owning a block.
    /// </summary>
    private IEnumerable<HostId> GetLanHosts(NetworkSpec? spec) =>
        spec is not null && LanAddressing.IsUsed(spec.Options)
            ? node.ReadModels.Catalogue.Current.Hosts.Keys.Where(hosts.IsRunning)
            : [];

    private string AdviseOnSilence(HostId host) =>
        hosts.IsRunning(host)
            ? "It is connected but did not reply in time, so run 'ipvlanctl doctor' there."
            : $"Bring that host online. If it is permanently gone, run 'ipvlanctl cluster forget {host}'.";

    /// <summary>Asks a host to release blocks or an address.</summary>
    /// <param name="condition">What the host is to confirm, for the error if it is unreachable.</param>
    private async Task<BlocksSurrendered> RequestRelease(HostId host, IClusterMessage request, string condition)
    {
        try
        {
            if (hosts.Find(host) is { } owner)
                return await owner.Ask<BlocksSurrendered>(request, HostTimeout);
        }
        catch (RequestAbortedException e)
        {
            return new(network, host, e.Reason);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            // Reported as unreachable.
        }

        return new(
            network,
            host,
            new(
                RefusalCodes.HostUnreachable,
                $"cannot verify that {condition}: host {host} owns some of its addresses and is unreachable. "
                    + AdviseOnSilence(host)
            )
        );
    }

    /// <summary>Returns one refusal that names every host that objected, or null if none did.</summary>
    private static Refusal? CombineRefusals(IEnumerable<BlocksSurrendered> replies)
    {
        var objections = replies.Where(r => r.Refusal is not null).ToList();
        if (objections.Count == 0)
            return null;
        var text = string.Join(" Also, ", objections.Take(MaxQuotedRefusals).Select(r => r.Refusal!.Text));
        var others = string.Join(", ", objections.Skip(MaxQuotedRefusals).Select(r => r.Host));
        return objections[0].Refusal! with
        {
            Text = others.Length == 0 ? text : $"{text} These hosts also prevent it: {others}.",
        };
    }

    /// <summary>Persists the events of a command that is always valid, then sends the given reply.</summary>
    private void PersistAndReply(NetworkCommand command, string crashPoint, object reply)
    {
        var replyTo = Sender;
        Decide(command, PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint(crashPoint);
                NotifyRegistry();
                replyTo.Tell(reply);
            }));
    }

    /// <summary>
    /// Replaces the caller's timestamp with the registry's time, which determines when a released block can be reused.
    /// </summary>
    private Stamp Restamp(Stamp stamp) => new(node.Now().At, stamp.Host) { Asker = stamp.Asker };

    private void WriteMerge(ApplyNetworkMerge merge) => Decide(merge, refusal =>
        {
            if (RefusalCodes.HasStopped(refusal?.Code))
                return;
            node.CrashPoint("merge.network-written");
            NotifyRegistry();
            Context.Parent.Tell(new NetworkMergeWritten(network, IsAccepted: refusal is null));
        });

    private void NotifyRegistry() => Context.Parent.Tell(new NetworkChanged(network, State, LastSequenceNr));

    /// <summary>
    /// Finishes removing the network. On success, the parent registry actor frees its name and replies to the caller.
    /// </summary>
    private void CompleteRemoval(IActorRef replyTo, Refusal? refusal)
    {
        if (refusal is null)
            Context.Parent.Tell(new NetworkDeleted(network, LastSequenceNr, replyTo), replyTo);
        else
            replyTo.Tell(new RegistryRefused(refusal));
    }

    private sealed class WaitingClaim(HostId host)
    {
        public HostId Host => host;

        public Refusal? Cancellation { get; set; }
    }
}

/// <summary>Reports a network's state and event count to the registry.</summary>
internal sealed record NetworkChanged(NetworkId Network, NetworkState State, long EventCount);

/// <summary>Tells the registry that the network exists, so that it replies to the caller.</summary>
internal sealed record NetworkReady(NetworkId Network, IActorRef ReplyTo);

/// <summary>Tells the registry that a network's actor has journaled or refused an update.</summary>
internal sealed record NetworkUpdateEnded(NetworkId Network, Refusal? Refusal, IActorRef ReplyTo);

/// <summary>Tells the registry to free a deleted network's name and reply to the caller.</summary>
internal sealed record NetworkDeleted(NetworkId Network, long EventCount, IActorRef ReplyTo);

/// <summary>Tells a network's actor to take back all of a host's addresses. The reply is <see cref="Done"/>.</summary>
/// <param name="Stamp">The time and the initiator, which is the host itself if it leaves voluntarily.</param>
internal sealed record ReclaimHostBlocks(Stamp Stamp, HostId Host) : IRequest<Done>;

/// <summary>A host's request for an address block, plus the ownership conflicts that may cause its refusal.</summary>
internal sealed record CheckedClaim(ClaimBlockRequest Request, ImmutableArray<Conflict> Conflicts);

/// <summary>
/// Tells a network's actor to persist the changes recovered from the hosts' state. The reply is
/// <see cref="NetworkMergeWritten"/>.
/// </summary>
internal sealed record WriteNetworkMerge(ApplyNetworkMerge Command);

/// <param name="IsAccepted">
/// False if nothing was written because the network changed while recovery computed its new state.
/// </param>
internal sealed record NetworkMergeWritten(NetworkId Network, bool IsAccepted);
