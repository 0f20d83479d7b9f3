using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Disconnects a container, and either keeps or removes its endpoint and addresses.</summary>
internal sealed class RemoveEndpointHandler(NodeContext node, IActorRef reconciler, CommandBackend backend)
{
    private static readonly TimeSpan ReconcileTimeout = TimeSpan.FromSeconds(50);

    public async Task<object> Handle(LeaveEndpointCommand command)
    {
        var (endpoint, unknown) = References.Endpoint(command.Endpoint, node.ReadModels);
        return endpoint is null
            ? new Refused(unknown!)
            : await Disconnect(endpoint, new Leave(endpoint.Network, endpoint.Endpoint));
    }

    public async Task<object> Handle(RemoveEndpointCommand command)
    {
        var (endpoint, unknown) = command.Network is { } network
            ? References.Endpoint(command.Endpoint, network, node.ReadModels)
            : References.Endpoint(command.Endpoint, node.ReadModels);
        return endpoint is null
            ? new Refused(unknown!)
            : await Disconnect(endpoint, new Remove(endpoint.Network, endpoint.Endpoint));
    }

    private async Task<object> Disconnect(EndpointState endpoint, AskedOfNetwork request)
    {
        if (endpoint.Name == HostEndpoint.Name)
            return new Refused(IsOfHost(endpoint));
        var answer = await backend.AskNetworks(request);
        if (endpoint.Sandbox is { } sandbox && NeedsDefaultRoute(endpoint, sandbox))
            await reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: true), ReconcileTimeout);
        return answer;
    }

    /// <summary>
    /// Returns whether another endpoint must now provide the container's default route. The reconciler would otherwise
    /// take up to a minute to install it.
    /// </summary>
    private bool NeedsDefaultRoute(EndpointState left, Sandbox sandbox)
    {
        var view = node.View.Current;
        return view.EndpointsIn(sandbox)
            .Any(e => left.BringsDefault == true || !ContainerRoutes.Inherited(e, view).IsEmpty);
    }

    /// <summary>
    /// Refuses to remove the host's own endpoint, which would be re-created immediately with another address.
    /// </summary>
    private Refusal IsOfHost(EndpointState endpoint)
    {
        var network = Showing.NetworkName(endpoint.Network, node.ReadModels);
        return new(
            RefusalCodes.RequestInvalid,
            $"endpoint {endpoint.Name} connects this host to network {network} (option host_access) and is removed "
                + $"automatically with the last local container. To disable it, run 'ipvlanctl network rm {network}' "
                + "and re-create the network without host_access."
        );
    }
}
