using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>Records that the local runtime knows the network as <paramref name="Key"/>. Idempotent.</summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
/// <param name="IsCreator">
/// Whether the runtime created the network, so that unbinding removes it from the cluster.
/// </param>
/// <param name="Requested">The runtime's own network configuration, which must not conflict with the network.</param>
public sealed record BindNetworkCommand(string Network, string Key, bool IsCreator, RuntimeNetwork Requested)
    : AdminCommand<NetworkReply>(CommandQueue.Networks)
{
    /// <summary>Whether containers are likely to follow, so that the host prepares its first addresses.</summary>
    public bool ExpectsContainers { get; init; }

    /// <summary>Stays the same if the options of <see cref="Requested"/> are cleared later.</summary>
    private ValueList<string> Protection { get; } = ProtectionGap.Record(Requested.Options);

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network), ("runtime network ID", Key));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if ((notFound ?? BindRules.Check(id, Key, Requested, context.Models.View.Current)) is { } refusal)
            return refusal;
        var pools = Requested.UsesClusterIpam ? Requested.Pools : [];
        var bind = new Bind(id, Key, IsCreator)
        {
            Pools = pools,
            Protection = Protection,
            ExpectsContainers = ExpectsContainers && Requested.UsesClusterIpam,
        };
        if (await context.Bindings.Bind(bind) is { } refused)
            return refused;

        // A runtime network that repeats the definition shares the network with its creator. Binding by name must also
        // work without the registry or network updates, so a refusal only leaves this user unrecorded.
        if (
            !IsCreator
            && !Requested.Options.IsEmpty
            && context.Models.Cluster.Current.Registry is not null
            && !context.Models.IsRegistryDown
            && NeedsUser(id, context.Node)
        )
        {
            _ = await context.SharedNetworks.AddUser(id, NetworkUsers.ForDocker(Key));
        }

        return new NetworkReply(id, context.GetLocalName(id) ?? Network);
    }

    /// <summary>
    /// Returns whether another runtime could remove or adapt the network. Otherwise no user is recorded, which
    /// saves a network update.
    /// </summary>
    private static bool NeedsUser(NetworkId id, NodeContext node) =>
        node.ReadModels.Catalogue.Current.Hosts.Any(h => h.Key != node.Host)
        || (
            node.ReadModels.GetSpec(id) is { } spec
            && (CniPlanner.IsAdaptable(spec) || spec.Labels.Keys.Any(NetworkUsers.IsUsageLabel))
        );
}

/// <summary>
/// Reports that the runtime removed its network. A network that a runtime created is removed from the cluster unless
/// it is used elsewhere. The reply is <see cref="NetworkReply"/>, even for an unknown key.
/// </summary>
public sealed record UnbindNetworkCommand(string Key) : AdminCommand<NetworkReply>(CommandQueue.Removals)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("runtime network ID", Key));

    /// <summary>
    /// Unbinds a network and, if a runtime created it and it is otherwise unused, removes it from the cluster. If the
    /// registry does not respond, that happens once it is back.
    /// </summary>
    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        if (BindRules.Find(Key, context.Models.View.Current) is not { } id)
            return new NetworkReply(default, Key);
        var unbound = new NetworkReply(id, context.GetLocalName(id) ?? Key);
        foreach (var leftover in context.Models.View.Current.GetEndpoints(id).Where(e => e.IsOfRuntime).ToList())
            await context.AskNetwork(new Forget(id, leftover.Endpoint));
        return await context.Bindings.Unbind(id, Key) is { } refusal ? refusal : unbound;
    }
}

/// <summary>
/// Binds a new runtime network in place of an equivalent one whose removal is deferred. It needs no registry. The
/// refusal is <see cref="RefusalCodes.NetworkUnknown"/> if there is no such network.
/// </summary>
public sealed record RebindNetworkCommand(NetworkRequest Request, string Key)
    : AdminCommand<NetworkReply>(CommandQueue.Networks)
{
    /// <inheritdoc cref="NetworkBound.Pools"/>
    public ImmutableArray<Prefix> Pools { get; init; } = [];

    public override Refusal? CheckLimits() =>
        NetworkSpecReader.CheckLimits(Request) ?? InputLimits.CheckLength(("runtime network ID", Key));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var (spec, refusals) = NetworkSpecReader.Read(Request);
        if (spec is null)
            return new Refused(refusals);
        var kernel = await context.Kernel.GetLinks();
        var match = context.Bindings.GetRemoved().FirstOrDefault(IsEquivalent);
        if (match is null)
            return new Refusal(RefusalCodes.NetworkUnknown, "no equivalent network is waiting for its removal.");
        return
            await context.Bindings.Bind(
                new(match.Network, Key, IsCreator: false)
                {
                    Pools = Pools,
                    Protection = ProtectionGap.Record(spec.Options),
                }
            )
                is { } refusal
            ? refusal
            : new NetworkReply(match.Network, match.Spec!.Name);

        bool IsEquivalent(HostNetworkState network)
        {
            var parents = (
                context.NetworkCreation.ResolveParent(network.Network, spec, kernel),
                network.Parent!.Name.Value
            );
            return NetworkEquivalence.HasSameSubnets(spec, network.Spec!)
                && !NetworkEquivalence.FindDifferences(Request, spec, network.Spec!, parents).Any();
        }
    }
}

/// <summary>
/// Has the registry record a removal or replacement of a runtime network that happened in an outage, or the use of a
/// network that a merge has unified.
/// </summary>
public sealed record SynchronizeBindingCommand(NetworkId Network) : AdminCommand<Done>(CommandQueue.Removals)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<Done>> Handle(CommandContext context) =>
        await context.Bindings.Synchronize(Network) is { } refusal ? refusal : Done.Instance;
}
