using System.Diagnostics;
using System.Numerics;

namespace IpvlanActors.Domain.Registry;

/// <summary>Decides block ownership, which determines the addresses that each host may allocate.</summary>
public sealed class NetworkDecider : IDecider<NetworkCommand, NetworkEvent, NetworkState>
{
    private NetworkDecider() { }

    public static NetworkState Initial { get; } =
        new(
            null,
            default,
            PrefixMap<BlockOwner>.Empty,
            ImmutableSortedDictionary<Ip, Loan>.Empty,
            ImmutableSortedDictionary<Prefix, BlockCooldown>.Empty,
            0,
            Removed: false
        );

    /// <summary>
    /// Handles a command. Block requests are not idempotent: a repeated request means that the reply was lost, so the
    /// same block is granted again with a new sequence number (epoch).
    /// </summary>
    public static Decision<NetworkEvent> Decide(NetworkCommand command, NetworkState state) =>
        (command, state) switch
        {
            (ApplyNetworkMerge c, _) => ReferenceEquals(c.Basis, state)
                ? Accept([.. c.Events])
                : Refuse(RefusalCodes.NotReady, "the network changed during recovery."),

            (CreateNetwork, { Spec: not null } or { Removed: true }) => Accept(),
            (CreateNetwork c, _) => Accept(new NetworkCreated(c.Stamp, c.Network, c.Spec)),

            (RemoveNetwork or ReleaseBlocks or TakeBlocks or ReturnAddress or CloseOffers, { Exists: false }) =>
                Accept(),
            (_, { Exists: false }) => Refuse(RefusalCodes.NetworkUnknown, "the network has been removed."),

            (UpdateNetwork c, _) => Update(c, state),
            (ClaimBlock c, _) => Claim(c, state),
            (ReleaseBlocks c, _) => Accept([
                .. c
                    .Claims.Distinct()
                    .Select(claim => CreateReleaseEvent(claim, c.Stamp, state))
                    .OfType<NetworkEvent>(),
            ]),
            (TakeBlocks c, _) => Accept([.. ReclaimBlocks(c, state)]),

            (OfferAddress c, _) => Offer(c, state),
            (LendAddress c, _) => Lend(c, state),
            (TransferAddress c, _) => RecallRules.Transfer(c, state),
            (ReturnAddress c, _) => state.Loans.TryGetValue(c.Address, out var loan) && loan.Epoch == c.Epoch
                ? Accept(new AddressReturned(c.Stamp, c.Address, c.Epoch))
                : Accept(),
            (CloseOffers c, _) => Accept([
                .. state
                    .Loans.Values.Where(l => !l.Agreed)
                    .Select(NetworkEvent (l) => new AddressReturned(c.Stamp, l.Address, l.Epoch)),
            ]),

            (RemoveNetwork c, _) when CheckRevision(c, state) is { } stale => new Decision<NetworkEvent>.Refused(stale),
            (RemoveNetwork, { Owners.IsEmpty: false }) => Refuse(
                RefusalCodes.NetworkInUse,
                $"network {state.Spec!.Name} still has address blocks allocated to "
                    + $"{state.Owners.Values.Select(b => b.Host).Distinct().Count()} host(s)."
            ),
            (RemoveNetwork c, _) => Accept(new NetworkRemoved(c.Stamp)),

            _ => throw new UnreachableException($"Unhandled command {command.GetType().Name}."),
        };

    public static NetworkState Evolve(NetworkState state, NetworkEvent @event) =>
        @event switch
        {
            NetworkCreated e => state with { Spec = e.Spec, Created = e.Stamp },
            NetworkUpdated e => state with { Spec = e.Spec, LastRequestId = e.Stamp.RequestId },
            BlockClaimed e => AdvanceEpoch(state, e.Epoch).WithClaimed(e.Block, new(e.Owner, e.Epoch)),
            BlockReleased e => FreeBlock(state, e.Block, e.Stamp, byForce: false),
            EpochsSkipped e => AdvanceEpoch(state, e.To),
            BlockFenced e => FreeBlock(AdvanceEpoch(state, e.Epoch), e.Block, e.Stamp, byForce: true),
            LoanOffered e => ApplyLoan(state, new(e.Address, e.From, e.To, e.Epoch, Agreed: false)),
            AddressLent e => ApplyLoan(state, new(e.Address, e.From, e.To, e.Epoch, Agreed: true)),
            AddressReturned { ByForce: true } e => state.WithRevoked(e.Address, e.Stamp.At),
            AddressReturned e => state.WithReturned(e.Address),
            ClaimRecovered e => ApplyClaimRecovered(state, e),
            ClaimsMerged e => AdvanceEpoch(state, e.Epoch).WithGranted(e.Host, e.Epoch),
            BlockContested e => state with { Contested = state.Contested.SetItem(e.Block, e.Contest) },
            ContestResolved e => state with { Contested = state.Contested.Remove(e.Block) },
            NetworkRemoved e => state.WithRemoved() with { LastRequestId = e.Stamp.RequestId },
            OwnershipBaseline e => e.State,
            _ => state,
        };

    /// <summary>Returns an error unless the definition is the network's next revision.</summary>
    public static Refusal? CheckRevision(NetworkSpec next, NetworkSpec current) =>
        next.Revision == current.Revision + 1 ? null : RefuseStale(current);

    /// <summary>Returns an error if the network has changed since the caller decided to remove it.</summary>
    public static Refusal? CheckRevision(RemoveNetwork removal, NetworkState state) =>
        state is { Exists: true, Spec: { } spec }
        && removal.ExpectedRevision is { } expected
        && expected != spec.Revision
            ? RefuseStale(spec)
            : null;

    private static Refusal RefuseStale(NetworkSpec current) =>
        new(
            RefusalCodes.NetworkDiffers,
            $"network {current.Name} was changed by another request. Check it with 'ipvlanctl network inspect "
                + $"{current.Name}', then retry."
        );

    private static Decision<NetworkEvent> Update(UpdateNetwork c, NetworkState state)
    {
        if (c.Spec.Equals(state.Spec))
            return Accept();
        if (CheckRevision(c.Spec, state.Spec!) is { } stale)
            return new Decision<NetworkEvent>.Refused(stale);
        var removed = state.Spec!.Subnets.Select(s => s.Prefix).Except(c.Spec.Subnets.Select(s => s.Prefix));
        return removed.Where(subnet => state.Owners.Keys.Any(subnet.Contains)).ToList() is [var used, ..]
            ? Refuse(RefusalCodes.NetworkInUse, $"subnet {used} still has allocated address blocks. Retry shortly.")
            : Accept(new NetworkUpdated(c.Stamp, c.Spec));
    }

    private static Decision<NetworkEvent> Claim(ClaimBlock claim, NetworkState state)
    {
        if (claim.LastSeenEpoch > state.LastEpoch)
            return Refuse(RefusalCodes.Fenced, FormatStaleRegistryError(claim, state));
        if (state.Spec!.Subnets.FirstOrDefault(s => s.Prefix == claim.Subnet) is not { } subnet)
            return Refuse(RefusalCodes.SubnetInvalid, $"{claim.Subnet} is not a subnet of network {state.Spec.Name}.");
        if (claim.RequestedAddress is { } outside && !subnet.Prefix.Contains(outside))
        {
            return Refuse(
                RefusalCodes.AddressInvalid,
                $"address {outside} is not in subnet {subnet.Prefix} of network {state.Spec.Name}. Specify the subnet "
                    + "that contains it."
            );
        }

        if (claim.RequestedAddress is not { } requested)
        {
            return state.FindUndeliveredGrant(claim) is { } lost && claim.FindConflict(lost) is null
                ? Accept(CreateClaimedEvent(claim, lost, state))
                : ClaimAny(subnet, claim, state);
        }

        if (claim.FindConflict(Prefix.Single(requested)) is { } conflict)
            return new Decision<NetworkEvent>.Refused(conflict.ToRefusal());
        return state.Loans.TryGetValue(requested, out var loan)
            ? ClaimLoan(loan, claim, state.LastEpoch + 1)
            : ClaimContaining(requested, subnet, claim, state);
    }

    /// <summary>
    /// Handles a request for an address that one host has lent to another. If the borrower is asking, the earlier reply
    /// was lost, so the address is granted again.
    /// </summary>
    private static Decision<NetworkEvent> ClaimLoan(Loan loan, ClaimBlock claim, long nextEpoch)
    {
        if (loan.To != claim.Stamp.Host)
        {
            return Refuse(
                RefusalCodes.AddressElsewhere,
                loan.Agreed
                    ? $"address {loan.Address} is lent to host {loan.To}. Use a different address, or remove the "
                        + "endpoint that uses it on that host."
                    : $"host {loan.To} is also requesting address {loan.Address}, which belongs to a block of host "
                        + $"{loan.From}. Use a different address, or retry in a few seconds."
            );
        }

        if (!loan.Agreed)
        {
            return Refuse(
                RefusalCodes.NotReady,
                $"a request to borrow {loan.Address} from host {loan.From} is in progress. Retry in a few seconds."
            );
        }

        return Accept(new AddressLent(claim.Stamp, loan.Address, loan.From, loan.To, nextEpoch));
    }

    /// <summary>
    /// Assigns the block that contains an address to the requesting host. If that host already owns the block, the
    /// earlier reply was lost, so the block is granted again.
    /// </summary>
    private static Decision<NetworkEvent> ClaimContaining(
        Ip requested,
        SubnetSpec subnet,
        ClaimBlock claim,
        NetworkState state
    )
    {
        var block = BlockPlan.GetBlock(requested, subnet, state.Spec!.Settings);
        if (state.Blocks.TryGetValue(block, out var owner) && owner.Host != claim.Stamp.Host)
            return Refuse(RefusalCodes.AddressElsewhere, FormatOwnedElsewhereError(requested, block, owner.Host));
        var hasLoans = state.HasLoansIn(block);
        if (hasLoans && owner.Host == claim.Stamp.Host) // A grant or release is still in flight.
        {
            return Refuse(
                RefusalCodes.NotReady,
                $"address {requested} is in block {block}, which is being reassigned. Retry in a few seconds."
            );
        }

        if (state.CooldownUntil(block, claim) is { } until)
        {
            return Refuse(
                RefusalCodes.NotReady,
                $"address {requested} is in block {block}, which was revoked from host {state.CoolingDown[block].Last} "
                    + $"and is in cooldown until {FormatTime(until)}. Retry then, or use an address outside that block."
            );
        }

        // A block that contains loans cannot get a new owner, so the registry lends its free addresses. It also lends
        // those of a block outside --ip-range, where an owner would only be one more host that could be down.
        var needsNoOwner = owner == default && !block.IsSingle && !BlockPlan.OverlapsDynamicRange(block, subnet);
        var isLoan = hasLoans || needsNoOwner;
        if (LoanCooldown.Check(isLoan || owner != default ? Prefix.Single(requested) : block, claim, state) is { } wait)
            return wait;
        var (caller, epoch) = (claim.Stamp.Host, state.LastEpoch + 1);
        return isLoan
            ? Accept(
                new LoanOffered(claim.Stamp, requested, From: default, caller, epoch),
                new AddressLent(claim.Stamp, requested, From: default, caller, epoch)
            )
            : Accept(CreateClaimedEvent(claim, block, state));
    }

    private static Decision<NetworkEvent> ClaimAny(SubnetSpec subnet, ClaimBlock claim, NetworkState state)
    {
        bool IsTaken(Prefix block) => state.Blocks.ContainsKey(block) || state.HasLoansIn(block);
        bool IsCoolingDown(Prefix block) =>
            state.CooldownUntil(block, claim) is not null || state.FindLoanCooldown(block, claim) is not null;
        if (
            BlockPlan.FindFirstFree(
                subnet,
                state.Spec!.Settings,
                b => IsTaken(b) || IsCoolingDown(b) || claim.FindConflict(b) is not null,
                b => claim.FindConflict(b)?.Prefixes.First(p => p.Contains(b)) ?? state.Blocks.FindEndOfRun(b)
            ) is
            { } block
        )
        {
            return Accept(CreateClaimedEvent(claim, block, state));
        }

        if (
            claim.Conflicts.FirstOrDefault(c => c.Prefixes.Any(p => !p.IsSingle && p.Overlaps(subnet.Prefix))) is
            { } conflict
        )
        {
            return Refuse(RefusalCodes.AddressesExhausted, conflict.ToRefusal().Text);
        }

        var soonest = state
            .CoolingDown.Keys.Where(b => subnet.Prefix.Contains(b) && !IsTaken(b))
            .Select(b => state.CooldownUntil(b, claim))
            .Min();
        return Refuse(RefusalCodes.AddressesExhausted, FormatExhaustedError(subnet, soonest, state));
    }

    private static NetworkEvent? CreateReleaseEvent(Claim claim, Stamp stamp, NetworkState state)
    {
        if (state.Blocks.TryGetValue(claim.Block, out var owner) && owner == new BlockOwner(stamp.Host, claim.Epoch))
            return new BlockReleased(stamp, claim.Block, claim.Epoch);
        return
            claim.Block.IsSingle
            && state.Loans.TryGetValue(claim.Block.First, out var loan)
            && loan.Agreed
            && loan.To == stamp.Host
            && loan.Epoch == claim.Epoch
            ? new AddressReturned(stamp, loan.Address, loan.Epoch)
            : null;
    }

    /// <summary>
    /// Takes back all of a host's address blocks. They count as released if that host asked, and as revoked otherwise.
    /// Other hosts keep the addresses that they borrowed from it, and a block cannot be reassigned until its borrowed
    /// addresses are returned.
    /// </summary>
    private static IEnumerable<NetworkEvent> ReclaimBlocks(TakeBlocks c, NetworkState state)
    {
        var epoch = state.LastEpoch;
        foreach (var (block, owner) in state.Blocks.Where(b => b.Value.Host == c.Host))
        {
            yield return c.Stamp.Host == c.Host
                ? new BlockReleased(c.Stamp, block, owner.Epoch)
                : new BlockFenced(c.Stamp, block, c.Host, ++epoch);
        }

        var byForce = c.Stamp.Host != c.Host;
        foreach (var loan in state.Loans.Values.Where(l => l.To == c.Host))
            yield return new AddressReturned(c.Stamp, loan.Address, loan.Epoch) { ByForce = byForce && loan.Agreed };
    }

    private static NetworkState ApplyClaimRecovered(NetworkState state, ClaimRecovered e) =>
        state.Spec is { } spec && BlockPlan.IsLoan(e.Block, spec)
            ? ApplyLoan(
                state,
                new(
                    e.Block.First,
                    state.Blocks.FindLongestMatch(e.Block)?.Value.Host ?? default,
                    e.Owner,
                    e.Epoch,
                    Agreed: true
                )
            )
            : AdvanceEpoch(state, e.Epoch).WithClaimed(e.Block, new(e.Owner, e.Epoch));

    private static Decision<NetworkEvent> Offer(OfferAddress c, NetworkState state)
    {
        var claim = c.Claim;
        if (state.FindLender(claim) is { } owner)
        {
            var address = claim.RequestedAddress!.Value;
            return LoanCooldown.Check(Prefix.Single(address), claim, state)
                ?? Accept(new LoanOffered(c.Stamp, address, owner, c.Stamp.Host, state.LastEpoch + 1));
        }
        return state.Loans.TryGetValue(claim.RequestedAddress ?? default, out var loan)
            ? ClaimLoan(loan, claim, state.LastEpoch + 1)
            : Refuse(
                RefusalCodes.NotReady,
                $"the block containing {claim.RequestedAddress} changed owner. Retry the request."
            );
    }

    private static Decision<NetworkEvent> Lend(LendAddress c, NetworkState state)
    {
        if (!state.Loans.TryGetValue(c.Address, out var loan) || loan.Epoch != c.Epoch)
            return Refuse(RefusalCodes.NotReady, $"the loan of address {c.Address} was cancelled. Retry the request.");
        return loan.Agreed ? Accept() : Accept(new AddressLent(c.Stamp, loan.Address, loan.From, loan.To, loan.Epoch));
    }

    private static string FormatStaleRegistryError(ClaimBlock claim, NetworkState state) =>
        $"cannot allocate blocks in network {state.Spec!.Name}: the registry was restored from an outdated copy (it is "
        + $"at epoch {state.LastEpoch}, but host {claim.Stamp.Host} has a claim from epoch {claim.LastSeenEpoch}). "
        + "Restore the registry's latest journal.";

    private static string FormatOwnedElsewhereError(Ip requested, Prefix block, HostId owner) =>
        $"address {requested} is in block {block}, which is owned by host {owner}. Use an address outside that block, "
        + "or start the container on that host.";

    private static string FormatExhaustedError(SubnetSpec subnet, DateTimeOffset? soonest, NetworkState state)
    {
        var perBlock = Prefix
            .Create(subnet.Prefix.First, BlockPlan.GetPrefixLength(subnet, state.Spec!.Settings))
            .HostBits;
        var owners = state
            .Blocks.Where(b => subnet.Prefix.Contains(b.Key))
            .GroupBy(b => b.Value.Host)
            .OrderByDescending(g => g.Count())
            .Select(g => $"host {g.Key} owns {g.Count()} ({(BigInteger)g.Count() << perBlock} addresses)");
        var coolingDown = soonest is { } until ? $"; one block is in cooldown until {FormatTime(until)}" : "";
        return $"no free address block in subnet {subnet.Prefix} of network {state.Spec.Name} "
            + $"({string.Join(", ", owners)}{coolingDown}). Remove endpoints on those hosts (empty blocks are released "
            + "automatically), run 'ipvlanctl cluster forget HOST' for a host that is permanently down, or add a "
            + "subnet with 'ipvlanctl network update --subnet-add'.";
    }

    private static BlockClaimed CreateClaimedEvent(ClaimBlock claim, Prefix block, NetworkState state) =>
        new(claim.Stamp, block, claim.Stamp.Host, state.LastEpoch + 1);

    private static NetworkState AdvanceEpoch(NetworkState state, long epoch) =>
        state with
        {
            LastEpoch = Math.Max(state.LastEpoch, epoch),
        };

    private static NetworkState FreeBlock(NetworkState state, Prefix block, Stamp stamp, bool byForce) =>
        state.Blocks.TryGetValue(block, out var owner)
            ? state.WithFreed(block, new(owner.Host, stamp.At, byForce))
            : state;

    private static NetworkState ApplyLoan(NetworkState state, Loan loan) =>
        AdvanceEpoch(state, loan.Epoch).WithLent(loan);

    private static string FormatTime(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z";

    private static Decision<NetworkEvent> Accept(params ReadOnlySpan<NetworkEvent> events) => Outcome.Accept(events);

    private static Decision<NetworkEvent> Refuse(string code, string text) => Outcome.Refuse<NetworkEvent>(code, text);
}
