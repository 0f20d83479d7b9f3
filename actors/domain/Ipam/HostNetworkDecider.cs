using System.Diagnostics;
using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Allocates addresses from this host's blocks, with one fsync and no network round trip.</summary>
public sealed class HostNetworkDecider : IDecider<HostNetworkCommand, HostNetworkEvent, HostNetworkState>
{
    private HostNetworkDecider() { }

    public static HostNetworkState Initial { get; } =
        new(default, null, default, null, OwnsParent: false, PrefixMap<OwnBlock>.Empty, []);

    public static Decision<HostNetworkEvent> Decide(HostNetworkCommand command, HostNetworkState state) =>
        (command, state) switch
        {
            (AttachNetwork, { IsAttached: true }) => Accept(),
            (AttachNetwork c, _) => Attach(c),

            (
                DetachNetwork
                    or ReleaseAddresses
                    or ReleaseReservation
                    or SurrenderBlocks
                    or SurrenderIdle
                    or PrepareUpdate
                    or LoseBlock
                    or TakeBackAddress
                    or UnbindNetwork,
                { IsAttached: false }
            ) => Accept(),
            (_, { IsAttached: false }) => Refuse(
                RefusalCodes.NetworkUnknown,
                "the network is not attached on this host."
            ),

            (PrepareUpdate c, _) => HostUpdateRules.Prepare(c, state),
            (ApplyUpdate c, _) => HostUpdateRules.Apply(c, state),

            (ReceiveBlock c, _) => c.Epoch
            > (state.Blocks.GetValueOrDefault(c.Block)?.Epoch ?? (c.IsRecovered ? 0 : state.LastEpoch))
                ? Accept(new BlockReceived(c.Stamp, c.Block, c.Epoch))
                : Accept(), // Stale reply. A new request gets a higher assignment number (epoch).
            (LoseBlock c, _) => state.Blocks.GetValueOrDefault(c.Block)?.Epoch == c.Epoch
                ? Accept(new BlockLost(c.Stamp, c.Block, c.Epoch))
                : Accept(),

            (RecordLoan c, _) => state.FindBlock(c.Address)?.Value.Used.ContainsKey(c.Address) == false
            && (GetLoanEpoch(c.Address, state) ?? 0) < c.Epoch
                ? Accept(new AddressLentOut(c.Stamp, c.Address, c.To, c.Epoch))
                : Accept(),
            (LendOutAddress c, _) => Lend(c, state),
            (TakeBackAddress c, _) => GetLoanEpoch(c.Address, state) == c.Epoch
                ? Accept(new AddressCameBack(c.Stamp, c.Address, c.Epoch))
                : Accept(),

            (AllocateAddresses c, _) => Allocate(c, state),
            (RenewLease c, _) => LeaseRules.Renew(c, state),
            (LoseLease c, _) => LeaseRules.Lose(c, state),
            (RegainLease c, _) => LeaseRules.Regain(c, state),
            (ReleaseAddresses c, _) => state.Holders.TryGetValue(c.Endpoint, out var holder)
                ? Accept([
                    .. holder.Addresses.Select(
                        HostNetworkEvent (a) =>
                            new AddressReleased(c.Stamp, a, c.Endpoint) { Identity = c.Identity, Mac = c.Mac }
                    ),
                ])
                : Accept(),
            (ReleaseReservation c, _) => state.FindReservation(c.Address) is { } reservation
                ? Accept(new AddressReleased(c.Stamp, c.Address, reservation))
                : Accept(),

            (BindNetwork, { Spec.Parents.InContainer: true }) => new Decision<HostNetworkEvent>.Refused(
                ParentChoice.UnsupportedByRuntime(state.Spec!.Name)
            ),
            (BindNetwork c, { Binding: { IsRemoved: true } removed }) => Accept(
                new NetworkBound(c.Stamp, c.Key, removed.IsMaker) { Pools = c.Pools, Protection = c.Protection }
            ),
            (BindNetwork c, { Binding: { } bound }) => bound.Key == c.Key
                ? Accept()
                : Refuse(
                    RefusalCodes.NetworkBound,
                    $"network {state.Spec!.Name} is already bound to Docker network "
                        + $"{bound.Key[..Math.Min(bound.Key.Length, 12)]} on this host. Use that network, or remove it "
                        + "first with 'docker network rm'."
                ),
            (BindNetwork c, _) => Accept(
                new NetworkBound(c.Stamp, c.Key, c.IsCreator) { Pools = c.Pools, Protection = c.Protection }
            ),
            (UnbindNetwork, { Binding: null }) => Accept(),
            (UnbindNetwork { IsDeferred: true }, { Binding.IsRemoved: true }) => Accept(),
            (UnbindNetwork { IsDeferred: true } c, { Binding: { } bound }) => Accept(
                new NetworkBound(c.Stamp, bound.Key, bound.IsMaker) { IsRemoved = true }
            ),
            (UnbindNetwork c, _) => Accept(new NetworkUnbound(c.Stamp)),
            (ConfirmBinding c, { Binding: { IsRemoved: false } bound }) when bound.IsMaker || bound.IsPending => Accept(
                new NetworkBound(c.Stamp, bound.Key, IsMaker: false)
                {
                    Pools = bound.Pools,
                    Protection = bound.Protection,
                }
            ),
            (ConfirmBinding, _) => Accept(),

            (SurrenderBlocks or DetachNetwork, { Holders.IsEmpty: false }) => Refuse(
                RefusalCodes.NetworkInUse,
                FormatInUseError(state, command.Stamp.Host)
            ),
            (SurrenderIdle c, _) => Accept([
                .. IdleBlocks
                    .FindReleasable(state, c.Stamp.At, c.Cooldown, c.ExhaustedSubnets)
                    .Intersect(c.Blocks)
                    .Select(HostNetworkEvent (b) => new BlockSurrendered(c.Stamp, b, state.Blocks[b].Epoch)),
            ]),
            (SurrenderBlocks c, _) => Accept([.. SurrenderAll(c.Stamp, state)]),
            (DetachNetwork c, _) => Accept([
                .. SurrenderAll(c.Stamp, state),
                new NetworkDetached(c.Stamp) { IsRemoved = c.IsRemoved },
            ]),

            _ => throw new UnreachableException($"Unhandled command {command.GetType().Name}."),
        };

    public static HostNetworkState Evolve(HostNetworkState state, HostNetworkEvent @event) =>
        @event switch
        {
            NetworkAttached e => state with
            {
                Network = e.Network,
                Spec = e.Spec,
                Parent = e.Parent,
                Created = e.Created,
            },
            NetworkUpdateApplied e => HostUpdateRules.Evolve(state, e),
            ParentLinkCreated e => state with { Parent = e.Link, OwnsParent = true },
            BlockReceived e
                when e.Block.IsSingle
                    && state.FindBlock(e.Block.First) is { Key.IsSingle: false } enclosing
                    && enclosing.Value.Used.ContainsKey(e.Block.First) => ConvertToLoan(
                AdvanceEpoch(state, e.Epoch),
                e,
                enclosing.Key
            ),
            BlockReceived e => AdvanceEpoch(state, e.Epoch)
                .WithBlock(
                    e.Block,
                    state.Blocks.TryGetValue(e.Block, out var block)
                        ? block with
                        {
                            Epoch = e.Epoch,
                        }
                        : CreateReceivedBlock(e, state)
                ) with
            {
                Lost = state.Lost.Remove(e.Block),
            },
            AddressLentOut e => WithLent(state, e.Address, lent => lent.SetItem(e.Address, new(e.To, e.Epoch))),
            AddressCameBack e => ApplyAddressReturned(state, e),
            AddressAllocated e => ApplyAllocated(state, e).Remember(e.Address, e.Identity, e.Endpoint, e.Stamp.At),
            AddressReleased e => ApplyReleased(state, e).Remember(e.Address, e.Identity, e.Endpoint, e.Stamp.At, e.Mac),
            LeaseRenewed e => LeaseRules.Evolve(state, e.Endpoint, lease => LeaseRules.ApplyRenewal(lease, e)),
            LeaseLost e => LeaseRules.Evolve(state, e.Endpoint, lease => lease with { Loss = e.Reason }),
            LeaseRegained e => LeaseRules.Evolve(state, e.Endpoint, _ => e.Lease),
            BlockSurrendered e => AdvanceEpoch(state, e.Epoch).WithoutBlock(e.Block),
            BlockLost e => ApplyBlockLost(AdvanceEpoch(state, e.Epoch), e),
            NetworkBound e => state with { Binding = RuntimeBinding.After(e, state.Binding) },
            NetworkUnbound => state with { Binding = null },
            NetworkDetached => Initial,
            NetworkBaseline e => e.State,
            _ => state,
        };

    private static Decision<HostNetworkEvent> Attach(AttachNetwork c)
    {
        var attached = new NetworkAttached(c.Stamp, c.Network, c.Spec, c.Parent, c.Created);
        return c.Parent.Made is ParentKind.Given or ParentKind.Container
            ? Accept(attached)
            : Accept(attached, new ParentLinkCreated(c.Stamp, c.Parent));
    }

    private static Decision<HostNetworkEvent> Allocate(AllocateAddresses c, HostNetworkState state)
    {
        if (state.Holders.TryGetValue(c.Endpoint, out var existing) && c.MustBeNew)
        {
            return Refuse(
                RefusalCodes.EndpointExists,
                $"endpoint {existing.Name} (id {c.Endpoint.Short}) already exists in network {state.Spec!.Name} with "
                    + $"{string.Join(", ", existing.Addresses)}. Remove it first."
            );
        }

        if (LeaseRules.CheckNotLost(existing) is { } lost)
            return new Decision<HostNetworkEvent>.Refused(lost);
        if (existing is not null)
        {
            return state.Owns(state.GetAddresses(c.Endpoint))
                ? Accept()
                : Refuse(RefusalCodes.Fenced, FormatFencedError(existing, state));
        }

        if (state.FindHolderByName(c.EndpointName) is { } existingId)
        {
            return Refuse(
                RefusalCodes.EndpointExists,
                $"endpoint {c.EndpointName} (id {existingId.Short}) already exists in network {state.Spec!.Name}. Use "
                    + "a different name, or remove it first."
            );
        }

        var events = new List<HostNetworkEvent>(2);
        foreach (var requested in c.RequestedAddresses)
        {
            var (address, lease, refusal) = LeaseRules.ChooseAddress(requested, c, state);
            if (refusal is not null)
                return new Decision<HostNetworkEvent>.Refused(refusal);
            if (address is not { } chosen)
                continue;
            if (state.FindReservation(chosen) is { } reservation)
                events.Add(new AddressReleased(c.Stamp, chosen, reservation));
            events.Add(
                new AddressAllocated(c.Stamp, chosen, c.Endpoint, c.EndpointName, GetAddressKind(c, requested))
                {
                    Identity = c.Identity,
                    Lease = lease,
                }
            );
            c = AddressSelector.ExcludeChosen(chosen, c);
        }

        return Accept([.. events]);
    }

    private static AddressKind GetAddressKind(AllocateAddresses c, Prefix requested) =>
        c.IsReservation ? AddressKind.Reserved
        : requested.IsSingle ? AddressKind.Explicit
        : AddressKind.Dynamic;

    private static string FormatFencedError(AddressHolder holder, HostNetworkState state) =>
        $"endpoint {holder.Name} in network {state.Spec!.Name} uses "
        + $"{string.Join(", ", holder.Addresses.Where(a => state.FindBlock(a) is null))}, which the registry revoked "
        + "from this host. Remove the endpoint and join again to get a new address.";

    private static Decision<HostNetworkEvent> Lend(LendOutAddress c, HostNetworkState state)
    {
        var lent = GetLoanEpoch(c.Address, state);
        if (lent > c.Epoch)
            return Refuse(RefusalCodes.NotReady, $"a newer loan of address {c.Address} exists. Retry the request.");
        if (lent == c.Epoch)
            return Accept();
        return lent is null && AddressSelector.CheckLendable(c, state) is { } refusal
            ? new Decision<HostNetworkEvent>.Refused(refusal)
            : Accept(new AddressLentOut(c.Stamp, c.Address, c.To, c.Epoch));
    }

    private static long? GetLoanEpoch(Ip address, HostNetworkState state) =>
        state.FindBlock(address)?.Value.Lent.GetValueOrDefault(address)?.Epoch;

    /// <summary>
    /// Lets a local endpoint keep its address when the enclosing block moves to another host, by marking it borrowed.
    /// </summary>
    private static HostNetworkState ConvertToLoan(HostNetworkState state, BlockReceived e, Prefix from)
    {
        var (block, loan, address) = (state.Blocks[from], OwnBlock.Create(e.Epoch), e.Block.First);
        return state
            .WithBlock(from, block with { Used = block.Used.Remove(address) })
            .WithBlock(e.Block, loan with { Used = loan.Used.Add(address, block.Used[address]) });
    }

    /// <summary>
    /// Creates the state of an address block assigned to this host. If the block was revoked from this host earlier,
    /// local endpoints may still be using its addresses.
    /// </summary>
    private static OwnBlock CreateReceivedBlock(BlockReceived e, HostNetworkState state) =>
        state.Lost.IsEmpty
            ? OwnBlock.Create(e.Epoch)
            : OwnBlock.Create(e.Epoch) with
            {
                Used = ImmutableSortedDictionary<Ip, EndpointId>.Empty.SetItems(
                    state
                        .Holders.SelectMany(h => h.Value.Addresses.Select(a => KeyValuePair.Create(a, h.Key)))
                        .Where(h => e.Block.Contains(h.Key) && state.FindBlock(h.Key) is null)
                ),
            };

    /// <summary>
    /// Removes an address block revoked from this host. Addresses in use stay valid if this host owns a larger block
    /// that contains them.
    /// </summary>
    private static HostNetworkState ApplyBlockLost(HostNetworkState state, BlockLost e)
    {
        var next = state.WithoutBlock(e.Block);
        if (state.Blocks.GetValueOrDefault(e.Block)?.Used is not { IsEmpty: false } used)
            return next;
        return next.Blocks.FindLongestMatch(e.Block) is { } enclosing
            ? next.WithBlock(enclosing.Key, enclosing.Value with { Used = enclosing.Value.Used.SetItems(used) })
            : next with
            {
                Lost = state.Lost.SetItem(e.Block, e.Epoch),
            };
    }

    private static HostNetworkState WithLent(
        HostNetworkState state,
        Ip address,
        Func<ImmutableSortedDictionary<Ip, LentAddress>, ImmutableSortedDictionary<Ip, LentAddress>> change
    ) =>
        state.FindBlock(address) is { } block
            ? state.WithBlock(block.Key, block.Value with { Lent = change(block.Value.Lent) })
            : state;

    /// <summary>
    /// Delays reuse of an address that another host borrowed and returned: neighbour caches may still point to it.
    /// </summary>
    private static HostNetworkState ApplyAddressReturned(HostNetworkState state, AddressCameBack e)
    {
        var next = WithLent(state, e.Address, lent => lent.Remove(e.Address));
        return next.FindBlock(e.Address) is { } block
            ? next.WithBlock(
                block.Key,
                block.Value with
                {
                    CoolingDown = block.Value.CoolingDown.SetItem(e.Address, e.Stamp.At),
                }
            )
            : next;
    }

    private static HostNetworkState AdvanceEpoch(HostNetworkState state, long epoch) =>
        state with
        {
            LastEpoch = Math.Max(state.LastEpoch, epoch),
        };

    private static HostNetworkState ApplyAllocated(HostNetworkState state, AddressAllocated e)
    {
        var holder = state.Holders.GetValueOrDefault(e.Endpoint)
            ?? new(e.EndpointName, []) { IsReservation = e.Kind == AddressKind.Reserved };
        var next = state.WithHolder(e.Endpoint, holder.With(e.Address, e.Lease));
        return state.FindBlock(e.Address) is { } block
            ? next.WithBlock(
                block.Key,
                block.Value with
                {
                    Used = block.Value.Used.SetItem(e.Address, e.Endpoint),
                    CoolingDown = block.Value.CoolingDown.Remove(e.Address),
                }
            )
            : next;
    }

    private static HostNetworkState ApplyReleased(HostNetworkState state, AddressReleased e)
    {
        var next = state;
        if (state.Holders.TryGetValue(e.Endpoint, out var holder))
        {
            var remaining = holder.Without(e.Address);
            next = remaining.Addresses.IsEmpty
                ? state.WithoutHolder(e.Endpoint)
                : state.WithHolder(e.Endpoint, remaining);
            next = next.Lost.IsEmpty
                ? next
                : next with
                {
                    Lost = next.Lost.RemoveRange(next.Lost.Keys.Where(lost => !IsHeld(lost, next))),
                };
        }

        return state.FindBlock(e.Address) is { } block
            ? next.WithBlock(
                block.Key,
                block.Value with
                {
                    Used = block.Value.Used.Remove(e.Address),
                    CoolingDown = block.Value.CoolingDown.SetItem(e.Address, e.Stamp.At),
                }
            )
            : next;
    }

    private static bool IsHeld(Prefix block, HostNetworkState state) =>
        state.Holders.Values.Any(h => h.Addresses.Any(block.Contains));

    private static ImmutableArray<HostNetworkEvent> SurrenderAll(Stamp stamp, HostNetworkState state) =>
        [.. state.Blocks.Select(HostNetworkEvent (b) => new BlockSurrendered(stamp, b.Key, b.Value.Epoch))];

    private static string FormatInUseError(HostNetworkState state, HostId host)
    {
        const int MaxListed = 5;
        var holders = state
            .Holders.Where(h => h.Value.Name != AddressHolder.HostName || state.Holders.Count == 1)
            .ToList();
        var names = string.Join(
            ", ",
            holders
                .OrderBy(h => h.Value.Name, StringComparer.Ordinal)
                .Take(MaxListed)
                .Select(h => $"name:\"{h.Value.Name}\" id:\"{h.Key.Short}\"")
        );
        var more = holders.Count > MaxListed ? $" and {holders.Count - MaxListed} more" : "";
        return $"network {state.Spec!.Name} has active endpoints ({names}{more}) on host {host}. Remove them first.";
    }

    private static Decision<HostNetworkEvent> Accept(params ReadOnlySpan<HostNetworkEvent> events) =>
        Outcome.Accept(events);

    private static Decision<HostNetworkEvent> Refuse(string code, string text) =>
        Outcome.Refuse<HostNetworkEvent>(code, text);
}
