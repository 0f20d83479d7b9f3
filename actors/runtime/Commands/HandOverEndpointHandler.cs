using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Serves container runtimes that create an endpoint and then move its link into the container themselves.
/// </summary>
internal sealed class HandOverEndpointHandler(
    NodeContext node,
    CommandBackend backend,
    PortAdmission ports,
    AddedAddresses added
)
{
    public async Task<Result<EndpointReply>> Handle(CreateEndpointCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        if (notFound is not null)
            return notFound;
        var (create, refusals) = EndpointRequestReader.Read(command, id);
        if (create is null)
            return new Refused(refusals);
        if (ports.CheckNetwork(create.Published, id) is { } refusal)
            return refusal;
        await added.SearchIfUnreserved(create);
        return await backend.AskEndpoint(create);
    }

    public async Task<Result<HandOverReply>> Handle(HandOverEndpointCommand command)
    {
        if (Find(command.Endpoint) is not { } endpoint)
            return NotFound(command.Endpoint);
        var sandbox = new Sandbox(command.Sandbox, 0, node.BootId);
        var result = await ports.Run(endpoint, sandbox, () =>
            backend.AskNetwork(new HandOver(endpoint.Network, endpoint.Endpoint, sandbox, command.PicksDefault))
        );
        if (result.Refused is { } refused)
            return refused;
        var handedOver = result.Value;
        return node.View.Current.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            ? new HandOverReply(
                handedOver,
                handedOver.Interface,
                command.PicksDefault
                    ? ContainerRoutes.ForRuntime(handedOver, spec)
                    : ContainerRoutes.ForEndpoint(handedOver, spec)
            )
            : NotFound(command.Endpoint);
    }

    public async Task<Result<EndpointReply>> Handle(NameEndpointCommand command)
    {
        if (EndpointNameRules.Check(command.Names).FirstOrDefault() is { } invalid)
            return invalid;
        return Find(command.Endpoint) is { } endpoint
            ? await backend.AskEndpoint(new SetNames(endpoint.Network, endpoint.Endpoint, command.Names))
            : NotFound(command.Endpoint);
    }

    public async Task<Result<EndpointReply>> Handle(RecordSlaacCommand command) =>
        Find(command.Endpoint) is { } endpoint
            ? await backend.AskEndpoint(
                new RecordSlaac(endpoint.Network, endpoint.Endpoint, command.Sandbox, command.Addresses)
            )
            : NotFound(command.Endpoint);

    public async Task<Result<EndpointReply>> Handle(ForgetEndpointCommand command) =>
        Find(command.Endpoint) is { } endpoint
            ? await backend.AskEndpoint(new Forget(endpoint.Network, endpoint.Endpoint))
            : NotFound(command.Endpoint);

    private EndpointState? Find(EndpointId id) => node.View.Current.Endpoints.GetValueOrDefault(id);

    private static Refused NotFound(EndpointId id) =>
        new(
            new Refusal(
                RefusalCodes.EndpointUnknown,
                $"endpoint {id.Short} not found on this host: it was removed, or never created."
            )
        );
}
