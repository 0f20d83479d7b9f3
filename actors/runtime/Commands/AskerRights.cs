using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Authorizes the commands of every API by the caller's role and network patterns.</summary>
internal sealed class AskerRights(ReadModels models)
{
    /// <summary>Returns why the caller may not run the command, or null if the command is allowed.</summary>
    public Refusal? Check(INodeCommand command, Asker asker)
    {
        var required = RequiredRole(command);
        return asker.Require(required) ?? (required == CallerRole.Client ? CheckNetwork(command, asker) : null);
    }

    /// <summary>Returns the lowest role that may run a command. Unlisted commands require the admin role.</summary>
    private static CallerRole RequiredRole(INodeCommand command) =>
        command switch
        {
            CheckEndpointCommand or CheckNetworkCommand or WatchCommand => CallerRole.Reader,
            CreateNetworkCommand or RemoveNetworkCommand => CallerRole.Client,
            JoinEndpointCommand or LeaveEndpointCommand or RemoveEndpointCommand => CallerRole.Client,
            _ => CallerRole.Admin,
        };

    private Refusal? CheckNetwork(INodeCommand command, Asker asker)
    {
        if (asker.Networks.IsEmpty)
            return null;
        var (network, unknown) = NetworkOf(command);
        return unknown is not null || (network is not null && asker.MayChangeNetwork(network))
            ? unknown
            : new(
                RefusalCodes.Forbidden,
                $"{asker.Name} may only change networks named {string.Join(" or ", asker.Networks)}. Use a token or "
                    + "certificate with access to this network."
            );
    }

    /// <summary>
    /// Returns the name of the network that the command changes, or null if it changes several networks or its endpoint
    /// is unknown.
    /// </summary>
    private (string? Network, Refusal? Unknown) NetworkOf(INodeCommand command) =>
        command switch
        {
            CreateNetworkCommand c => (c.Request.Name, null),
            RemoveNetworkCommand c => (Named(c.Network), null),
            JoinEndpointCommand c => (Named(c.Network), null),
            LeaveEndpointCommand c => OfEndpoint(c.Endpoint),
            RemoveEndpointCommand { Network: { } network } => (Named(network), null),
            RemoveEndpointCommand c => OfEndpoint(c.Endpoint),
            _ => default,
        };

    /// <summary>Resolves a network reference to its name. An unknown reference is returned unchanged.</summary>
    private string Named(string network) =>
        References.Network(network, models) is (var id, null) ? Showing.NetworkName(id, models) : network;

    private (string? Network, Refusal? Unknown) OfEndpoint(string endpoint)
    {
        var (found, unknown) = References.Endpoint(endpoint, models);
        return (found is null ? null : Showing.NetworkName(found.Network, models), unknown);
    }
}
