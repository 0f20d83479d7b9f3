using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Describes this host's cluster state, for peers and for deciding whether to join or form a cluster.
/// </summary>
internal sealed class MembershipReportBuilder(NodeContext node, Cluster cluster, MembershipSettings settings)
{
    private readonly ClusterRoster _roster = ClusterRoster.Get(cluster.System);
    private KnownPeers? _known;

    /// <summary>Whether this host is in a cluster, as a member or an agent.</summary>
    private bool IsMember => _roster.Current.Self is not null;

    /// <summary>No seeds are configured, and the registry has never moved to or from this host.</summary>
    private bool IsStandalone =>
        settings.IsSingle
        && node.View.Current.Host.Mode switch
        {
            RegistryMode.Configured => true,
            RegistryMode.Replicated => IsOnlyVoter,
            _ => false,
        };

    private bool IsOnlyVoter => node.View.Current.Host.Voters is [var only] && only == node.Host;

    private bool IsNew =>
        !node.View.Current.Host.HasHadPeers && KnownMembers.GetAll(node.ReadModels).All(m => m.Host == node.Host);

    /// <summary>Returns whether either host lists the other among its seeds or known cluster members.</summary>
    public bool IsListed(Address peer, MembershipReport report) =>
        report.RecipientIsKnown || GetKnown().AddressSet.Contains(peer.ToString());

    /// <summary>Addresses where hosts of this cluster may be.</summary>
    public ImmutableArray<string> GetPeerAddresses() => GetKnown().Addresses;

    public IEnumerable<string> GetVoterAddresses() => GetAddresses(node.View.Current.Host.Voters);

    private IEnumerable<string> GetAddresses(ImmutableArray<HostId> hosts) =>
        KnownMembers
            .GetAll(node.ReadModels)
            .Where(m => m.Host != node.Host && m.Address.Length > 0 && hosts.Contains(m.Host))
            .Select(m => MembershipSettings.ToAkkaAddress(m.Address, cluster.SelfAddress));

    /// <summary>Cached, because a seed builds reports for all hosts of a large cluster at once.</summary>
    private KnownPeers GetKnown()
    {
        var known = KnownMembers.GetAll(node.ReadModels);
        return known == _known?.Source
            ? _known
            : _known = new(known, [.. known.Select(m => m.Host).Append(node.Host).Distinct()], [.. ToAddresses(known)]);
    }

    private IEnumerable<string> ToAddresses(ImmutableArray<KnownMember> known) =>
        known
            .Where(m => m.Address.Length > 0 && !(m.Host == node.Host && IsNew))
            .Select(m => MembershipSettings.ToAkkaAddress(m.Address, cluster.SelfAddress))
            .Concat(settings.Seeds)
            .Distinct()
            .Where(a => a != cluster.SelfAddress.ToString());

    /// <param name="vote">This host's vote for the host that should re-form the cluster, or default if none.</param>
    public SearchInput BuildSearchInput(HostId vote)
    {
        var own = Build(vote, null);
        var isRegistryShared = settings.HasResolver; // the registry's journal is in a database
        return new(own, IsStandalone ? [] : GetPeerAddresses(), MayForm: own.KnownHosts.Length > 0)
        {
            IsNew = IsNew,
            Target = settings.JoinTarget?.Address.ToString(),
            AwaitsContact =
                settings.JoinTarget is not null
                || node.View.Current.Host.Voters.Any(voter => voter != node.Host)
                || (
                    node.View.Current.Host.MustConfirm
                    && Ip.TryParse(cluster.SelfAddress.Host.Trim('[', ']'), out var ip)
                    && !ip.IsLoopback
                ),
            VoterAddresses = [.. GetAddresses(own.Voters)],
            IsBooting =
                !isRegistryShared
                && node.RebootedAt is { } boot
                && node.Clock.GetElapsedTime(boot) < ClusterSearch.FoundingDelay,
            IgnoresQuorum = settings.IgnoresQuorum,
            TieBreaker =
                settings.OwnsRegistry || IsOnlyVoter ? node.Host
                : isRegistryShared ? own.KnownHosts.Order().FirstOrDefault()
                : default,
        };
    }

    /// <param name="vote">This host's vote for the host that should re-form the cluster, or default if none.</param>
    /// <param name="recipient">The address of the peer that will receive the report, if any.</param>
    /// <param name="instance">The recipient's instance ID, or null if unknown.</param>
    public MembershipReport Build(HostId vote, Address? recipient, int? instance = null)
    {
        var (roster, models) = (_roster.Current, node.ReadModels);
        var (memory, catalogue) = (models.View.Current.Host.Cluster, models.Catalogue.Current);
        var members = roster.Self is null ? [] : roster.Members.RemoveAll(m => m.Host is null);
        var isAgent = roster.Self is { IsAgent: true };
        var (remembered, known, _) = GetKnown();
        var isFounder = settings.IsFounder(cluster.SelfAddress);
        var mayForm = remembered.IsEmpty ? memory is null && isFounder : !IsNew || isFounder;
        // A formerly standalone host reports the oldest possible state, so that it loses the election to hosts that are
        // re-forming their existing cluster.
        var (term, version) =
            IsNew && !IsMember
                ? (0, 0)
                : (settings.Placement.GetTermToReport(models.View.Current.Host, roster.Promotions), catalogue.Version);
        if (catalogue.Cluster != default && catalogue.Cluster != memory?.Id)
            version = 0; // a merge is in progress, and the catalogue is still the previous cluster's
        var hosts = mayForm ? known : [];
        var registry = members.IsEmpty ? default : roster.Registry?.Host ?? default;
        var recovering = registry == node.Host ? models.RecoveringHosts.Current : [];
        return new(node.Host, memory?.Id ?? default, term, version)
        {
            KnownHosts = recovering.IsEmpty ? hosts : [.. hosts.Union(recovering)],

            // An agent must not outrank the members through which hosts can join.
            ReachableCount = isAgent ? 1 : members.Count(m => m.IsReachable),
            IsAgent = isAgent,
            Referrals = isAgent ? [.. _roster.Uplinks.Select(a => a.ToString())] : [],
            Registry = registry,
            OldestMember = members.FirstOrDefault()?.Address.ToString() ?? "",
            Voters = memory?.Term == term ? memory.Voters : [],
            Vote = vote,
            IsAlone = known.Length == 1 && members.Length <= 1 && !roster.HasAgents,
            Roles = string.Join(' ', cluster.SelfRoles.Where(MemberRoles.MustMatch).Order(StringComparer.Ordinal)),
            IsPristine =
                known.Length == 1
                && catalogue.Revoked.IsEmpty
                && catalogue.Networks.IsEmpty
                && models.View.Current.Networks.IsEmpty,
            InstanceId = cluster.SelfUniqueAddress.Uid,
            RecipientIsKnown =
                !members.IsEmpty && recipient is not null && GetKnown().AddressSet.Contains(recipient.ToString()),
            RecipientIsMember = members.Any(m =>
                m.Address == recipient && m.Status != MemberStatus.Down && (instance is null || m.Id.Uid == instance)
            ),
        };
    }

    private sealed record KnownPeers(
        ImmutableArray<KnownMember> Source,
        ImmutableArray<HostId> Hosts,
        ImmutableArray<string> Addresses
    )
    {
        public HashSet<string> AddressSet { get; } = [.. Addresses];
    }
}
