using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Sends requests to this host's network actors and to the registry, and replaces host IDs in their refusals with host
/// names.
/// </summary>
internal sealed class CommandBackend(NodeContext node, IActorRef networks, IActorRef registry)
{
    /// <summary>Shorter than the client timeouts, so that clients always receive a response.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(50);

    /// <summary>Sends a request to one local network on behalf of the current caller.</summary>
    public Task<Result<T>> AskNetwork<T>(AuditedNetworkRequest<T> request)
        where T : notnull => Ask(networks, request with { Caller = Principal.Current.Name });

    public async Task<Result<EndpointReply>> AskEndpoint(AuditedNetworkRequest<EndpointState> request) =>
        (await AskNetwork(request)).Map(endpoint => new EndpointReply(endpoint));

    public Task<Result<T>> AskRegistry<T>(IRegistryRequest<T> request)
        where T : IClusterMessage => Ask(registry, request);

    public Task<Result<Done>> DetachAll() => Ask(networks, new LeaveAll());

    /// <summary>Sets up a cluster network on this host. Returns the error, or null on success.</summary>
    public async Task<Refusal?> Attach(NetworkGranted network) =>
        (await networks.Ask<AttachResult>(network, Timeout)).Refusal;

    public Task Detach(NetworkId network) => networks.Ask<DetachResult>(new Detach(network), Timeout);

    private async Task<Result<T>> Ask<T>(IActorRef actor, IRequest<T> request)
        where T : notnull
    {
        var result = await actor.Request(request, Timeout);
        return result.Refusal is { } refusal ? WithHostNames(refusal) : result;
    }

    private Refusal WithHostNames(Refusal refusal)
    {
        var text = refusal.Text;
        foreach (var (host, known) in node.ReadModels.Catalogue.Current.Hosts)
            text = text.Replace(host.ToString(), known.Name, StringComparison.Ordinal);
        return refusal with { Text = text };
    }
}
