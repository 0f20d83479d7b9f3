using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Serves container runtimes that request a subnet before creating a network, and an address before creating an
/// endpoint.
/// </summary>
internal sealed class ReserveAddressHandler(
    NodeContext node,
    CommandBackend backend,
    DefaultSubnets subnets,
    AddedAddresses added
)
{
    public async Task<Result<SubnetReply>> Handle(ChooseSubnetCommand command)
    {
        var (subnet, refusal) = await subnets.Choose(command.Family, command.Avoid);
        return subnet is { } chosen ? new SubnetReply(chosen) : refusal!;
    }

    public async Task<Result<AddressReply>> Handle(ReserveAddressCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if (notFound is not null)
            return notFound;
        await added.Search(id);
        var reserved = await backend.AskNetwork(
            new Reserve(id, command.Family, command.RequestedAddress) { Identity = command.Identity }
        );
        return reserved.Map(address => new AddressReply(address));
    }

    /// <summary>Releases a reservation. Also succeeds if the network has been removed.</summary>
    public async Task<Result<AddressReply>> Handle(ReleaseReservationCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if (notFound is null)
            await backend.AskNetwork(new FreeReservation(id, command.Address));
        return new AddressReply(new(command.Address, command.Address.BitWidth));
    }
}
