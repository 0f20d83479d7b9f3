using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Compatibility;

/// <summary>
/// Translates between this version and 0.9 or older: roles into capabilities, and old reports and catalogues into
/// current ones. Other code sees only the results.
/// </summary>
internal static class OlderReleases
{
    /// <summary>The role of every host since version 0.10.</summary>
    public const string RelayRole = "relays";

    /// <summary>The role of every registry host since version 0.10.</summary>
    public const string HandoverRole = "hands-over";

    /// <summary>The role of every host since version 1.0.</summary>
    public const string DeduplicationRole = "deduplicates";

    /// <summary>The role of every host since version 1.0.</summary>
    public const string VotingRole = "votes";

    /// <summary>The role of every host that enforces network policy.</summary>
    public const string PolicyRole = "filters";

    /// <summary>The role of every host since version 1.1.</summary>
    public const string ConfirmationRole = "confirms";

    /// <summary>The role of every host since version 1.2.</summary>
    public const string VersionRequestRole = "reports-version";

    /// <summary>
    /// The protocol of a cluster with voters. Version 0.10 and older leave a cluster that advertises it.
    /// </summary>
    private const string VotingProtocol = "6-" + MemberRoles.SqliteRegistry;

    /// <summary>Precedes the version, in a role of every host since version 1.1.</summary>
    private const string VersionPrefix = "version-";

    private const Capability AddedIn11 =
        Capability.Confirmation
        | Capability.ExtendedPolicy
        | Capability.Detours
        | Capability.FullNat
        | Capability.RegistryCompaction
        | Capability.NodeTaints
        | Capability.History
        | Capability.Renewal
        | Capability.Services
        | Capability.TokenMerge
        | Capability.CertificateQuery;

    private const Capability AddedIn12 = Capability.VersionRequest | Capability.OnlyNat | Capability.Macvlan;

    public static string OwnVersion { get; } = typeof(OlderReleases).Assembly.GetName().Version!.ToString(3);

    /// <summary>Returns the version in a host's roles, or for an older host the release that they imply.</summary>
    public static string GetVersion(string[] roles) =>
        Array.Find(roles, r => r.StartsWith(VersionPrefix, StringComparison.Ordinal)) is { } role
            ? role[VersionPrefix.Length..]
        : roles.Contains(VotingRole) ? "1.0"
        : roles.Contains(RelayRole) ? "0.10"
        : "0.9";

    /// <summary>Returns the roles to advertise, which include this version's capabilities.</summary>
    public static ImmutableArray<string> GetRoles(ImmutableArray<string> roles, bool hasVoters)
    {
        var sqlite = MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry);
        return
        [
            .. roles.Select(r => hasVoters && r == sqlite ? MemberRoles.ProtocolPrefix + VotingProtocol : r),
            RelayRole,
            DeduplicationRole,
            VotingRole,
            PolicyRole,
            ConfirmationRole,
            VersionRequestRole,
            VersionPrefix + OwnVersion,
        ];
    }

    /// <summary>This version speaks both protocols of a SQLite cluster.</summary>
    public static string? NormalizeProtocol(string? protocol) =>
        protocol == VotingProtocol ? MemberRoles.FormatProtocol(MemberRoles.SqliteRegistry) : protocol;

    public static Capability GetCapabilities(string[] roles) =>
        (roles.Contains(RelayRole) ? Capability.All & ~Capability.RegistryHandover : Capability.None)
        | (roles.Contains(PolicyRole) ? Capability.Policy : Capability.None)
        | (roles.Contains(ConfirmationRole) ? AddedIn11 : Capability.None)
        | (roles.Contains(VersionRequestRole) ? AddedIn12 : Capability.None)
        | (roles.Contains(DeduplicationRole) ? Capability.Deduplication : Capability.None)
        | (roles.Contains(VotingRole) ? Capability.Voting | Capability.Credentials : Capability.None)
        | (roles.Contains(VotingRole) ? Capability.PodNetworks : Capability.None)
        | (roles.Contains(HandoverRole) ? Capability.RegistryHandover : Capability.None);

    /// <summary>
    /// Returns a request in a form that the registry understands. Before version 1.2, it reports its version only for
    /// a change. No holder has a space in its name, so lifting this revocation changes nothing.
    /// </summary>
    public static IRegistryRequest WriteRequest(IRegistryRequest request, Capability registry) =>
        request is RegistryVersionRequest && !registry.HasFlag(Capability.VersionRequest)
            ? new ChangeAccessRequest(request.Stamp, "no holder", IsRevoked: false)
            : request;

    /// <summary>Converts a report from version 0.9 or older: a catalogue that includes the host's own blocks.</summary>
    public static HostReport ReadReport(HostId host, Catalogue catalogue) =>
        new(host, catalogue, catalogue.Networks.ToSortedMap(n => n.Key, n => ReadHolding(host, n.Value)))
        {
            Capabilities = Capability.None,
        };

    /// <summary>Converts a report to the format that a registry of version 0.9 or older expects.</summary>
    public static Catalogue WriteReport(HostReport report)
    {
        var networks = report.Catalogue.Networks;
        foreach (var (id, holding) in report.Holdings.Where(h => !h.Value.Claims.IsEmpty))
        {
            var entry = networks.GetValueOrDefault(id)
                ?? new(holding.Spec!, holding.Created, PrefixMap<BlockOwner>.Empty);
            var unlisted = holding
                .Claims.Where(c => c.Value > entry.LastEpoch)
                .Select(c => KeyValuePair.Create(c.Key, new BlockOwner(report.Host, c.Value)));
            networks = networks.SetItem(id, entry with { Blocks = entry.Blocks.SetItems(unlisted) });
        }

        return report.Catalogue with
        {
            Networks = networks,
        };
    }

    /// <summary>
    /// Returns the version to report for this host's catalogue, which is 0 if it may be from another cluster. A
    /// registry of version 0.9 or older would mistake a higher version for its own data loss, and delete every network
    /// missing from the catalogue.
    /// </summary>
    public static long GetComparableVersion(NodeContext node)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        var isForeign = catalogue.Cluster != default && catalogue.Cluster != node.View.Current.Host.Cluster?.Id;
        return isForeign || catalogue.Hosts.Keys.All(h => h == node.Host) ? 0 : catalogue.Version;
    }

    /// <summary>Gives this host's cluster ID to a catalogue from version 0.9 or older, which has none.</summary>
    public static Catalogue WithClusterId(Catalogue catalogue, HostState host) =>
        catalogue.Cluster == default ? catalogue with { Cluster = host.Cluster?.Id ?? default } : catalogue;

    /// <summary>
    /// Stands in for the reply of a host that ignored a membership query, because the first build of version 0.9 has no
    /// membership actor. Returns null for a newer host.
    /// </summary>
    public static MembershipReport? AssumeMembership(HostReport report) =>
        report.Supports(Capability.DetailedReports) ? null : new(report.Host, default, 0, 0) { ReachableCount = 1 };

    private static Holding ReadHolding(HostId host, CatalogueEntry entry)
    {
        var claims = entry.Blocks.Where(b => b.Value.Host == host).ToPrefixMap(b => b.Key, b => b.Value.Epoch);
        return new(entry.Spec, entry.Created, claims.Values.DefaultIfEmpty().Max()) { Claims = claims };
    }
}
