using System.Runtime.CompilerServices;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Removes a network unless it has endpoints on any host.</summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
public sealed record RemoveNetworkCommand(string Network) : ClientCommand<NetworkReply>(CommandQueue.Removals)
{
    protected override Result<string>? GetTargetNetwork(IClusterModels models) => ResolveNetwork(Network, models);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetworkToRemove(Network, context.Models);
        if (notFound is not null)
            return notFound;
        var name = context.GetLocalName(id) ?? Network;
        return await Remove(id, context) is { } refusal ? refusal : new NetworkReply(id, name);
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.RemoveNetwork,
            request => new RemoveNetworkCommand(request.RemoveNetwork.Network),
            ClientReplies.ToProto
        );

    /// <summary>Removes the network and detaches it from this host. Returns the refusal, or null on success.</summary>
    /// <param name="expectedRevision">The revision that the network must have, or null for any.</param>
    internal static async Task<Refusal?> Remove(
        NetworkId network,
        CommandContext context,
        long? expectedRevision = null
    )
    {
        var request = new RemoveNetworkRequest(context.Now(), network) { ExpectedRevision = expectedRevision };
        var refusal = (await context.AskRegistry(request)).Refusal;
        if (refusal is null)
            await context.Detach(network);
        return refusal;
    }
}
