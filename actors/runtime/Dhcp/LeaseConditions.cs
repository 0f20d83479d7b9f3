using System.Globalization;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>Describes DHCP leases that cannot be obtained or renewed, or that are lost.</summary>
public static class LeaseConditions
{
    /// <summary>Returns whether a join has recently failed to get a lease, and the cause may still exist.</summary>
    public static bool IsFailing(NetworkId network, IClusterModels models) =>
        !models.Reported.Get(GetFailureSource(network)).IsEmpty;

    /// <summary>
    /// Returns the start of every error that reports a failed request for a new lease. It omits the network's name,
    /// which may be replaced with Docker's.
    /// </summary>
    public static string GetFailurePrefix(HostNetworkState network) =>
        $"cannot get a DHCP lease on {network.Parent?.Name} for network ";

    internal static string GetFailureSource(NetworkId network) => $"{HealthCodes.LeaseFailed} {network}";

    internal static string DescribeHolder(EndpointId endpoint, HostNetworkState network, IClusterModels models)
    {
        var name = network.Holders[endpoint].Name;
        var names = models.View.Current.Endpoints.GetValueOrDefault(endpoint)?.Names ?? EndpointNames.None;
        return $"endpoint {names.GetDisplayName(name)} in network "
            + NetworkNames.GetDisplayName(network.Network, network.Spec!.Name, models);
    }

    /// <summary>Reports a failed join as a warning, because the host's existing endpoints are unaffected.</summary>
    internal static HealthCondition Failed(string error) =>
        HealthCondition.Warning(IpvlanActors.Domain.Deciding.RefusalCodes.LeaseFailed, error);

    /// <param name="parentProblem">Why no request can be sent, or null if the server does not respond.</param>
    internal static HealthCondition Unrenewed(string holder, Lease lease, string? parentProblem) =>
        HealthCondition.Warning(
            HealthCodes.LeaseUnrenewed,
            $"{Describe(holder, lease)} expires at {lease.Term.ExpiresAt.ToString("u", CultureInfo.InvariantCulture)}, "
                + $"and {parentProblem ?? $"server {lease.Term.Server} does not respond"}",
            $"Check the {(parentProblem is null ? "DHCP server" : "parent link")}. The container loses the address "
                + "when its lease expires."
        );

    /// <param name="lease">The container's lease, with the host name that the server refused.</param>
    internal static HealthCondition ReservationUnused(string container, Lease lease, string refusal) =>
        HealthCondition.Warning(
            HealthCodes.ReservationUnused,
            $"container {container} leased {lease.Address.Address} before Docker revealed its name, and the server "
                + $"seems to reserve another address for {lease.Client.HostName}. With that name, {refusal}",
            $"Run 'docker restart {container}'. To prevent this, give the container the network driver option "
                + $"dhcp_name={lease.Client.HostName}. If Compose ignores it, as 2.26 does, reconnect the container "
                + "with 'docker network connect --driver-opt'."
        );

    /// <param name="failure">Why the last request for a new lease failed, or null if none has failed.</param>
    internal static HealthCondition Lost(string holder, Lease lease, string? failure) =>
        Lost(
            holder,
            lease,
            failure is null ? "" : $". The last request for a new lease failed: {failure}",
            "ipvland keeps requesting a lease, and restores the address when a server grants one."
        );

    internal static HealthCondition NeedsRestart(string holder, Lease lease, Ip offered, EndpointState endpoint) =>
        Lost(
            holder,
            lease,
            $". The server now offers {offered}, but the container runtime cannot change a running container's address",
            endpoint.Names switch
            {
                { Runtime: EndpointNames.Docker, Container: { Length: > 0 } name } => $"Run 'docker restart {name}'.",
                { Pod.Length: > 0 } names => $"Delete pod {names.QualifiedPod}, so that it is re-created.",
                var names => $"Restart container {names.GetDisplayName(endpoint.Name)}.",
            }
        );

    internal static HealthCondition Disconnected(string holder, Lease lease) =>
        Lost(
            holder,
            lease,
            ". Its interface was removed",
            "Restart the container, or remove the endpoint and join again."
        );

    internal static HealthCondition NotApplied(string holder, Lease lease, string fault) =>
        HealthCondition.Error(
            HealthCodes.LeaseLost,
            $"{Describe(holder, lease)} was {(lease.Loss is null ? "regained" : "lost")}, but the link cannot be "
                + $"changed: {fault}",
            "Restart the container if this persists."
        );

    private static HealthCondition Lost(string holder, Lease lease, string details, string advice) =>
        HealthCondition.Error(
            HealthCodes.LeaseLost,
            $"{Describe(holder, lease)} is lost: {lease.Loss}{details}",
            advice
        );

    private static string Describe(string holder, Lease lease) =>
        $"the DHCP lease of {lease.Address.Address} for {holder}";
}
