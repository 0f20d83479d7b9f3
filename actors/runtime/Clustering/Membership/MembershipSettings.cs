using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>The membership settings of one cluster connection.</summary>
/// <param name="Seeds">
/// Akka addresses of hosts. The first founds the cluster. Akka does not get them, because it would start a new cluster
/// if no seed responded.
/// </param>
/// <param name="Roles">This host's <see cref="MemberRoles"/>.</param>
public sealed record MembershipSettings(ImmutableArray<string> Seeds, ImmutableArray<string> Roles)
{
    /// <summary>No seeds are configured, so this host is standalone.</summary>
    public bool IsSingle { get; init; }

    /// <summary>Whether a lone host merges into its seeds' cluster without an operator's command.</summary>
    public bool AutoMerge { get; init; } = true;

    /// <summary>The number of Akka.Cluster members beyond which hosts become agents.</summary>
    public int MaxMembers { get; init; } = 7;

    /// <summary>How long a missing member has to restart before an agent takes its seat.</summary>
    public TimeSpan VacancyDelay { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Whether the SQLite registry stays on one host, however many hosts there are.</summary>
    public bool KeepsOneVoter { get; init; }

    /// <summary>How long a voter has to restart before another member replaces it.</summary>
    public TimeSpan VoterTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The member whose cluster this host has left its own for, or null.</summary>
    internal JoinInstead? JoinTarget { get; private init; }

    /// <inheritdoc cref="Domain.Clustering.SearchInput.IgnoresQuorum"/>
    internal bool IgnoresQuorum { get; init; }

    /// <summary>Akka's split brain resolver decides which members are down.</summary>
    internal bool HasResolver { get; init; }

    internal bool HasRegistry => Roles.Contains(MemberRoles.Registry);

    /// <summary>The registry is configured to run only on this host.</summary>
    internal bool OwnsRegistry => HasRegistry && Roles.Contains(MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry));

    /// <summary>The rules for this host's kind of journal.</summary>
    internal RegistryPlacement Placement =>
        Roles.Contains(MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry))
            ? RegistryPlacement.Shared
            : RegistryPlacement.Local;

    internal MembershipSettings WithJoinTarget(JoinInstead target) =>
        this with
        {
            Seeds = Seeds.Add(target.Address.ToString()),
            JoinTarget = target,
        };

    internal MembershipSettings WithRoles(params string[] added) => this with { Roles = Roles.AddRange(added) };

    internal bool IsFounder(Address self) => Seeds.IsEmpty || Seeds[0] == self.ToString();

    /// <param name="hostPort">The address in its stored form, host:port.</param>
    internal static string ToAkkaAddress(string hostPort, Address self) =>
        $"{self.Protocol}://{self.System}@{hostPort}";
}
