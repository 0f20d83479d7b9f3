using IpvlanActors.Domain.Networks;
using IpvlanActors.Journal.Mapping;
using static IpvlanActors.Journal.Events.EventText;
using static IpvlanActors.Journal.Mapping.BaselinesMapping;
using static IpvlanActors.Journal.Mapping.EventsMapping;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Events;

/// <summary>Declares the events of a network's stream in the registry.</summary>
internal sealed class NetworkEvents : StreamEvents<NetworkEvents, NetworkEvent, NetworkState>
{
    protected override IEnumerable<EventDeclaration> Declare() =>
        [
            new Declaration<NetworkCreated, Schema.NetworkCreated>("NetworkCreated", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain()),
                Text = e => $"network {e.Network.Short}, {FormatOrigin(e.Stamp)}: {Format(e.Spec)}",
                Check = (e, s, stream) =>
                    s.Spec is not null ? ["the network was already created"]
                    : PersistenceIds.Network(e.Network) == stream ? []
                    : [$"the event belongs to another network, {e.Network}"],
            },
            new Declaration<NetworkUpdated, Schema.NetworkUpdated>("NetworkUpdated", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Spec.ToDomain()),
                Text = e => $"revision {e.Spec.Revision}, {FormatOrigin(e.Stamp)}: {FormatInFull(e.Spec)}",
                Check = (e, s, _) =>
                    e.Spec.Revision > s.Spec!.Revision
                        ? []
                        : [$"revision {e.Spec.Revision} is not newer than revision {s.Spec.Revision}"],
            },
            new Declaration<BlockClaimed, Schema.BlockClaimed>("BlockClaimed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Owner.ToHostId(), p.Epoch),
                Text = e => $"{e.Block} assigned to host {Short(e.Owner)}, epoch {e.Epoch}",
                Check = (e, s, _) => ValidateClaim(s, e),
            },
            new Declaration<BlockReleased, Schema.BlockReleased>("BlockReleased", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Epoch),
                Text = e => $"{e.Block} released by host {Short(e.Stamp.Host)}, epoch {e.Epoch}",
                Check = (e, s, _) =>
                    !s.Blocks.TryGetValue(e.Block, out var owner) ? [$"block {e.Block} had no owner"]
                    : owner.Epoch == e.Epoch ? []
                    : [$"block {e.Block} was claimed with epoch {owner.Epoch} but released with epoch {e.Epoch}"],
            },
            new Declaration<EpochsSkipped, Schema.EpochsSkipped>("EpochsSkipped", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.To),
                Text = e => $"epochs up to {e.To} skipped because lost events had used them",
                Check = (e, s, _) => e.To > s.LastEpoch ? [] : [$"epochs up to {s.LastEpoch} were already used"],
            },
            new Declaration<BlockFenced, Schema.BlockFenced>("BlockFenced", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Host.ToHostId(), p.Epoch),
                Text = e =>
                    $"{e.Block} forcibly reclaimed from host {Short(e.Host)}, requested on host {Short(e.Stamp.Host)}, "
                    + $"epoch {e.Epoch}",
                Check = (e, s, _) => ValidateFence(s, e),
            },
            new Declaration<LoanOffered, Schema.LoanOffered>("LoanOffered", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.From.ToHostId(), p.To.ToHostId(), p.Epoch),
                Text = e =>
                    e.From == default
                        ? $"{e.Address} reserved for host {Short(e.To)}, epoch {e.Epoch}"
                        : $"loan of {e.Address} requested from host {Short(e.From)} for host {Short(e.To)}, "
                            + $"epoch {e.Epoch}",
                Check = (e, s, _) => ValidateOffer(s, e),
            },
            new Declaration<AddressLent, Schema.AddressLent>("AddressLent", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.From.ToHostId(), p.To.ToHostId(), p.Epoch),
                Text = e =>
                    e.From == default
                        ? $"{e.Address} lent to host {Short(e.To)} from a block without an owner, epoch {e.Epoch}"
                        : $"{e.Address} lent by host {Short(e.From)} to host {Short(e.To)}, epoch {e.Epoch}",
                Check = (e, s, _) => ValidateLoan(s, e),
            },
            new Declaration<AddressReturned, Schema.AddressReturned>("AddressReturned", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Epoch) { ByForce = p.ByForce },
                Text = e => $"{e.Address} returned to the host that owns its block, epoch {e.Epoch}",
                Check = (e, s, _) =>
                    s.Loans.TryGetValue(e.Address, out var loan) && loan.Epoch == e.Epoch
                        ? []
                        : [$"{e.Address} was not lent with epoch {e.Epoch}"],
            },
            new Declaration<NetworkRemoved, Schema.NetworkRemoved>("NetworkRemoved", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain()),
                Text = e => $"requested on host {Short(e.Stamp.Host)}",
                Check = (_, s, _) =>
                    s.Owners.IsEmpty ? [] : [$"blocks {string.Join(", ", s.Owners.Keys)} were still assigned to hosts"],
            },
            new Declaration<ClaimRecovered, Schema.ClaimRecovered>("ClaimRecovered", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Owner.ToHostId(), p.Epoch),
                Text = e => $"{e.Block} assigned to host {Short(e.Owner)} after recovery, epoch {e.Epoch}",
                Check = (e, s, _) =>
                    s.Owners.TryGetValue(e.Block, out var other) && other.Host != e.Owner
                        ? [$"block {e.Block} is assigned to host {e.Owner}, but was still owned by host {other.Host}"]
                        : [],
            },
            new Declaration<ClaimsMerged, Schema.ClaimsMerged>("ClaimsMerged", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Host.ToHostId(), p.Epoch),
                Text = e => $"block claims of host {Short(e.Host)} merged up to epoch {e.Epoch}",
                Check = AlwaysValid,
            },
            new Declaration<BlockContested, Schema.BlockContested>("BlockContested", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        Require(p.Contest, "contest").Block.ToDomain("block"),
                        p.Contest.ToDomain().Value
                    ),
                Text = e =>
                    $"{e.Block} is claimed by hosts "
                    + string.Join(", ", e.Contest.Claims.Select(c => Short(c.Host)).Distinct()),
                Check = AlwaysValid,
            },
            new Declaration<ContestResolved, Schema.ContestResolved>("ContestResolved", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block")),
                Text = e => $"ownership conflict for {e.Block} resolved",
                Check = (e, s, _) => s.Contested.ContainsKey(e.Block) ? [] : [$"{e.Block} was not contested"],
            },
            new Declaration<OwnershipBaseline, Schema.OwnershipBaseline>("OwnershipBaseline", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.ToDomain()),
                Text = e => $"earlier events were compacted to {e.State.Blocks.Count} assigned block(s)",
                Check = AlwaysValid,
            },
        ];

    protected override string? CheckExists(NetworkEvent @event, NetworkState state) =>
        @event is NetworkCreated or OwnershipBaseline || state.Exists ? null : "the network did not exist at that time";

    /// <summary>Adds everything else that an update can change.</summary>
    private static string FormatInFull(NetworkSpec spec) =>
        string.Join(
            ", ",
            [
                Format(spec),
                .. spec.Subnets.Where(s => s.Range is not null).Select(s => $"range {s.Range}"),
                .. spec.Subnets.SelectMany(s => s.AuxAddresses, (_, r) => $"aux-address {r.Key}={r.Value}"),
                .. spec.Options.Select(o => $"{o.Key}={o.Value}"),
                .. spec.Labels.Select(l => $"label {l.Key}={l.Value}"),
            ]
        );

    private static IEnumerable<string> ValidateClaim(NetworkState state, BlockClaimed e)
    {
        if (!state.Spec!.Subnets.Any(s => s.Prefix.Contains(e.Block)))
            yield return $"block {e.Block} is outside the network's subnets";
        if (ValidateEpoch(state, e.Epoch) is { } error)
            yield return error;
        // When a block passes directly to a new owner, addresses that other hosts borrowed from it may still overlap
        // it.
        var isInherited = state.CoolingDown.TryGetValue(e.Block, out var cooldown) && cooldown.Since == e.Stamp.At;
        var others = state.Owners.Where(b => b.Key != e.Block ? !isInherited : b.Value.Host != e.Owner);
        foreach (var (block, owner) in others.Where(b => b.Key.Overlaps(e.Block)))
        {
            yield return $"block {e.Block} is assigned to host {e.Owner}, but overlaps {block}, owned by host "
                + $"{owner.Host} (epoch {owner.Epoch})";
        }
    }

    private static IEnumerable<string> ValidateFence(NetworkState state, BlockFenced e)
    {
        if (!state.Blocks.TryGetValue(e.Block, out var owner) || owner.Host != e.Host)
            yield return $"block {e.Block} was not owned by host {e.Host}";
        if (ValidateEpoch(state, e.Epoch) is { } error)
            yield return error;
    }

    private static IEnumerable<string> ValidateOffer(NetworkState state, LoanOffered e)
    {
        if (state.Loans.TryGetValue(e.Address, out var loan))
            yield return $"{e.Address} was already lent to host {loan.To} (epoch {loan.Epoch})";
        if (e.From != default && !state.Blocks.Any(b => b.Key.Contains(e.Address) && b.Value.Host == e.From))
            yield return $"{e.Address} was outside the blocks of host {e.From}";
        if (ValidateEpoch(state, e.Epoch) is { } error)
            yield return error;
    }

    private static IEnumerable<string> ValidateLoan(NetworkState state, AddressLent e)
    {
        var loan = state.Loans.GetValueOrDefault(e.Address);
        var isTransfer = loan is { Agreed: true } && loan.Epoch != e.Epoch;
        if (loan is null || loan.From != e.From || (loan.To != e.To && !isTransfer))
            yield return $"{e.Address} was not offered by host {e.From} to host {e.To}";
        else if (loan.Epoch != e.Epoch && ValidateEpoch(state, e.Epoch) is { } error)
            yield return error;
    }

    private static string? ValidateEpoch(NetworkState state, long epoch) =>
        epoch <= state.LastEpoch ? $"epoch {epoch} was already used; the latest was {state.LastEpoch}" : null;
}
