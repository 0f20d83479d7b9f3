using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Records that the local runtime knows the network as <paramref name="Key"/>. Idempotent.</summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
/// <param name="IsCreator">
/// Whether the runtime created the network, so that unbinding removes it from the cluster.
/// </param>
/// <param name="Requested">The runtime's own network configuration, which must not conflict with the network.</param>
public sealed record BindNetworkCommand(string Network, string Key, bool IsCreator, RuntimeNetwork Requested)
    : AdminCommand<NetworkReply>(CommandQueue.Networks)
{
    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network), ("runtime network ID", Key));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if ((notFound ?? BindRules.Check(id, Key, Requested, context.Models.View.Current)) is { } refusal)
            return refusal;
        if (await context.AskNetwork(new Bind(id, Key, IsCreator)) is { Refused: { } refused })
            return refused;

        // A runtime network that repeats the definition shares the network with its creator. Binding by name must also
        // work without the registry or network updates, so a refusal only leaves this user unrecorded.
        if (
            !IsCreator
            && !Requested.Options.IsEmpty
            && context.Models.Cluster.Current.Registry is not null
            && NeedsUser(id, context.Node)
        )
        {
            _ = await context.SharedNetworks.AddUser(id, NetworkUsers.ForDocker(Key));
        }

        return new NetworkReply(id, context.GetLocalName(id) ?? Network);
    }

    /// <summary>
    /// Returns whether another runtime could remove or adapt the network. Otherwise no user is recorded, because
    /// version 0.9 cannot read a journal that has a network update.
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
    /// registry does not respond, the network stays bound so that the runtime can retry.
    /// </summary>
    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        if (BindRules.Find(Key, context.Models.View.Current) is not { } id)
            return new NetworkReply(default, Key);
        var unbound = new NetworkReply(id, context.GetLocalName(id) ?? Key);
        foreach (var leftover in context.Models.View.Current.GetEndpoints(id).Where(e => e.IsOfRuntime).ToList())
            await context.AskNetwork(new Forget(id, leftover.Endpoint));

        var isCreator = context.Models.View.Current.Networks.GetValueOrDefault(id)?.Binding is { IsMaker: true };
        // A cluster refuses every update while a host lacks that capability, so a retry would not help.
        if (
            await context.SharedNetworks.Leave(id, NetworkUsers.ForDocker(Key), isCreator) is
            { Code: not RefusalCodes.ConfigurationInvalid } refusal
        )
        {
            return refusal;
        }

        if (BindRules.Find(Key, context.Models.View.Current) is not null)
            await context.AskNetwork(new Unbind(id));
        return unbound;
    }
}
