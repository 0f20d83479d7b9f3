using System.Globalization;
using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Encodes a member's host ID and registry eligibility as Akka roles.</summary>
public static class MemberRoles
{
    public const string Registry = "registry";

    /// <summary>The role of a host that is excluded from voting.</summary>
    public const string NonVoter = "non-voter";

    public const string SqliteRegistry = "sqlite";
    public const string PostgresRegistry = "postgresql";

    internal const string ProtocolPrefix = "speaks-";
    internal const string StorePrefix = "store-";

    private const string PromotedPrefix = "promoted-";
    private const string RackPrefix = "rack-";
    private const string VersionPrefix = "version-";

    /// <summary>
    /// The cluster protocol version. Hosts with different versions refuse each other, so increment it only for breaking
    /// changes, not for additions.
    /// </summary>
    private const int ProtocolVersion = 5;

    /// <summary>The role of client applications that join the cluster to use its API.</summary>
    internal const string Service = ClientProtocol.ServiceRole;

    private const string HostPrefix = ClientProtocol.HostRole;

    /// <summary>Every host advertises these. Version 1.2 needs the first seven to use all of its features.</summary>
    internal static ImmutableArray<string> Common { get; } =
    [
        .. "relays hands-over deduplicates votes filters confirms reports-version".Split(' '),
        VersionPrefix + HostVersions.Own,
    ];

    public static string Host(HostId host) => HostPrefix + host;

    /// <summary>Builds the role that must match on all members: protocol version and registry storage type.</summary>
    public static string ProtocolRole(string registry) => ProtocolPrefix + FormatProtocol(registry);

    public static HostId? GetHostId(IEnumerable<string> roles) =>
        HostId.TryParse(GetValue(roles, HostPrefix) ?? "", out var host) ? host : null;

    internal static bool MustMatch(string role) =>
        role.StartsWith(ProtocolPrefix, StringComparison.Ordinal)
        || role.StartsWith(StorePrefix, StringComparison.Ordinal);

    internal static string PromotionRole(Promotion promotion) =>
        PromotedPrefix + promotion.Term.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the registry takeover that a member advertises in its roles, or null.</summary>
    internal static Promotion? GetPromotion(Peer member) =>
        long.TryParse(GetValue(member.Roles.Split(' '), PromotedPrefix), CultureInfo.InvariantCulture, out var term)
        && member.Host is { } host
            ? new(host, term)
            : null;

    internal static string RackRole(string rack) => RackPrefix + rack;

    /// <summary>Returns the name of the peer's rack, which is empty unless it is configured.</summary>
    internal static string GetRack(Peer peer) => GetValue(peer.Roles.Split(' '), RackPrefix) ?? "";

    internal static Version? GetVersion(IEnumerable<string> roles) =>
        Version.TryParse(GetValue(roles, VersionPrefix), out var version) ? version : null;

    /// <summary>Returns the value after the prefix in the first role that has it, or null if no role does.</summary>
    internal static string? GetValue(IEnumerable<string> roles, string prefix) =>
        roles.FirstOrDefault(r => r.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];

    internal static string FormatProtocol(string registry) => $"{ProtocolVersion}-{registry}";
}
