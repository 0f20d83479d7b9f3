using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Kernel;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class LeasesMapping
{
    [MapNestedProperties("Client")]
    [MapperIgnoreSource("ValidAddress")]
    public static partial Schema.Lease ToProto(this Lease lease);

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

    [MapperIgnoreSource("Gateway")]
    public static partial Schema.LeaseOptions ToProto(this LeaseOptions options);

    public static LeaseOptions ToDomain(this Schema.LeaseOptions p) =>
        new(
            [.. p.Routes.Select(r => new GivenRoute(r.Destination.ToDomain("destination"), r.Via.ToIp()))],
            p.Mtu == 0 ? null : (int)p.Mtu,
            [.. p.DnsServers.Select(a => a.ToIp())],
            [.. p.SearchDomains]
        );

    [MapProperty("RenewAt", "RenewUnixMs")]
    [MapProperty("RebindAt", "RebindUnixMs")]
    [MapProperty("ExpiresAt", "ExpiresUnixMs")]
    public static partial Schema.LeaseTerm ToProto(this LeaseTerm term);

    public static LeaseTerm ToDomain(this Schema.LeaseTerm p) =>
        new(
            p.Server.ToIp(),
            p.ServerMac,
            DateTimeOffset.FromUnixTimeMilliseconds(p.RenewUnixMs),
            DateTimeOffset.FromUnixTimeMilliseconds(p.RebindUnixMs),
            DateTimeOffset.FromUnixTimeMilliseconds(p.ExpiresUnixMs)
        );

    /// <summary>Writes only the destination and the gateway, because DHCP provides nothing else.</summary>
    [MapperRequiredMapping(RequiredMappingStrategy.Target)]
    private static partial Schema.LeaseRoute ToProto(GivenRoute route);
}
