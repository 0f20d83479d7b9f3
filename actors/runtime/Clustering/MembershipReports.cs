using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Builds this host's membership reports and search inputs.</summary>
internal sealed class MembershipReports(NodeContext node, Cluster cluster, MembershipSettings settings)
{
    public bool IsMember => cluster.State.Members.Any(m => m.UniqueAddress == cluster.SelfUniqueAddress);

    /// <summary>No seeds are configured, and the registry has never moved to or from this host.</summary>
    private bool IsStandalone => settings.IsSingle && node.View.Current.Host is { IsReplaced: false, Promotion: null };

    private bool IsNew =>
        !node.View.Current.Host.HasHadPeers && KnownMembers.Of(node.ReadModels).All(m => m.Host == node.Host);

    /// <summary>Addresses where hosts of this cluster may be.</summary>
    public IEnumerable<string> Others() =>
        KnownMembers
            .Of(node.ReadModels)
            .Where(m => m.Address.Length > 0 && !(m.Host == node.Host && IsNew))
            .Select(m => MembershipSettings.AddressOf(m.Address, cluster.SelfAddress))
            .Concat(settings.Seeds)
            .Distinct()
            .Where(a => a != cluster.SelfAddress.ToString());

    /// <param name="promise">See <see cref="MembershipReport.Promise"/>.</param>
    public SearchFacts Facts(HostId promise)
    {
        var own = Report(promise, null);
        var isAnywhere = settings.HasResolver; // the registry's journal is in a database
        return new(own, IsStandalone ? [] : [.. Others()], MayForm: own.Known.Length > 0)
        {
            IsNew = IsNew,
            IgnoresQuorum = settings.IgnoresQuorum,
            TieBreaker =
                settings.OwnsRegistry ? node.Host
                : isAnywhere ? own.Known.Order().FirstOrDefault()
                : default,
        };
    }

    /// <param name="promise">See <see cref="MembershipReport.Promise"/>.</param>
    /// <param name="to">The recipient.</param>
    /// <param name="instance">The recipient's instance ID, or null if unknown.</param>
    public MembershipReport Report(HostId promise, Address? to, int? instance = null)
    {
        var (state, models) = (cluster.State, node.ReadModels);
        var (memory, catalogue) = (models.View.Current.Host.Cluster, models.Catalogue.Current);
        var members = IsMember ? state.Members.Where(m => MemberRoles.HostOf(m) is not null).ToList() : [];
        var remembered = KnownMembers.Of(models);
        var isFounder = settings.IsFounder(cluster.SelfAddress);
        var mayForm = remembered.IsEmpty ? memory is null && isFounder : !IsNew || isFounder;
        // Counters from standalone use must not outrank those of hosts that are re-forming their cluster.
        var (term, version) = IsNew && !IsMember ? (0, 0) : (memory?.Term ?? 0, catalogue.Version);
        if (catalogue.Cluster != default && catalogue.Cluster != memory?.Id)
            version = 0; // a merge is in progress, and the catalogue is still the previous cluster's
        ImmutableArray<HostId> known = [.. remembered.Select(m => m.Host).Append(node.Host).Distinct()];
        return new(node.Host, memory?.Id ?? default, term, version)
        {
            Known = mayForm ? known : [],
            Reached = members.Count(m => !state.Unreachable.Contains(m)),
            Registry =
                members.Count > 0 && MemberRoles.RegistryOf(state) is { } on
                    ? MemberRoles.HostOf(on) ?? default
                    : default,
            Eldest = members.Count > 0 ? members.Aggregate((a, b) => b.IsOlderThan(a) ? b : a).Address.ToString() : "",
            RegistryMachine = memory?.Term == term ? memory.RegistryMachine : "",
            Promise = promise,
            IsAlone = known.Length == 1 && members.Count <= 1,
            Roles = string.Join(' ', cluster.SelfRoles.Where(MemberRoles.MustMatch).Order(StringComparer.Ordinal)),
            IsBare =
                known.Length == 1
                && catalogue.Revoked.IsEmpty
                && catalogue.Networks.IsEmpty
                && models.View.Current.Networks.IsEmpty,
            InstanceId = cluster.SelfUniqueAddress.Uid,
            ListsYou = members.Count > 0 && to is not null && Others().Contains(to.ToString()),
            CountsYou = members.Any(m =>
                m.Address == to
                && m.Status != MemberStatus.Down
                && (instance is null || m.UniqueAddress.Uid == instance)
            ),
        };
    }
}
