using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Binds a network to its counterpart in a local container runtime such as Docker.</summary>
internal sealed class BindNetworkHandler(NodeContext node, CommandBackend backend, RemoveNetworkHandler removal)
{
    public async Task<Result<NetworkReply>> Handle(BindNetworkCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if ((notFound ?? BindRules.Check(id, command.Key, command.Requested, node.View.Current)) is { } refusal)
            return refusal;
        return await backend.AskNetwork(new Bind(id, command.Key, command.IsCreator)) is { Refused: { } refused }
            ? refused
            : new NetworkReply(id, GetName(id) ?? command.Network);
    }

    /// <summary>
    /// Unbinds a network and, if the runtime created it and it is otherwise unused, removes it from the cluster. If the
    /// registry does not respond, the network stays bound so that the runtime can retry.
    /// </summary>
    public async Task<Result<NetworkReply>> Handle(UnbindNetworkCommand command)
    {
        if (BindRules.Find(command.Key, node.View.Current) is not { } id)
            return new NetworkReply(default, command.Key);
        var unbound = new NetworkReply(id, GetName(id) ?? command.Key);
        foreach (var leftover in node.View.Current.GetEndpoints(id).Where(e => e.IsOfRuntime).ToList())
            await backend.AskNetwork(new Forget(id, leftover.Endpoint));

        if (node.View.Current.Networks.GetValueOrDefault(id)?.Binding is { IsMaker: true })
        {
            if (await removal.Remove(id) is not { } refusal)
                return unbound;
            if (refusal.Code != RefusalCodes.NetworkInUse)
                return refusal;
        }

        await backend.AskNetwork(new Unbind(id));
        return unbound;
    }

    private string? GetName(NetworkId id) => node.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name;
}
