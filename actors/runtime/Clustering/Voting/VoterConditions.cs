using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Clustering.Voting;

/// <summary>Reports why a cluster of three or more hosts lacks voters. Runs inside <see cref="VoterActor"/>.</summary>
internal sealed class VoterConditions(NodeContext node, bool keepsOneVoter)
{
    private const string Source = "voters";
    private const int MaxNames = 5;

    private (Roster? Roster, ImmutableHashSet<HostId> Hosts) _excluded = (null, []);

    /// <summary>The leader's last failure to add a voter that the group needs, or null.</summary>
    public (HostId Host, string Cause)? AddFailure { get; set; }

    public void Update(Roster roster, bool isLeading)
    {
        if (_excluded.Roster != roster)
            _excluded = (roster, VoterSurvey.FindExcluded(roster));
        AddFailure = isLeading ? AddFailure : null;
        var hosts = node.ReadModels.Catalogue.Current.Hosts;
        node.ReadModels.Reported.Set(
            Source,
            keepsOneVoter || hosts.Count < VoterPolicy.GroupSize
                ? []
                : [.. Evaluate(hosts.Count, [.. _excluded.Hosts.Where(hosts.ContainsKey)])]
        );
    }

    public void Clear() => node.ReadModels.Reported.Set(Source, []);

    private IEnumerable<HealthCondition> Evaluate(int hosts, List<HostId> excluded)
    {
        if (hosts - excluded.Count < VoterPolicy.GroupSize)
        {
            yield return HealthCondition.Warning(
                HealthCodes.TooFewVoters,
                $"the registry keeps one voter and cannot fail over: {hosts - excluded.Count} of {hosts} hosts may "
                    + $"vote, because ipvland.registry.may-vote is false on {Format(excluded)}",
                "Let three hosts vote, or set ipvland.registry.voters = 1 on every host to accept this."
            );
        }
        else if (AddFailure is var (host, cause))
        {
            yield return HealthCondition.Warning(
                HealthCodes.TooFewVoters,
                $"the registry needs another voter, but adding {Format([host])} failed ({cause})",
                "Run 'ipvlanctl doctor' on that host. The leader keeps trying."
            );
        }
    }

    private string Format(List<HostId> hosts)
    {
        var names = hosts.Select(h => KnownMembers.GetName(h, node.ReadModels)).Order(StringComparer.Ordinal);
        return string.Join(", ", names.Take(MaxNames))
            + (hosts.Count > MaxNames ? $" and {hosts.Count - MaxNames} more" : "");
    }
}
