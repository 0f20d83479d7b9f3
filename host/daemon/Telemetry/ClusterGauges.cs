using System.Diagnostics.Metrics;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The gauges of the registry's voters, and of changes that other hosts have not applied.</summary>
/// <param name="usesDatabase">Whether the registry is in PostgreSQL, and so has no voters.</param>
internal sealed class ClusterGauges(ReadModels models, bool usesDatabase)
{
    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "ipvland.registry.voters",
            () => ObserveVoters(v => v.Names.Length),
            "{host}",
            "Hosts that store the registry's journal. Absent with PostgreSQL."
        );
        meter.CreateObservableGauge(
            "ipvland.registry.failure_tolerance",
            () => ObserveVoters(v => v.FailureTolerance),
            "{host}",
            "How many more voters may fail. Negative without a majority, and absent with PostgreSQL."
        );
        meter.CreateObservableGauge(
            "ipvland.registry.election",
            ObserveElection,
            "{election}",
            "The number of the election that the registry's leader has won. Absent with fewer than two voters."
        );
        meter.CreateObservableGauge(
            "ipvland.registry.voter_lag",
            ObserveLag,
            "{entry}",
            "Log entries that a responding voter lacks. Only the leader reports it."
        );
        meter.CreateObservableGauge(
            "ipvland.changes.pending",
            ObservePending,
            "{host}",
            "Hosts on which the last change of the rules, revocations or networks is not known to be in force."
        );
    }

    private IEnumerable<Measurement<int>> ObserveVoters(Func<VoterSummary, int> select) =>
        VoterSummary.Of(models, usesDatabase) is { } voters ? [new(select(voters))] : [];

    private IEnumerable<Measurement<long>> ObserveElection() =>
        models.Election.Current is > 0 and var election && models.View.Current.Host.Voters.Length > 1
            ? [new(election)]
            : [];

    private IEnumerable<Measurement<long>> ObserveLag() =>
        from voter in models.Cluster.Current.IsRegistryHere ? models.VoterLag.Current : []
        select new Measurement<long>(voter.Value, Tags.Host(KnownMembers.GetName(voter.Key, models)));

    private IEnumerable<Measurement<int>> ObservePending() =>
        from part in Enum.GetValues<ConfigurationPart>()
        select new Measurement<int>(
            models.Rollout.FindPending(part, models.Rollout.Desired).Count,
            Tags.Part(part.ToString().ToLowerInvariant())
        );
}
