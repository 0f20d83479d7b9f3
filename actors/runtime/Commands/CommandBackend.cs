using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime.Clustering;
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
    public Task<object> AskNetworks(AuditedNetworkRequest message) =>
        AskNetworks((object)(message with { Caller = Principal.Current.Name }));

    /// <summary>Sends a request to one or all local networks.</summary>
    /// <returns>The reply for the client, which may be <see cref="Refused"/>, or <see cref="Done"/>.</returns>
    public async Task<object> AskNetworks(object message) =>
        await networks.Ask<object>(message, Timeout) switch
        {
            EndpointState endpoint => new EndpointReply(endpoint),
            InterfaceAddress address => new AddressReply(address),
            Refusal refusal => new Refused(WithHostNames(refusal)),
            Done done => done,
            var other => throw new InvalidOperationException($"unexpected reply {other.GetType().Name}"),
        };

    public async Task<(T? Answer, Refusal? Refusal)> AskRegistry<T>(IRegistryRequest request)
        where T : class, IClusterMessage =>
        await registry.Ask<IClusterMessage>(request, Timeout) switch
        {
            T reply => (reply, null),
            RegistryRefused refused => (null, WithHostNames(refused.Reason)),
            var other => throw new InvalidOperationException($"unexpected reply {other.GetType().Name}"),
        };

    /// <summary>Attaches the network to this host. Returns the refusal, or null on success.</summary>
    public async Task<Refusal?> Attach(NetworkGranted network) =>
        (await networks.Ask<AttachResult>(network, Timeout)).Refusal;

    public Task Detach(NetworkId network) => networks.Ask<DetachResult>(new Detach(network), Timeout);

    private Refusal WithHostNames(Refusal refusal)
    {
        var text = refusal.Text;
        foreach (var (host, known) in node.ReadModels.Catalogue.Current.Hosts)
            text = text.Replace(host.ToString(), known.Name, StringComparison.Ordinal);
        return refusal with { Text = text };
    }
}
