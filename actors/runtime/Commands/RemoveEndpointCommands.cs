using System.Runtime.CompilerServices;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Deletes an endpoint's link but keeps its addresses.</summary>
public sealed record LeaveEndpointCommand(string Endpoint) : AttachCommand<EndpointReply>(CommandQueue.Removals)
{
    protected override Result<string>? GetTargetNetwork(IClusterModels models) =>
        ResolveEndpointNetwork(Endpoint, models);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("endpoint", Endpoint));

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        Disconnection.Run(
            ReferenceResolver.ResolveEndpointToRemove(Endpoint, context.Models),
            endpoint => new Leave(endpoint.Network, endpoint.Endpoint),
            context
        );

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.LeaveEndpoint,
            request => new LeaveEndpointCommand(request.LeaveEndpoint.Endpoint),
            (reply, _, models) => ClientReplies.ToProto(reply, models)
        );
}

/// <summary>Removes an endpoint and releases its addresses.</summary>
public sealed record RemoveEndpointCommand(string Endpoint) : AttachCommand<EndpointReply>(CommandQueue.Removals)
{
    /// <summary>The network to search for the endpoint, or null for all networks.</summary>
    public string? Network { get; init; }

    protected override Result<string>? GetTargetNetwork(IClusterModels models) =>
        Network is null ? ResolveEndpointNetwork(Endpoint, models) : ResolveNetwork(Network, models);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("endpoint", Endpoint), ("network", Network));

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        Disconnection.Run(
            Network is { } network
                ? CniRequests.ResolveEndpoint(Endpoint, network, context.Models)
                : ReferenceResolver.ResolveEndpointToRemove(Endpoint, context.Models),
            endpoint => new Remove(endpoint.Network, endpoint.Endpoint),
            context
        );

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.RemoveEndpoint,
            request => new RemoveEndpointCommand(request.RemoveEndpoint.Endpoint),
            (reply, _, models) => ClientReplies.ToProto(reply, models)
        );
}

/// <summary>Disconnects a container, and either keeps or removes its endpoint and addresses.</summary>
file static class Disconnection
{
    private static readonly TimeSpan ReconcileTimeout = TimeSpan.FromSeconds(50);

    public static async Task<Result<EndpointReply>> Run(
        Result<EndpointState> found,
        Func<EndpointState, AuditedNetworkRequest<EndpointState>> createRequest,
        CommandContext context
    )
    {
        if (found is not ({ } endpoint, null))
            return found.Refused!;
        if (endpoint.Name == HostEndpoint.Name)
            return HostEndpointRefusal(endpoint, context.Models);
        var reply = await context.AskEndpoint(createRequest(endpoint));
        if (endpoint.Sandbox is { } sandbox && NeedsDefaultRoute(endpoint, sandbox, context.Models.View.Current))
        {
            var request = new Reconcile(WithSandboxes: true) { Only = sandbox };
            await context.Services.Reconciler.Ask<KernelReport>(request, ReconcileTimeout);
        }

        return reply;
    }

    /// <summary>
    /// Returns whether another endpoint must now provide the container's default route. The reconciler would otherwise
    /// take up to a minute to install it.
    /// </summary>
    private static bool NeedsDefaultRoute(EndpointState disconnected, Sandbox sandbox, HostView view) =>
        view.GetEndpointsIn(sandbox)
            .Any(e => disconnected.Spec.BringsDefault == true || !ContainerRoutes.GetInheritedRoutes(e, view).IsEmpty);

    /// <summary>
    /// Refuses to remove the host's own endpoint, which would be re-created immediately with another address.
    /// </summary>
    private static Refusal HostEndpointRefusal(EndpointState endpoint, INetworkModels models)
    {
        var network = StateItems.GetNetworkName(endpoint.Network, models);
        return new(
            RefusalCodes.RequestInvalid,
            $"endpoint {endpoint.Name} connects this host to network {network} (option host_access) and is removed "
                + $"automatically with the last local container. To disable it, run 'ipvlanctl network update -o "
                + $"host_access=false {network}'."
        );
    }
}
