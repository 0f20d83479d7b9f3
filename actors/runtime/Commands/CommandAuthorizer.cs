using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Authorizes the commands of every API by the caller's role and network patterns.</summary>
internal sealed class CommandAuthorizer(ReadModels models)
{
    /// <summary>Returns why the caller may not run the command, or null if the command is allowed.</summary>
    public Refusal? Check(INodeCommand command, Principal principal)
    {
        var required = RequiredRole(command);
        return principal.Require(required) ?? (required == CallerRole.Client ? CheckNetwork(command, principal) : null);
    }

    /// <summary>Returns the lowest role that may run a command. Unlisted commands require the admin role.</summary>
    private static CallerRole RequiredRole(INodeCommand command) =>
        command switch
        {
            CheckEndpointCommand or CheckNetworkCommand or WatchCommand => CallerRole.Reader,
            ListNetworkHostsCommand => CallerRole.Reader,
            CreateNetworkCommand or UpdateNetworkCommand or RemoveNetworkCommand => CallerRole.Client,
            ApplyNetworksCommand => CallerRole.Client,
            JoinEndpointCommand or LeaveEndpointCommand or RemoveEndpointCommand => CallerRole.Client,
            RepairEndpointCommand or TraceCommand => CallerRole.Client,
            _ => CallerRole.Admin,
        };

    private Refusal? CheckNetwork(INodeCommand command, Principal principal)
    {
        // ApplyNetworksHandler authorizes the command of each step.
        if (principal.Networks.IsEmpty || command is ApplyNetworksCommand)
            return null;
        var (network, notFound) = GetTargetNetwork(command);
        return notFound is not null || (network is not null && principal.MayChangeNetwork(network))
            ? notFound
            : new(
                RefusalCodes.Forbidden,
                $"{principal.Name} may only change networks named {string.Join(" or ", principal.Networks)}. Use a "
                    + "token or certificate with access to this network."
            );
    }

    /// <summary>
    /// Returns the name of the network that the command changes, or null if it changes several networks or its endpoint
    /// is unknown.
    /// </summary>
    private (string? Network, Refusal? Unknown) GetTargetNetwork(INodeCommand command) =>
        command switch
        {
            CreateNetworkCommand c => (c.Request.Name, null),
            UpdateNetworkCommand c => (ResolveNetworkName(c.Network), null),
            RemoveNetworkCommand c => (ResolveNetworkName(c.Network), null),
            // A missing network is created under the literal name, even if that is also a reference to another one.
            JoinEndpointCommand { Expected.CreateIfMissing: true } c => (c.Network, null),
            JoinEndpointCommand c => (ResolveNetworkName(c.Network), null),
            LeaveEndpointCommand c => GetEndpointNetwork(c.Endpoint),
            RemoveEndpointCommand { Network: { } network } => (ResolveNetworkName(network), null),
            RemoveEndpointCommand c => GetEndpointNetwork(c.Endpoint),
            RepairEndpointCommand c => GetEndpointNetwork(c.Endpoint),
            TraceCommand c => TraceHandler.GetSourceNetwork(c, models),
            _ => default,
        };

    /// <summary>Resolves a network reference to its name. An unknown reference is returned unchanged.</summary>
    private string ResolveNetworkName(string network) =>
        ReferenceResolver.ResolveNetwork(network, models) is (var id, null)
            ? StateItems.GetNetworkName(id, models)
            : network;

    private (string? Network, Refusal? Unknown) GetEndpointNetwork(string endpoint)
    {
        var (found, notFound) = ReferenceResolver.ResolveEndpoint(endpoint, models);
        return (found is null ? null : StateItems.GetNetworkName(found.Network, models), notFound);
    }
}
