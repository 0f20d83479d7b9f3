using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>An IPv4 address that a DHCP server has assigned to one endpoint.</summary>
public sealed record Lease(DhcpIdentity Client, InterfaceAddress Address, LeaseOptions Options, LeaseTerm Term)
{
    /// <summary>Why the address may no longer be used, or null while the lease is valid.</summary>
    public string? Loss { get; init; }

    /// <summary>The address, or null if the lease is lost.</summary>
    [JsonIgnore]
    public InterfaceAddress? ValidAddress => Loss is null ? Address : null;

    /// <summary>Creates a lost lease that records only the client and the address to ask for.</summary>
    public static Lease CreatePending(DhcpIdentity client, Ip address, string reason, DateTimeOffset now) =>
        new(client, new(address, address.BitWidth), new([], null, [], []), new(Ip.Parse("0.0.0.0"), "", now, now, now))
        {
            Loss = reason,
        };
}

/// <summary>The part of a lease that each renewal replaces.</summary>
/// <param name="Server">The server identifier.</param>
/// <param name="ServerMac">The MAC address of the server or its relay, in hexadecimal, for unicast messages.</param>
/// <param name="RenewAt">T1 of RFC 2131.</param>
/// <param name="RebindAt">T2 of RFC 2131.</param>
public sealed record LeaseTerm(
    Ip Server,
    string ServerMac,
    DateTimeOffset RenewAt,
    DateTimeOffset RebindAt,
    DateTimeOffset ExpiresAt
)
{
    public LeaseTerm MoveBack(TimeSpan step) =>
        this with
        {
            RenewAt = RenewAt - step,
            RebindAt = RebindAt - step,
            ExpiresAt = ExpiresAt - step,
        };
}

/// <summary>The settings that came with a lease. A renewal does not change them.</summary>
/// <param name="Routes">The routes, including the default route. An on-link route has the next hop 0.0.0.0.</param>
/// <param name="Mtu">The MTU, or null if the server sent none that the link can use.</param>
public sealed record LeaseOptions(
    ValueList<GivenRoute> Routes,
    int? Mtu,
    ValueList<Ip> DnsServers,
    ValueList<string> SearchDomains
)
{
    /// <summary>The next hop of the default route, or null if there is none.</summary>
    [JsonIgnore]
    public Ip? Gateway =>
        Routes
            .Where(r => r.Destination.IsDefault)
            .Select(r => r.Via)
            .FirstOrDefault(v => v is { IsUnspecified: false });
}
