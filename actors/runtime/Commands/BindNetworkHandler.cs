using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Binds a network to its counterpart in a local container runtime such as Docker.</summary>
internal sealed class BindNetworkHandler(NodeContext node, CommandBackend backend, SharedNetworks shared)
{
    public async Task<Result<NetworkReply>> Handle(BindNetworkCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if ((notFound ?? BindRules.Check(id, command.Key, command.Requested, node.View.Current)) is { } refusal)
            return refusal;
        if (await backend.AskNetwork(new Bind(id, command.Key, command.IsCreator)) is { Refused: { } refused })
            return refused;

        // A runtime network that repeats the definition shares the network with its creator. Binding by name must also
        // work without the registry and with 0.9 hosts, so a refusal only leaves this user unrecorded.
        if (
            !command.IsCreator
            && !command.Requested.Options.IsEmpty
            && node.ReadModels.Cluster.Current.Registry is not null
            && NeedsUser(id)
        )
        {
            _ = await shared.AddUser(id, NetworkUsers.ForDocker(command.Key));
        }

        return new NetworkReply(id, GetName(id) ?? command.Network);
    }

    /// <summary>
    /// Unbinds a network and, if a runtime created it and it is otherwise unused, removes it from the cluster. If the
    /// registry does not respond, the network stays bound so that the runtime can retry.
    /// </summary>
    public async Task<Result<NetworkReply>> Handle(UnbindNetworkCommand command)
    {
        if (BindRules.Find(command.Key, node.View.Current) is not { } id)
            return new NetworkReply(default, command.Key);
        var unbound = new NetworkReply(id, GetName(id) ?? command.Key);
        foreach (var leftover in node.View.Current.GetEndpoints(id).Where(e => e.IsOfRuntime).ToList())
            await backend.AskNetwork(new Forget(id, leftover.Endpoint));

        var isCreator = node.View.Current.Networks.GetValueOrDefault(id)?.Binding is { IsMaker: true };
        // A cluster with a 0.9 host refuses every update, so a retry would not help.
        if (
            await shared.Leave(id, NetworkUsers.ForDocker(command.Key), isCreator) is
            { Code: not RefusalCodes.ConfigurationInvalid } refusal
        )
        {
            return refusal;
        }

        if (BindRules.Find(command.Key, node.View.Current) is not null)
            await backend.AskNetwork(new Unbind(id));
        return unbound;
    }

    /// <summary>
    /// Returns whether another runtime could remove or adapt the network. Otherwise no user is recorded, because
    /// version 0.9 cannot read a journal that has a network update.
    /// </summary>
    private bool NeedsUser(NetworkId id) =>
        node.ReadModels.Catalogue.Current.Hosts.Any(h => h.Key != node.Host)
        || (
            node.ReadModels.GetSpec(id) is { } spec
            && (CniPlanner.IsAdaptable(spec) || spec.Labels.Keys.Any(NetworkUsers.IsUsageLabel))
        );

    private string? GetName(NetworkId id) => node.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name;
}
