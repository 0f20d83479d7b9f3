using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Compatibility;

/// <summary>The properties of a member that determine compatibility.</summary>
internal sealed record MemberProfile(string Address, ImmutableHashSet<string> Roles)
{
    public static MemberProfile From(Peer member) =>
        new(member.Address.HostPort(), [.. member.Roles.Split(' ')]) { Promotion = MemberRoles.GetPromotion(member) };

    public Promotion? Promotion { get; init; }

    /// <summary>The advertised protocol, or null. Version 1.2 calls it 6-sqlite in a cluster with voters.</summary>
    public string? ProtocolRole =>
        MemberRoles.GetValue(Roles, MemberRoles.ProtocolPrefix) is var protocol and not "6-sqlite"
            ? protocol
            : MemberRoles.FormatProtocol(MemberRoles.SqliteRegistry);

    /// <summary>The member's registry database, or null if it is unknown or the registry never runs there.</summary>
    public string? DatabaseId => MemberRoles.GetValue(Roles, MemberRoles.StorePrefix);
}

/// <summary>
/// Checks a host's compatibility with older members. The newcomer is the one to leave, so that a misconfigured host
/// cannot break a working cluster.
/// </summary>
internal static class MemberCompatibility
{
    public static string? FindMismatch(Peer self, Roster roster)
    {
        // A current registry refuses an outdated host instead, and the other hosts can stay.
        if (
            roster.Registry is { } registry
            && !HostVersions.RefusesOutdated(registry.Version)
            && roster.Peers.FirstOrDefault(p => p is { IsOutdated: true, IsReachable: true }) is { } outdated
        )
        {
            return $"{HostVersions.DescribeOutdated(outdated.Address.HostPort(), outdated.Version)}. "
                + HostVersions.Advice;
        }

        var own = MemberProfile.From(self);
        if (roster.Leadership is not null) // Voters place the registry, so the role has no effect.
            own = own with { Roles = own.Roles.Remove(MemberRoles.Registry) };
        return FindMismatch(own, roster.Members.Where(m => m.IsOlderThan(self)).Select(MemberProfile.From));
    }

    /// <param name="olderMembers">
    /// Members that joined earlier, including unreachable ones. Client applications among them are skipped.
    /// </param>
    /// <returns>The mismatch and how to fix it, or null if compatible.</returns>
    public static string? FindMismatch(MemberProfile self, IEnumerable<MemberProfile> olderMembers) =>
        olderMembers
            .Where(e => !e.Roles.Contains(MemberRoles.Service))
            .Select(e => Compare(self, e))
            .FirstOrDefault(w => w is not null);

    private static string? Compare(MemberProfile self, MemberProfile olderMember)
    {
        if (olderMember.ProtocolRole != self.ProtocolRole)
        {
            return "cluster protocol version or registry storage mismatch: this host uses "
                + $"'{self.ProtocolRole ?? "none"}', but {olderMember.Address} uses "
                + $"'{olderMember.ProtocolRole ?? "none"}'. Use the same ipvland version and ipvland.registry.journal "
                + "setting on all hosts.";
        }

        if (self.DatabaseId is { } store && olderMember.DatabaseId is { } other && store != other)
        {
            return $"ipvland.registry.connection-string points to database {store} on this host, but to {other} on "
                + $"{olderMember.Address}. All hosts that can run the registry must share one database. Use the same "
                + "database on both, or set ipvland.cluster.registry = false on this host.";
        }

        return
            self.ProtocolRole == MemberRoles.FormatProtocol(MemberRoles.SqliteRegistry)
            && self.Roles.Contains(MemberRoles.Registry)
            && olderMember.Roles.Contains(MemberRoles.Registry)
            && self.Promotion?.Supersedes(olderMember.Promotion) != true
            ? $"this host and {olderMember.Address} both have ipvland.cluster.registry = true, but a SQLite registry "
                + "can run on only one host. Set it to false on this host, or store the registry in PostgreSQL. If the "
                + "other host is permanently gone, run 'ipvlanctl cluster forget HOST' on a cluster member."
            : null;
    }
}
