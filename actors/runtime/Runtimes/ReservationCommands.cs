using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Runtimes;

// Commands for container runtimes that request a subnet before creating a network, and an address before creating an
// endpoint.

/// <summary>Chooses a default subnet for a new network, without contacting the registry.</summary>
/// <param name="Avoid">Subnets returned earlier that are not in use yet.</param>
/// <param name="Size">The prefix length, or null for that of each pool.</param>
public sealed record ChooseSubnetCommand(IpFamily Family, ImmutableArray<Prefix> Avoid, int? Size = null)
    : AdminCommand<SubnetReply>(CommandQueue.Networks, IsMutating: false)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<SubnetReply>> Handle(CommandContext context)
    {
        var node = context.Node;
        var pools = Size is { } size ? node.Pools.WithSize(size) : node.Pools;
        if (!pools.All.Any(p => p.Base.Family == Family))
            return new Refusal(RefusalCodes.SubnetInvalid, node.Pools.FormatSizeError(Family, Size));

        // No network can be created in an outage, but one that the runtime has just removed can be used again.
        if (node.ReadModels.IsRegistryDown && FindReusable(context, pools) is { } reusable)
            return new SubnetReply(reusable);
        var networks = node
            .ReadModels.Catalogue.Current.Networks.Values.Select(n => n.Spec)
            .Concat(node.View.Current.Networks.Values.Select(n => n.Spec!));
        ImmutableArray<Prefix> taken =
        [
            .. networks.SelectMany(n => n.Subnets).Select(s => s.Prefix),
            .. context.GetLocalPrefixes(await context.Kernel.GetLinks()),
            .. Avoid,
        ];
        return pools.FindFirstFree(Family, taken) is { } subnet
            ? new SubnetReply(subnet)
            : new Refusal(RefusalCodes.PoolsExhausted, pools.FormatExhaustedError(Family));
    }

    private Prefix? FindReusable(CommandContext context, DefaultPools pools) =>
        context
            .Bindings.GetRemoved()
            .SelectMany(n => n.Spec!.GetSubnets(Family))
            .Select(s => s.Prefix)
            .Where(s => pools.Contains(s) && !Avoid.Contains(s))
            .Min(s => (Prefix?)s);
}

public sealed record SubnetReply(Prefix Subnet);

/// <summary>
/// Reserves an address until an endpoint is created with it. The reservation expires after a minute or when the node
/// restarts.
/// </summary>
/// <param name="RequestedAddress">The requested address, or null to select one.</param>
public sealed record ReserveAddressCommand(string Network, IpFamily Family, Ip? RequestedAddress)
    : AdminCommand<AddressReply>(CommandQueue.Endpoints)
{
    /// <inheritdoc cref="Domain.Ipam.AllocateAddresses.Identity"/>
    public string? Identity { get; init; }

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network), ("container name", Identity));

    public override async Task<Result<AddressReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is not null)
            return notFound;
        await context.AddedAddresses.Search(id);
        var reserved = await context.AskNetwork(new Reserve(id, Family, RequestedAddress) { Identity = Identity });
        return reserved.Map(address => new AddressReply(address));
    }
}

/// <summary>Releases an unused reservation. An address held by an endpoint is unaffected.</summary>
public sealed record ReleaseReservationCommand(string Network, Ip Address)
    : AdminCommand<AddressReply>(CommandQueue.Removals)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    /// <summary>Releases a reservation. Also succeeds if the network has been removed.</summary>
    public override async Task<Result<AddressReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is null)
            await context.AskNetwork(new FreeReservation(id, Address));
        return new AddressReply(new(Address, Address.BitWidth));
    }
}

/// <summary>An address with the prefix length of its subnet.</summary>
public sealed record AddressReply(InterfaceAddress Address);
