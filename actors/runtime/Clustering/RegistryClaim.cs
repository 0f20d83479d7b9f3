using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Whether a host that is configured to run the registry, and was in the cluster before, may join with it: not where
/// another host has it, or had it in the meantime.
/// </summary>
internal sealed class RegistryClaim(NodeContext node, MembershipSettings settings)
{
    /// <summary>
    /// Members name the registry's host until they notice that it is gone, some ten seconds later. Until then only that
    /// host itself is believed: one that takes over from it may be started at once.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private TimeSpan? _since;

    /// <summary>The host that is said to have it while that is in doubt; null: it is not.</summary>
    public HostId? Doubted { get; private set; }

    /// <summary>Returns the member's registry if it belongs to another cluster, or null.</summary>
    public Promotion? Successor(MembershipReport member) =>
        member.Cluster != default
        && node.View.Current.Host is { HasHadPeers: false } host
        && host.Cluster?.Id != member.Cluster
            ? new(member.Registry, member.Term)
            : null;

    /// <param name="member">Who lets this host in.</param>
    /// <returns>Null: it is not known yet.</returns>
    public bool? MayJoin(MembershipReport member, ClusterSearch search, TimeSpan now)
    {
        Doubted = null;
        if (!settings.OwnsRegistry || node.View.Current.Host.Cluster is not { } known)
            return true;
        // Unless a later term has begun, a promoted host joins and RegistryPlacement decides among the members.
        if (member.Cluster == known.Id && node.View.Current.Host.Promotion is { } promotion)
            return member.Term <= Math.Max(known.Term, promotion.Term);
        if (member.Cluster == known.Id && member.Term > known.Term)
            return false;
        if (member.Registry == default || member.Registry == node.Host)
        {
            _since = null;
            return true;
        }

        _since ??= now;
        if (now - _since >= Patience || search.HasSaid(member.Registry, now))
            return false;
        Doubted = member.Registry;
        return null;
    }
}
