using System.Diagnostics;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Joins a container to a network: finds or creates the network, finds the container's network namespace, and has the
/// network create the endpoint, its addresses and its link.
/// </summary>
internal sealed class JoinEndpointHandler(
    NodeContext node,
    NetlinkWorkerPool kernel,
    CommandBackend backend,
    ExpectedNetworks expected,
    CniRequests cni,
    LinkDetails details,
    PortAdmission ports
)
{
    /// <summary>
    /// Connects each container (keyed by namespace inode) to one network at a time, because the routes for its second
    /// network depend on those of its first.
    /// </summary>
    private readonly KeyedLock<ulong> _joins = new();

    private readonly AddedAddresses _added = new(node, kernel);

    public Task<Result<EndpointReply>> Handle(JoinEndpointCommand command, ActivityContext trace) =>
        Handle(command, EndpointId.From(Guid.NewGuid()), trace);

    /// <param name="id">The ID for a new endpoint. An existing endpoint with the same name keeps its ID.</param>
    public async Task<Result<EndpointReply>> Handle(JoinEndpointCommand command, EndpointId id, ActivityContext trace)
    {
        ImmutableArray<Prefix> linkPrefixes = [];
        if (CniDefinition.IsDescribedBy(command.Expected))
        {
            var translated = await cni.Translate(command);
            if (translated.Refused is { } unsuitable)
                return unsuitable;
            (command, linkPrefixes) = translated.Value;
        }

        if (
            command.Expected is { } expectedNetwork
            && await expected.Ensure(command.Network, expectedNetwork) is { } refused
        )
        {
            return refused;
        }
        var (network, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if (notFound is not null)
            return notFound;
        var (join, refusals) = EndpointRequestReader.Read(command, network, id);
        if (join is null)
            return new Refused(refusals);
        if (BandwidthReader.Check(join.Spec.Bandwidth, node.ReadModels.GetSpec(network)) is { } unsupported)
            return unsupported;
        if (ports.CheckNetwork(join.Spec.Published, network) is { } unpublishable)
            return unpublishable;
        var (sandbox, refusal) = await SandboxLookup.Find(command.Netns, kernel);
        if (sandbox is null)
            return refusal!;

        join = join with { Sandbox = sandbox, LinkPrefixes = linkPrefixes, Trace = trace };
        var result = await ports.Run(join, () =>
            _joins.Run(sandbox.Inode, () =>
                _added.Join(join, backend.AskEndpoint, () => IdempotencyKey.Of(id.Value).NewId())
            )
        );
        return result.Refused is null ? await details.AddTo(result.Value) : result;
    }
}
