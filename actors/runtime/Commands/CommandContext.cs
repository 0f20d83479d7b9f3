using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Gives a handler access to the node and to the state that concurrent commands share. Each command receives a copy
/// with its own <see cref="Trace"/> and <see cref="Cancellation"/>.
/// </summary>
public sealed record CommandContext
{
    /// <summary>Shorter than the client timeouts, so that clients always receive a response.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(50);

    /// <summary>How long a request is held. It leaves time to claim a block before the client's timeout.</summary>
    private static readonly TimeSpan HoldTimeout = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan HoldInterval = TimeSpan.FromMilliseconds(250);

    private readonly IActorRef _networks;
    private readonly Func<ImmutableArray<Prefix>> _getHostPrefixes;

    /// <param name="getHostPrefixes">Routes and name servers that a default subnet must not overlap.</param>
    /// <param name="stopped">Completes when the node has stopped.</param>
    internal CommandContext(
        NodeContext node,
        NetworkServices services,
        IActorRef networks,
        Func<ImmutableArray<Prefix>> getHostPrefixes,
        ILoggingAdapter log,
        Task stopped
    )
    {
        (Node, Services, _networks, _getHostPrefixes, Log) = (node, services, networks, getHostPrefixes, log);
        AddedAddresses = new(node, Kernel);
        NetworkCreation = new(this);
        NetworkUpdates = new(this);
        SharedNetworks = new(this);
        Bindings = new(this);
        ExpectedNetworks = new(node, NetworkCreation);
        Cni = new(this, new CniNetworks(this));
        Joins = new(this);
        Admission = new(this, stopped);
    }

    /// <summary>The parent of the spans that the command starts.</summary>
    public ActivityContext Trace { get; init; }

    /// <inheritdoc cref="CommandEnvelope.Cancellation"/>
    public CancellationToken Cancellation { get; init; }

    /// <summary>When the command arrived, as a timestamp of the node's clock.</summary>
    internal long Started { get; init; }

    internal NodeContext Node { get; }
    internal NetworkServices Services { get; }
    internal ILoggingAdapter Log { get; }
    internal ReadModels Models => Node.ReadModels;
    internal NetlinkWorkerPool Kernel => Services.Netlink;

    internal ActiveIdempotencyKeys Keys { get; } = new();

    /// <summary>The last replay, from which a client's further pages are taken until it is collected.</summary>
    internal WeakReference<Domain.Listings.PastListing> LastReplay { get; } = new(null!);
    internal JoinAdmission Admission { get; }
    internal AddedAddresses AddedAddresses { get; }
    internal CreateNetworkHandler NetworkCreation { get; }
    internal UpdateNetworkHandler NetworkUpdates { get; }
    internal SharedNetworks SharedNetworks { get; }
    internal RuntimeBindings Bindings { get; }
    internal ExpectedNetworks ExpectedNetworks { get; }
    internal CniRequests Cni { get; }
    internal JoinEndpointHandler Joins { get; }

    /// <summary>Returns the stamp for a change by the current caller.</summary>
    internal Stamp Now() => Node.Now(Principal.Current.Name);

    /// <summary>Returns the name of a network, or null if it is not attached to this host.</summary>
    internal string? GetLocalName(NetworkId id) => Node.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name;

    internal EndpointState? FindEndpoint(EndpointId id) => Node.View.Current.Endpoints.GetValueOrDefault(id);

    internal static Refusal EndpointNotFound(EndpointId id) =>
        new(
            RefusalCodes.EndpointUnknown,
            $"endpoint {id.Short} not found on this host: it was removed, or never created."
        );

    /// <summary>Returns the prefixes that a default subnet must not overlap on this host.</summary>
    internal ImmutableArray<Prefix> GetLocalPrefixes(ObservedKernel observed) =>
        [.. observed.Addresses.Select(a => a.Address.Prefix), .. _getHostPrefixes()];

    /// <summary>
    /// Adds the parent link's MAC address and MTU to the reply. The endpoint's own values take precedence. Queries the
    /// kernel if the parent is too new to be cached.
    /// </summary>
    internal async Task<EndpointReply> AddLinkDetails(EndpointReply reply)
    {
        var network = Models.View.Current.Networks.GetValueOrDefault(reply.Endpoint.Network);
        if (network is not { Spec: { } spec, Parent: { } chosen })
            return reply;
        var parent = DesiredKernel.GetLowerLink(network.Network, spec, chosen);
        var link = reply.Endpoint is { Parent: { } sandboxParent, Sandbox: { } sandbox }
            ? (await Kernel.ReadSandbox(sandbox)).Link(sandboxParent)
            : Models.Kernel.Current.Observed.Link(parent) ?? await Kernel.Find(parent);
        return link is null
            ? reply
            : reply with
            {
                Mac = reply.Endpoint.GetMac(spec) ?? link.Mac,
                Mtu = reply.Endpoint.GetMtu(spec) ?? link.Mtu,
            };
    }

    /// <summary>
    /// Sends a request to one local network on behalf of the current caller. Repeats it after a
    /// <see cref="TemporaryRefusal"/>, until <see cref="HoldTimeout"/> has passed or the caller has disconnected.
    /// </summary>
    internal async Task<Result<T>> AskNetwork<T>(AuditedNetworkRequest<T> request)
        where T : notnull
    {
        var started = Node.Clock.GetTimestamp();
        while (true)
        {
            var result = await Ask(_networks, request with { Caller = Principal.Current.Name });
            if (result.Refusal is not TemporaryRefusal || Node.Clock.GetElapsedTime(started) >= HoldTimeout)
                return result;
            await Task.Delay(HoldInterval, CancellationToken.None);
            if (Cancellation.IsCancellationRequested)
                return result;
        }
    }

    internal async Task<Result<EndpointReply>> AskEndpoint(AuditedNetworkRequest<EndpointState> request) =>
        (await AskNetwork(request)).Map(endpoint => new EndpointReply(endpoint));

    /// <summary>Sends a request to the network of a local endpoint.</summary>
    internal async Task<Result<EndpointReply>> AskEndpoint(
        EndpointId id,
        Func<NetworkId, AuditedNetworkRequest<EndpointState>> createRequest
    ) => FindEndpoint(id) is { } endpoint ? await AskEndpoint(createRequest(endpoint.Network)) : EndpointNotFound(id);

    internal Task<Result<T>> AskRegistry<T>(IRegistryRequest<T> request)
        where T : IClusterMessage => Ask(Services.Registry, request, request.Timeout);

    internal Task<Result<Done>> DetachAll() => Ask(_networks, new LeaveAll());

    /// <summary>Sets up a cluster network on this host. Returns the error, or null on success.</summary>
    internal async Task<Refusal?> Attach(NetworkGranted network) =>
        (await _networks.Ask<AttachResult>(network, Timeout)).Refusal;

    internal void ExpectContainers(NetworkId network) =>
        _networks.Tell(new ExpectContainers(network), ActorRefs.Nobody);

    internal Task Detach(NetworkId network) => _networks.Ask<DetachResult>(new Detach(network), Timeout);

    /// <summary>Sends a request, and replaces the host IDs in its refusal with host names.</summary>
    private async Task<Result<T>> Ask<T>(IActorRef actor, IRequest<T> request, TimeSpan? timeout = null)
        where T : notnull
    {
        var result = await actor.Request(request, timeout ?? Timeout);
        return result.Refusal is { } refusal ? WithHostNames(refusal) : result;
    }

    private Refusal WithHostNames(Refusal refusal)
    {
        var text = refusal.Text;
        foreach (var (host, known) in Models.Catalogue.Current.Hosts)
            text = text.Replace(host.ToString(), known.Name, StringComparison.Ordinal);
        return refusal with { Text = text };
    }
}
