using Akka.Configuration;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>The membership configuration.</summary>
/// <param name="Seeds">Host addresses. The first founds the cluster.</param>
/// <param name="IsSingle">No seeds are configured, so this host is standalone.</param>
/// <param name="OwnsRegistry">The registry is configured to run only on this host.</param>
/// <param name="HasResolver">Akka's split brain resolver decides which members are down.</param>
internal sealed record MembershipSettings(
    ImmutableArray<string> Seeds,
    bool IsSingle,
    bool OwnsRegistry,
    bool HasResolver
)
{
    private const string PreferredSeedKey = "ipvland.membership.first";
    private const string JoinTargetKey = "ipvland.membership.join-target";
    private const string SeedsKey = "ipvland.membership.seeds";
    private const string IgnoresQuorumKey = "ipvland.membership.ignores-quorum";
    private const string RolesKey = "akka.cluster.roles";
    private const string AkkaSeedsKey = "akka.cluster.seed-nodes";

    /// <summary>The address of the host to try first when joining the cluster, or null.</summary>
    public string? PreferredSeed { get; private init; }

    /// <summary>The address of the member whose cluster this host has left its own for, or null.</summary>
    public string? JoinTarget { get; private init; }

    /// <summary>
    /// Whether this host may form the cluster without a quorum. See
    /// <see cref="Domain.Clustering.SearchFacts.IgnoresQuorum"/>.
    /// </summary>
    public bool IgnoresQuorum { get; private init; }

    /// <summary>The registry is in PostgreSQL.</summary>
    public bool IsShared { get; private init; }

    /// <summary>The number of Akka.Cluster members beyond which hosts become agents.</summary>
    public int MaxMembers { get; private init; }

    /// <summary>How long a missing member's seat stays vacant before an agent takes it.</summary>
    public TimeSpan VacancyDelay { get; private init; }

    public static MembershipSettings From(Config config)
    {
        var roles = config.GetStringList(RolesKey);
        return new(
            [.. config.GetStringList(SeedsKey)],
            config.GetBoolean("ipvland.membership.is-single"),
            roles.Contains(MemberRoles.Registry)
                && roles.Contains(MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry)),
            !string.IsNullOrEmpty(config.GetString("akka.cluster.downing-provider-class"))
        )
        {
            IsShared = HasSharedRegistry(config),
            MaxMembers = config.GetInt("ipvland.membership.max-members"),
            VacancyDelay = config.GetTimeSpan("ipvland.membership.vacancy-delay"),
            IgnoresQuorum = config.GetBoolean(IgnoresQuorumKey),
            PreferredSeed = config.GetString(PreferredSeedKey) is { Length: > 0 } first ? first : null,
            JoinTarget = config.GetString(JoinTargetKey) is { Length: > 0 } target ? target : null,
        };
    }

    /// <summary>
    /// Moves the seed addresses out of Akka's settings, because Akka would start a new cluster if no seed responded.
    /// </summary>
    /// <param name="other">An additional member to use as a seed.</param>
    public static Config WithoutAkkaSeeds(Config config, JoinInstead? other) =>
        ConfigurationFactory
            .ParseString(
                $"""
                {AkkaSeedsKey} = []
                {SeedsKey} = [{QuoteList(
                    config.GetStringList(AkkaSeedsKey).Concat(other is null ? [] : [other.Address.ToString()])
                )}]
                {PreferredSeedKey} = "{(other is { SkipsSearch: true } ? other.Address : null)}"
                {JoinTargetKey} = "{other?.Address}"
                """
            )
            .WithFallback(config);

    public static bool IsAutoMergeEnabled(Config config) => config.GetBoolean("ipvland.membership.auto-merge");

    public static bool HasRegistry(Config config) => config.GetStringList(RolesKey).Contains(MemberRoles.Registry);

    public static bool HasSharedRegistry(Config config) =>
        config.GetStringList(RolesKey).Contains(MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry));

    /// <summary>Sets the roles for a connection. The given ones replace the configured registry role.</summary>
    public static Config WithRegistryRoles(Config config, params string[] roles)
    {
        var all = config
            .GetStringList(RolesKey)
            .Where(r => r != MemberRoles.Registry)
            .Concat(roles)
            .Append(OlderReleases.RelayRole);
        return ConfigurationFactory.ParseString($"{RolesKey} = [{QuoteList(all)}]").WithFallback(config);
    }

    public static Config WithoutQuorum(Config config) =>
        ConfigurationFactory.ParseString($"{IgnoresQuorumKey} = on").WithFallback(config);

    public bool IsFounder(Address self) => Seeds.IsEmpty || Seeds[0] == self.ToString();

    /// <param name="hostPort">The address in its stored form, host:port.</param>
    public static string ToAkkaAddress(string hostPort, Address self) => $"{self.Protocol}://{self.System}@{hostPort}";

    private static string QuoteList(IEnumerable<string> values) => string.Join(", ", values.Select(t => $"\"{t}\""));
}
