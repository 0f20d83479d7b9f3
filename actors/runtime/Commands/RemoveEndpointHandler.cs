using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Disconnects a container, and either keeps or removes its endpoint and addresses.</summary>
internal sealed class RemoveEndpointHandler(NodeContext node, IActorRef reconciler, CommandBackend backend)
{
    private static readonly TimeSpan ReconcileTimeout = TimeSpan.FromSeconds(50);

    public async Task<Result<EndpointReply>> Handle(LeaveEndpointCommand command)
    {
        var (endpoint, notFound) = ReferenceResolver.ResolveEndpointToRemove(command.Endpoint, node.ReadModels);
        return endpoint is null
            ? notFound!
            : await Disconnect(endpoint, new Leave(endpoint.Network, endpoint.Endpoint));
    }

    public async Task<Result<EndpointReply>> Handle(RemoveEndpointCommand command)
    {
        var (endpoint, notFound) = command.Network is { } network
            ? CniEndpointResolver.Resolve(command.Endpoint, network, node.ReadModels)
            : ReferenceResolver.ResolveEndpointToRemove(command.Endpoint, node.ReadModels);
        return endpoint is null
            ? notFound!
            : await Disconnect(endpoint, new Remove(endpoint.Network, endpoint.Endpoint));
    }

    private async Task<Result<EndpointReply>> Disconnect(
        EndpointState endpoint,
        AuditedNetworkRequest<EndpointState> request
    )
    {
        if (endpoint.Name == HostEndpoint.Name)
            return HostEndpointRefusal(endpoint);
        var reply = await backend.AskEndpoint(request);
        if (endpoint.Sandbox is { } sandbox && NeedsDefaultRoute(endpoint, sandbox))
            await reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: true), ReconcileTimeout);
        return reply;
    }

    /// <summary>
    /// Returns whether another endpoint must now provide the container's default route. The reconciler would otherwise
    /// take up to a minute to install it.
    /// </summary>
    private bool NeedsDefaultRoute(EndpointState disconnected, Sandbox sandbox)
    {
        var view = node.View.Current;
        return view.GetEndpointsIn(sandbox)
            .Any(e => disconnected.Spec.BringsDefault == true || !ContainerRoutes.GetInheritedRoutes(e, view).IsEmpty);
    }

    /// <summary>
    /// Refuses to remove the host's own endpoint, which would be re-created immediately with another address.
    /// </summary>
    private Refusal HostEndpointRefusal(EndpointState endpoint)
    {
        var network = StateItems.GetNetworkName(endpoint.Network, node.ReadModels);
        return new(
            RefusalCodes.RequestInvalid,
            $"endpoint {endpoint.Name} connects this host to network {network} (option host_access) and is removed "
                + $"automatically with the last local container. To disable it, run 'ipvlanctl network update -o "
                + $"host_access=false {network}'."
        );
    }
}
