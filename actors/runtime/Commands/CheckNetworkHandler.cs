using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Checks whether an endpoint could join a network now. Changes nothing.</summary>
internal sealed class CheckNetworkHandler(
    NodeContext node,
    NetlinkWorkerPool kernel,
    ExpectedNetworks expected,
    CreateNetworkHandler creation
)
{
    public async Task<Result<NetworkReply>> Handle(CheckNetworkCommand command)
    {
        var (addresses, refusals) = EndpointRequestReader.ReadAddresses(command.Addresses);
        if (!refusals.IsEmpty)
            return new Refused(refusals);
        if (await CheckHost() is { } unfit)
            return unfit;

        if (expected.Find(command.Network) is not { } spec)
        {
            return command.Expected is { CreateIfMissing: true } networkToCreate
                ? await creation.Check(networkToCreate.Definition with { Name = command.Network })
                : expected.NotFound(command.Network);
        }

        if (command.Expected is { } expectedNetwork && expected.Compare(expectedNetwork, spec) is { } mismatch)
            return mismatch;
        var (id, _) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        return CheckAttached(id, spec.Name, addresses);
    }

    /// <summary>Checks that this host could attach a network with this definition.</summary>
    public async Task<Result<NetworkReply>> CheckDefinition(NetworkRequest definition) =>
        await CheckHost() is { } refused ? refused : await creation.Check(definition);

    private async Task<Refusal?> CheckHost() =>
        node.ReadModels.Fence
        ?? (
            await kernel.Probe() is { Ipvlan: false, Problems: [var problem, ..] }
                ? new(RefusalCodes.KernelLacks, problem)
                : null
        );

    private Result<NetworkReply> CheckAttached(NetworkId id, string name, ImmutableArray<Prefix> addresses)
    {
        var models = node.ReadModels;
        if (models.AttachFailures.Current.TryGetValue(id, out var reason))
            return reason;
        if (models.Kernel.Current.GetNetworkProblem(id) is { } problem)
            return Refuse(RefusalCodes.NetworkDegraded, problem.Text);
        if (!models.View.Current.Networks.TryGetValue(id, out var network))
            return Refuse(RefusalCodes.NotReady, $"this host is still attaching network {name}. Retry shortly.");

        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        ImmutableHashSet<Prefix> blocks = [.. entry?.Blocks.Keys ?? []];
        if (FreeAddresses.FindExhausted(addresses, network, blocks) is not { } exhausted)
            return new NetworkReply(id, name);
        var description = exhausted.IsDefault ? $"{exhausted.Family.Name()} address" : $"address in {exhausted}";
        return Refuse(
            RefusalCodes.AddressesExhausted,
            $"network {name} has no free {description} for this host. Remove unused endpoints, or add a subnet "
                + "with 'ipvlanctl network update --subnet-add'."
        );
    }

    private static Refused Refuse(string code, string text) => new(new Refusal(code, text));
}
