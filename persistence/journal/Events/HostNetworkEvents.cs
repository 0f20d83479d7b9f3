using IpvlanActors.Journal.Mapping;
using static IpvlanActors.Journal.Events.EventText;
using static IpvlanActors.Journal.Mapping.EventsMapping;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Events;

/// <summary>Declares the events of a network's stream on one host.</summary>
internal sealed class HostNetworkEvents : StreamEvents<HostNetworkEvents, HostNetworkEvent, HostNetworkState>
{
    protected override IEnumerable<EventDeclaration> Declare() =>
        [
            new Declaration<NetworkUpdateApplied, Schema.NetworkUpdateApplied>("NetworkUpdateApplied", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Spec.ToDomain(), p.Parent.ToDomain()),
                Text = e => $"revision {e.Spec.Revision}, parent {Format(e.Parent)}: {Format(e.Spec)}",
                Check = AlwaysValid,
            },
            new Declaration<NetworkAttached, Schema.NetworkAttached>("NetworkAttached", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        p.Network.ToNetworkId(),
                        p.Spec.ToDomain(),
                        p.Parent.ToDomain(),
                        DateTimeOffset.FromUnixTimeMilliseconds(p.CreatedUnixMs)
                    ),
                Text = e =>
                    $"parent {Format(e.Parent)}, network {e.Network.Short} created {FormatTime(e.Created)}: "
                    + $"{Format(e.Spec)}",
                Check = (e, s, stream) =>
                    s.IsAttached
                        ? ["the network was already attached"]
                        : ValidateStream(stream, e.Stamp.Host, e.Network),
            },
            new Declaration<ParentLinkCreated, Schema.ParentLinkCreated>("ParentLinkCreated", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Link.ToDomain()),
                Text = e => $"parent link {Format(e.Link)} is managed by ipvland",
                Check = AlwaysValid,
            },
            new Declaration<BlockReceived, Schema.BlockReceived>("BlockReceived", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Epoch),
                Text = e => $"{e.Block} assigned to this host, epoch {e.Epoch}",
                Check = (e, s, _) => ValidateReceipt(s, e),
            },
            new Declaration<AddressAllocated, Schema.AddressAllocated>("AddressAllocated", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        p.Address.ToIp(),
                        p.Endpoint.ToEndpointId(),
                        p.EndpointName,
                        ToEnum<AddressKind>((int)p.Kind)
                    )
                    {
                        Lease = p.Lease?.ToDomain(),
                        Identity = p.Identity.Length > 0 ? p.Identity : null,
                    },
                Text = DescribeAllocation,
                Check = (e, s, _) =>
                    e.Lease is null ? ValidateAllocation(s, e) : ValidateLease(s, e.Address, e.Endpoint),
            },
            new Declaration<AddressReleased, Schema.AddressReleased>("AddressReleased", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Endpoint.ToEndpointId())
                    {
                        Mac = EndpointsMapping.ReadMac(p.Mac),
                        Identity = p.Identity.Length > 0 ? p.Identity : null,
                    },
                Text = e => $"{e.Address} by endpoint {e.Endpoint.Short}",
                Check = (e, s, _) =>
                    s.Holders.TryGetValue(e.Endpoint, out var holder) && holder.Addresses.Contains(e.Address)
                        ? []
                        : [$"{e.Address} was not allocated to endpoint {e.Endpoint}"],
            },
            new Declaration<LeaseRenewed, Schema.LeaseRenewed>("LeaseRenewed", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        p.Address.ToIp(),
                        p.Endpoint.ToEndpointId(),
                        Require(p.Term, "term").ToDomain()
                    )
                    {
                        HostName = p.HostName.Length > 0 ? p.HostName : null,
                    },
                Text = e => $"{e.Address} of endpoint {e.Endpoint.Short} until {FormatTime(e.Term.ExpiresAt)}",
                Check = AlwaysValid,
            },
            new Declaration<LeaseRegained, Schema.LeaseRegained>("LeaseRegained", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Endpoint.ToEndpointId(), Require(p.Lease, "lease").ToDomain()),
                Text = e =>
                    $"{e.Lease.Address.Address} to endpoint {e.Endpoint.Short}, leased from "
                    + $"{e.Lease.Term.Server} until {FormatTime(e.Lease.Term.ExpiresAt)}",
                Check = (e, s, _) =>
                    s.GetLease(e.Endpoint)?.Loss is null
                        ? [$"endpoint {e.Endpoint} had not lost a lease"]
                        : ValidateLease(s, e.Lease.Address.Address, e.Endpoint),
            },
            new Declaration<LeaseLost, Schema.LeaseLost>("LeaseLost", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Endpoint.ToEndpointId(), p.Reason),
                Text = e => $"{e.Address} of endpoint {e.Endpoint.Short}: {e.Reason}",
                Check = AlwaysValid,
            },
            new Declaration<BlockSurrendered, Schema.BlockSurrendered>("BlockSurrendered", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Epoch),
                Text = e => $"{e.Block} released by this host, epoch {e.Epoch}",
                Check = (e, s, _) => ValidateSurrender(s, e),
            },
            new Declaration<BlockLost, Schema.BlockLost>("BlockLost", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Block.ToDomain("block"), p.Epoch),
                Text = e => $"{e.Block} reclaimed from this host, epoch {e.Epoch}",
                Check = (e, s, _) =>
                    s.Blocks.GetValueOrDefault(e.Block)?.Epoch == e.Epoch
                        ? []
                        : [$"this host did not own block {e.Block} with epoch {e.Epoch}"],
            },
            new Declaration<AddressLentOut, Schema.AddressLentOut>("AddressLentOut", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.To.ToHostId(), p.Epoch),
                Text = e =>
                    e.Epoch == LentAddress.InUseEpoch
                        ? $"{e.Address} is still in use, presumably on host {Short(e.To)}, the block's previous owner"
                        : $"{e.Address} lent to host {Short(e.To)}, epoch {e.Epoch}",
                Check = (e, s, _) => ValidateLending(s, e),
            },
            new Declaration<AddressCameBack, Schema.AddressCameBack>("AddressCameBack", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Epoch),
                Text = e => $"lent address {e.Address} returned to this host, epoch {e.Epoch}",
                Check = (e, s, _) =>
                    s.FindBlock(e.Address)?.Value.Lent.GetValueOrDefault(e.Address)?.Epoch == e.Epoch
                        ? []
                        : [$"{e.Address} was not lent out with epoch {e.Epoch}"],
            },
            new Declaration<NetworkBound, Schema.NetworkBound>("NetworkBound", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Key, p.IsMaker)
                    {
                        IsRemoved = p.IsRemoved,
                        Pools = [.. p.Pools.Select(pool => pool.ToDomain("pools"))],
                        Protection = [.. p.Protection],
                    },
                Text = e =>
                    e.IsRemoved
                        ? $"container runtime removed {e.Key}; waiting for the registry"
                        : $"bound as {e.Key} to a container runtime{(e.IsMaker ? ", which created it" : "")}",
                Check = AlwaysValid,
            },
            new Declaration<NetworkUnbound, Schema.NetworkUnbound>("NetworkUnbound", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain()),
                Text = _ => "network no longer used by a container runtime on this host",
                Check = AlwaysValid,
            },
            new Declaration<NetworkDetached, Schema.NetworkDetached>("NetworkDetached", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain()) { IsRemoved = p.IsRemoved },
                Text = _ => "network detached from this host",
                Check = (_, s, _) => s.Holders.IsEmpty ? [] : [$"{s.Holders.Count} endpoint(s) still held addresses"],
            },
            new Declaration<NetworkBaseline, Schema.NetworkBaseline>("NetworkBaseline", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        p.State?.ToDomain() ?? throw new InvalidDataException("required field 'state' is missing")
                    ),
                Text = e =>
                    $"earlier events were compacted to {e.State.Blocks.Count} block(s) and "
                    + $"{e.State.Holders.Count} endpoint(s)",
                Check = (e, s, stream) =>
                    s.IsAttached ? ["a baseline must be the first event of its stream"]
                    : e.State.IsAttached ? ValidateStream(stream, e.Stamp.Host, e.State.Network)
                    : [],
            },
        ];

    protected override string? CheckExists(HostNetworkEvent @event, HostNetworkState state) =>
        @event is NetworkBaseline or NetworkAttached || state.IsAttached
            ? null
            : "the network was not attached at that time";

    private static string DescribeAllocation(AddressAllocated e) =>
        e.Lease switch
        {
            { Loss: { } loss } => $"no lease of {e.Address} yet for {e.EndpointName} ({e.Endpoint.Short}): {loss}",
            { Term: var term } => $"{e.Address} to {e.EndpointName} ({e.Endpoint.Short}), "
                + $"leased from {term.Server} until {FormatTime(term.ExpiresAt)}",
            null => $"{e.Address} to {e.EndpointName} ({e.Endpoint.Short}), {Format(e.Kind)}",
        };

    private static IEnumerable<string> ValidateStream(string stream, HostId host, NetworkId network) =>
        PersistenceIds.HostNetwork(host, network) == stream
            ? []
            : [$"the event belongs to the stream of network {network} on host {host}"];

    private static IEnumerable<string> ValidateLease(HostNetworkState state, Ip address, EndpointId endpoint) =>
        state.FindHolder(address) is { } other
            ? [$"{address} is leased twice, to endpoints {other} and {endpoint}"]
            : [];

    private static IEnumerable<string> ValidateReceipt(HostNetworkState state, BlockReceived e)
    {
        if (!state.Spec!.Subnets.Any(s => s.Prefix.Contains(e.Block)))
            yield return $"block {e.Block} is outside the network's subnets";
        if (!state.Blocks.TryGetValue(e.Block, out var block))
            yield break;
        if (e.Epoch <= block.Epoch)
            yield return $"epoch {e.Epoch} of block {e.Block} is not newer than its current epoch {block.Epoch}";
    }

    private static IEnumerable<string> ValidateLending(HostNetworkState state, AddressLentOut e)
    {
        if (state.FindBlock(e.Address) is not { } block)
            yield return $"{e.Address} is outside this host's blocks";
        else if (block.Value.Used.TryGetValue(e.Address, out var holder))
            yield return $"{e.Address} was lent to another host while allocated to endpoint {holder}";
        else if (block.Value.Lent.TryGetValue(e.Address, out var lent) && lent.Epoch >= e.Epoch)
            yield return $"epoch {e.Epoch} of the loan of {e.Address} is not newer than its current epoch {lent.Epoch}";
    }

    private static IEnumerable<string> ValidateAllocation(HostNetworkState state, AddressAllocated e)
    {
        if (state.FindBlock(e.Address) is not { } block)
            yield return $"{e.Address} is outside this host's blocks";
        else if (block.Value.Used.TryGetValue(e.Address, out var holder))
            yield return $"{e.Address} is allocated twice, to endpoints {holder} and {e.Endpoint}";
        else if (block.Value.Lent.TryGetValue(e.Address, out var lent))
            yield return $"{e.Address} was allocated while lent to host {lent.To}";
        if (
            state.Spec!.FindSubnet(e.Address) is { } subnet
            && (!subnet.IsUsable(e.Address) || subnet.DescribeReservation(e.Address) is not null)
        )
        {
            yield return $"{e.Address} cannot be allocated to an endpoint: it is "
                + $"{subnet.DescribeReservation(e.Address) ?? "the first or last address"} of {subnet.Prefix}";
        }
    }

    private static IEnumerable<string> ValidateSurrender(HostNetworkState state, BlockSurrendered e)
    {
        if (!state.Blocks.TryGetValue(e.Block, out var block))
            return [$"this host did not own block {e.Block}"];
        if (block.Epoch != e.Epoch)
            return [$"block {e.Block} was received with epoch {block.Epoch} but released with epoch {e.Epoch}"];
        return block.Used.IsEmpty ? [] : [$"{block.Used.Count} address(es) in {e.Block} were still allocated"];
    }
}
