using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace IpvlanActors.Domain.Slaac;

/// <summary>The settings of a link that configures its IPv6 addresses from router advertisements (RFC 4862).</summary>
/// <remarks>
/// By default, the kernel builds an ipvlan link's interface identifier from the parent's MAC address and a counter
/// (dev_id), so a re-created link gets another address. With a secret, it hashes the secret, the prefix and the MAC
/// address instead (RFC 7217). The MAC address separates hosts, and the secret separates the links of one parent.
/// </remarks>
/// <param name="Secret">The value of the <c>stable_secret</c> sysctl, which has the form of an IPv6 address.</param>
/// <param name="AcceptsDefaultRoute">Whether an advertising router becomes the default router.</param>
public sealed record SlaacSettings(Ip Secret, bool AcceptsDefaultRoute)
{
    /// <summary>Higher than the default of 1024, so that another network can still add its default route.</summary>
    public const int DefaultRouteMetric = 2048;

    /// <summary>The first four bytes of every secret, "ipvl". They mark a link as configured.</summary>
    private const uint Mark = 0x6970766C;

    /// <summary>Whether the link has its own MAC address, from which it forms its addresses (EUI-64).</summary>
    public bool UsesMac { get; init; }

    /// <summary>Derives a secret from a text. Changing this function would renumber every container.</summary>
    public static Ip DeriveSecret(string seed)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(seed));
        BinaryPrimitives.WriteUInt32BigEndian(hash, Mark);
        return Ip.FromNetworkBytes(hash.AsSpan(0, 16));
    }

    public static bool IsOwnSecret(Ip secret) => secret.High >> 32 == Mark;
}

/// <summary>An IPv6 address as the kernel reports it, without its lifetimes.</summary>
public readonly record struct ObservedIpv6(InterfaceAddress Address)
{
    /// <summary>Whether duplicate address detection is in progress or has failed.</summary>
    public bool IsTentative { get; init; }

    /// <summary>Whether the address was added without a lifetime, which a router advertisement never does.</summary>
    public bool IsPermanent { get; init; }

    public bool IsDeprecated { get; init; }

    /// <summary>Whether this is a privacy address (RFC 8981).</summary>
    public bool IsTemporary { get; init; }
}

/// <summary>The IPv6 state of a container's link.</summary>
/// <param name="Nsid">The ID under which the host receives notifications from the container's namespace.</param>
public sealed record SlaacLink(int Nsid, ImmutableArray<ObservedIpv6> Addresses)
{
    public bool IsUp { get; init; }

    public bool HasCarrier { get; init; }

    public bool HasIpv6 { get; init; }
}

/// <summary>A notification that an IPv6 address in a container was added, refreshed or deleted.</summary>
public readonly record struct Ipv6Change(int Nsid, ObservedIpv6 Address, bool IsDeleted);

/// <summary>Reads and configures autoconfiguring links. A link is identified by its namespace and its alias.</summary>
public interface ISlaacLinks
{
    /// <summary>Reads a link, or returns null if it or its namespace is missing.</summary>
    SlaacLink? Read(Sandbox sandbox, string alias);

    /// <summary>Applies the settings and restarts IPv6 on the link, which replaces its addresses.</summary>
    /// <param name="overwrite">False to leave the link alone if it has IPv6 and a secret from ipvland.</param>
    void Configure(Sandbox sandbox, string alias, SlaacSettings settings, bool overwrite);
}
