using System.Collections.Immutable;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>The properties of a member that determine compatibility.</summary>
internal sealed record MemberFacts(string Address, ImmutableHashSet<string> Roles)
{
    public static MemberFacts Of(Member member) =>
        new(member.Address.HostPort(), member.Roles) { Promotion = MemberRoles.PromotionOf(member) };

    public Promotion? Promotion { get; init; }

    /// <summary>The protocol advertised in the member's roles, or null.</summary>
    public string? ProtocolRole => Role(MemberRoles.ProtocolPrefix);

    /// <summary>The member's registry database, or null if it is unknown or the registry never runs there.</summary>
    public string? Store => Role(MemberRoles.StorePrefix);

    private string? Role(string prefix) =>
        Roles.FirstOrDefault(r => r.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
}

/// <summary>
/// Checks a host's compatibility with older members. The newcomer is the one to leave, so that a misconfigured host
/// cannot break a working cluster.
/// </summary>
internal static class MemberCompatibility
{
    public static string? Why(Member self, IEnumerable<Member> members) =>
        Why(MemberFacts.Of(self), members.Where(m => m.IsOlderThan(self)).Select(MemberFacts.Of));

    /// <param name="elders">Older members, including unreachable ones. Services are always compatible.</param>
    /// <returns>The mismatch and how to fix it, or null if compatible.</returns>
    public static string? Why(MemberFacts self, IEnumerable<MemberFacts> elders) =>
        elders
            .Where(e => !e.Roles.Contains(MemberRoles.Service))
            .Select(e => Between(self, e))
            .FirstOrDefault(w => w is not null);

    private static string? Between(MemberFacts self, MemberFacts elder)
    {
        if (elder.ProtocolRole != self.ProtocolRole)
        {
            return $"this host speaks '{self.ProtocolRole ?? "nothing"}' and {elder.Address} in the cluster "
                + $"'{elder.ProtocolRole ?? "nothing"}' (protocol and registry): "
                + "all hosts of a cluster need one version of ipvland and one ipvland.registry.journal; make "
                + "them equal.";
        }

        if (self.Store is { } store && elder.Store is { } other && store != other)
        {
            return $"ipvland.registry.connection-string leads to database {store} here and to {other} on "
                + $"{elder.Address}: the registry has one journal, "
                + "wherever it runs; name the same database on both, or set ipvland.cluster.registry = false here.";
        }

        return
            self.ProtocolRole == MemberRoles.ProtocolOf(MemberRoles.SqliteRegistry)
            && self.Roles.Contains(MemberRoles.Registry)
            && elder.Roles.Contains(MemberRoles.Registry)
            && self.Promotion?.Supersedes(elder.Promotion) != true
            ? $"this host and {elder.Address} both have ipvland.cluster.registry = true with the registry in "
                + "SQLite, which is on one host: set it to false here, keep the registry in PostgreSQL, or, if "
                + "that host is gone for good, ipvlanctl cluster forget it on a host that is a member."
            : null;
    }
}
