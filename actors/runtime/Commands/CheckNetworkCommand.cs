namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Checks that a container could connect to the network now. The network must be healthy on this host and have free
/// addresses. A missing network passes if it could be created.
/// </summary>
public sealed record CheckNetworkCommand(string Network, ExpectedNetwork? Expected)
    : ClientCommand<NetworkReply>(CommandQueue.Endpoints, IsMutating: false)
{
    /// <summary>
    /// The addresses to check, as in <see cref="JoinEndpointCommand.Addresses"/>, or empty for one per family.
    /// </summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>Whether a container runtime is checking, so that the host prepares its first addresses.</summary>
    public bool ExpectsContainers { get; init; }

    /// <summary>Returns null, because a check changes no network.</summary>
    protected override Result<string>? GetTargetNetwork(IClusterModels models) => null;

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network))
        ?? InputLimits.CheckAddresses(Addresses)
        ?? Expected?.CheckLimits();

    public override Task<Result<NetworkReply>> Handle(CommandContext context) => context.Cni.Check(this);

    /// <summary>Checks the network with this exact name.</summary>
    internal async Task<Result<NetworkReply>> Check(CommandContext context)
    {
        var (addresses, refusals) = EndpointRequestReader.ReadAddresses(Addresses);
        if (!refusals.IsEmpty)
            return new Refused(refusals);
        var options = context.ExpectedNetworks.Find(Network)?.Options ?? Expected?.Definition.Options;
        if (await CheckHost(options, context) is { } unfit)
            return unfit;

        if (context.ExpectedNetworks.Find(Network) is not { } spec)
        {
            return Expected is { CreateIfMissing: true } networkToCreate
                ? await context.NetworkCreation.Check(networkToCreate.Definition with { Name = Network })
                : context.ExpectedNetworks.NotFound(Network);
        }

        if (Expected is { } expectedNetwork && context.ExpectedNetworks.Compare(expectedNetwork, spec) is { } mismatch)
            return mismatch;
        var (id, _) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        var result = CheckAttached(id, spec.Name, addresses, context.Models);
        if (ExpectsContainers && result.Refused is null)
            context.ExpectContainers(id);
        return result;
    }

    /// <summary>Checks that this host could attach a network with this definition.</summary>
    internal static async Task<Result<NetworkReply>> CheckDefinition(
        NetworkRequest definition,
        CommandContext context
    ) =>
        await CheckHost(definition.Options, context) is { } refused
            ? refused
            : await context.NetworkCreation.Check(definition);

    /// <param name="options">The network's options, or null if it is unknown.</param>
    private static async Task<Refusal?> CheckHost(
        ImmutableSortedDictionary<string, string>? options,
        CommandContext context
    ) =>
        context.Models.AllocationRefusal
        ?? (
            options is not null && await context.Kernel.FindLinkProblem(options) is { } problem
                ? new(RefusalCodes.KernelLacks, problem)
                : null
        );

    private static Result<NetworkReply> CheckAttached(
        NetworkId id,
        string name,
        ImmutableArray<Prefix> addresses,
        ReadModels models
    )
    {
        if (models.AttachFailures.Current.TryGetValue(id, out var reason))
            return reason;
        if (models.Kernel.Current.GetNetworkProblem(id) is { } problem)
            return new Refusal(RefusalCodes.NetworkDegraded, problem.Text);
        if (!models.View.Current.Networks.TryGetValue(id, out var network))
            return new Refusal(RefusalCodes.NotReady, $"this host is still attaching network {name}. Retry shortly.");

        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        ImmutableHashSet<Prefix> blocks = [.. entry?.Blocks.Keys ?? []];
        if (FreeAddresses.FindExhausted(addresses, network, blocks) is not { } exhausted)
            return new NetworkReply(id, name);
        var description = exhausted.IsDefault ? $"{exhausted.Family.Name()} address" : $"address in {exhausted}";
        return new Refusal(
            RefusalCodes.AddressesExhausted,
            $"network {name} has no free {description} for this host. Remove unused endpoints, or add a subnet "
                + "with 'ipvlanctl network update --subnet-add'."
        );
    }
}
