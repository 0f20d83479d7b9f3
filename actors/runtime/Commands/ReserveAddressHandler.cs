using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Serves container runtimes that request a subnet before creating a network, and an address before creating an
/// endpoint.
/// </summary>
internal sealed class ReserveAddressHandler(NodeContext node, CommandBackend backend, DefaultSubnets subnets)
{
    public async Task<object> Handle(ChooseSubnetCommand command)
    {
        var (subnet, refusal) = await subnets.Choose(command.Family, command.Avoid);
        return subnet is { } chosen ? new SubnetReply(chosen) : new Refused(refusal!);
    }

    public async Task<object> Handle(ReserveAddressCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        return notFound is null
            ? await backend.AskNetworks(new Reserve(id, command.Family, command.RequestedAddress))
            : new Refused(notFound);
    }

    /// <summary>Releases a reservation. Also succeeds if the network has been removed.</summary>
    public async Task<object> Handle(ReleaseReservationCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if (notFound is null)
            await backend.AskNetworks(new FreeReservation(id, command.Address));
        return new AddressReply(new(command.Address, command.Address.BitWidth));
    }
}
