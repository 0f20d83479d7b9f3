using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Kernel;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

internal static class LeasesMapping
{
    public static Schema.LeaseRenewed ToProto(this LeaseRenewed e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Address = e.Address.ToBytes(),
            Endpoint = e.Endpoint.ToBytes(),
            Term = ToProto(e.Term),
            HostName = e.HostName ?? "",
        };

    public static LeaseRenewed ToDomain(this Schema.LeaseRenewed p) =>
        new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Endpoint.ToEndpointId(), ToDomain(Require(p.Term, "term")))
        {
            HostName = p.HostName.Length > 0 ? p.HostName : null,
        };

    public static Schema.LeaseLost ToProto(this LeaseLost e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Address = e.Address.ToBytes(),
            Endpoint = e.Endpoint.ToBytes(),
            Reason = e.Reason,
        };

    public static LeaseLost ToDomain(this Schema.LeaseLost p) =>
        new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Endpoint.ToEndpointId(), p.Reason);

    public static Schema.LeaseRegained ToProto(this LeaseRegained e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Endpoint = e.Endpoint.ToBytes(),
            Lease = e.Lease.ToProto(),
        };

    public static LeaseRegained ToDomain(this Schema.LeaseRegained p) =>
        new(p.Stamp.ToDomain(), p.Endpoint.ToEndpointId(), Require(p.Lease, "lease").ToDomain());

    public static Schema.EndpointReaddressed ToProto(this EndpointReaddressed e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Address = e.Address?.ToProto(),
            Lease = e.Lease.ToProto(),
        };

    public static EndpointReaddressed ToDomain(this Schema.EndpointReaddressed p) =>
        new(p.Stamp.ToDomain(), p.Address?.ToDomain(), Require(p.Lease, "lease").ToDomain());

    public static Schema.Lease ToProto(this Lease lease) =>
        new()
        {
            ClientId = lease.Client.ClientId,
            HostName = lease.Client.HostName,
            Address = lease.Address.ToProto(),
            Options = lease.Options.ToProto(),
            Term = ToProto(lease.Term),
            Loss = lease.Loss ?? "",
        };

    public static Lease ToDomain(this Schema.Lease p) =>
        new(
            new(p.ClientId, p.HostName),
            Require(p.Address, "address").ToDomain(),
            Require(p.Options, "options").ToDomain(),
            ToDomain(Require(p.Term, "term"))
        )
        {
            Loss = p.Loss.Length > 0 ? p.Loss : null,
        };

    public static Schema.LeaseOptions ToProto(this LeaseOptions options) =>
        new()
        {
            Routes =
            {
                options.Routes.Select(r => new Schema.LeaseRoute
                {
                    Destination = r.Destination.ToProto(),
                    Via = r.Via.ToBytes(),
                }),
            },
            Mtu = (uint)(options.Mtu ?? 0),
            DnsServers = { options.DnsServers.Select(a => a.ToBytes()) },
            SearchDomains = { options.SearchDomains },
        };

    public static LeaseOptions ToDomain(this Schema.LeaseOptions p) =>
        new(
            [.. p.Routes.Select(r => new GivenRoute(r.Destination.ToDomain("destination"), r.Via.ToIp()))],
            p.Mtu == 0 ? null : (int)p.Mtu,
            [.. p.DnsServers.Select(a => a.ToIp())],
            [.. p.SearchDomains]
        );

    private static Schema.LeaseTerm ToProto(LeaseTerm term) =>
        new()
        {
            Server = term.Server.ToBytes(),
            ServerMac = term.ServerMac,
            RenewUnixMs = term.RenewAt.ToUnixTimeMilliseconds(),
            RebindUnixMs = term.RebindAt.ToUnixTimeMilliseconds(),
            ExpiresUnixMs = term.ExpiresAt.ToUnixTimeMilliseconds(),
        };

    private static LeaseTerm ToDomain(Schema.LeaseTerm p) =>
        new(
            p.Server.ToIp(),
            p.ServerMac,
            DateTimeOffset.FromUnixTimeMilliseconds(p.RenewUnixMs),
            DateTimeOffset.FromUnixTimeMilliseconds(p.RebindUnixMs),
            DateTimeOffset.FromUnixTimeMilliseconds(p.ExpiresUnixMs)
        );
}
