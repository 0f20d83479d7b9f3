using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Daemon.Http;

internal static class LeaseMapper
{
    public static EndpointLease? Map(Lease? lease) =>
        lease is null
            ? null
            : new()
            {
                State = LeaseSchedule.Describe(lease, TimeProvider.System.GetUtcNow()),
                Reason = lease.Loss ?? "",
                Server = lease.Term.Server.ToString(),
                ClientId = lease.Client.ClientId,
                HostName = lease.Client.HostName,
                Renews = lease.Term.RenewAt,
                Expires = lease.Term.ExpiresAt,
                DnsServers = [.. lease.Options.DnsServers.Select(a => a.ToString())],
                SearchDomains = lease.Options.SearchDomains,
            };
}
