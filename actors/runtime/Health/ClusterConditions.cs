using IpvlanActors.Domain.Clustering;
using static IpvlanActors.Runtime.HealthCondition;

namespace IpvlanActors.Runtime.Health;

/// <summary>Conditions of the registry, its database and the cluster's members.</summary>
internal static class ClusterConditions
{
    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models) =>
        CheckRegistration(models).Concat(CheckDatabase(models)).Concat(CheckMembers(models));

    private static IEnumerable<HealthCondition> CheckRegistration(IClusterModels models)
    {
        var registration = models.Registration.Current;
        if (registration.IsPending || registration.Refusal is { Code: RefusalCodes.RegistryUnreachable })
        {
            if (models.Cluster.Current.Registry is not { } registry)
                yield break; // The membership checks below report the cause.
            yield return Error(
                HealthCodes.RegistryUnavailable,
                $"the registry at {registry} {(registration.IsPending ? "has not responded yet" : "does not respond")}"
                    + ", so networks cannot be changed and blocks cannot be allocated",
                "If this persists, run 'ipvlanctl doctor' on that host."
            );
        }
        else if (registration.Refusal is { } refusal && !models.IsFenced)
        {
            yield return Error(
                registration.IsRegistryAvailable ? HealthCodes.RegistrationRefused : HealthCodes.RegistryUnavailable,
                refusal.Text
            );
        }
    }

    /// <summary>
    /// Checks the database on the registry's host. Other hosts learn of an outage when they next register.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckDatabase(IClusterModels models)
    {
        var database = models.Database.Current;
        if (database.Problem.Length > 0)
        {
            yield return Error(
                HealthCodes.Database,
                $"the registry's {database.Problem}",
                "Bring the database online. Until then, containers keep running and hosts allocate addresses from "
                    + "their own blocks."
            );
        }

        if (database.Advice.Length > 0)
            yield return Error(HealthCodes.DatabaseSetup, database.Advice);
        if (models.LostCommits is { Details: var lost })
        {
            yield return Error(
                HealthCodes.DatabaseLostCommits,
                $"the registry's database has lost commits ({lost})",
                "Keep all hosts running. The registry must collect their state before it accepts changes again."
            );
        }
    }

    private static IEnumerable<HealthCondition> CheckMembers(IClusterModels models)
    {
        if (models.View.Current.Host.Mode is Domain.Hosts.RegistryMode.Replaced)
        {
            yield return Error(
                HealthCodes.RegistryReplaced,
                "ipvland.cluster.registry = true is set on this host, but another host has taken over the registry",
                "Set it to false and restart ipvland. To move the registry here instead, run 'ipvlanctl cluster "
                    + "promote'."
            );
        }

        // Promoting this host or forgetting the others would do harm if this host is the one that is cut off.
        var cluster = models.Cluster.Current;
        var caution =
            cluster.Members.Any(m => !m.IsSelf) && cluster.Members.All(m => m.IsSelf || !m.Reachable)
                ? "This host reaches no other host, so it may be disconnected or revoked. First run "
                    + "'ipvlanctl status' on another host. "
                : "";
        var voters = VoterSummary.OfGroup(models);
        if (cluster.Problem is { } problem)
        {
            yield return Error(HealthCodes.Cluster, problem);
        }
        else if (cluster is { Registry: null, Members.IsEmpty: true })
        {
            yield return Error(
                HealthCodes.RegistryMissing,
                "this host has not connected to its cluster yet, so networks cannot be created",
                "If this persists, run 'ipvlanctl doctor'."
            );
        }
        else if (voters is not null)
        {
            var revoked = voters.Missing.FirstOrDefault(name => FindRevocation(name, models) is not null);
            if (CheckLeader(voters, hasLeader: cluster.Registry is not null, caution, revoked) is { } leaderless)
                yield return leaderless;
        }
        else if (cluster.Registry is null)
        {
            yield return Error(
                HealthCodes.RegistryMissing,
                "no cluster member is running the registry, so networks cannot be created",
                caution
                    + "Start the registry's host: the most recently promoted host or, if there is none, the host with "
                    + "ipvland.cluster.registry = true, or the first seed. If it is permanently gone, run "
                    + "'ipvlanctl cluster promote' on one other host."
            );
        }

        if (voters is { Missing.IsEmpty: false } && (cluster.Problem is not null || !cluster.Members.IsEmpty))
            yield return DescribeMissing(voters);

        foreach (var member in cluster.Members.Where(m => m.IsOutdated))
        {
            var text = HostVersions.DescribeOutdated(member.Address, member.Version);
            yield return Warning(HealthCodes.HostOutdated, text, HostVersions.Advice);
        }

        foreach (var member in cluster.Members.Where(m => m is { OlderDuplicate: not null, IsSelf: false }))
        {
            yield return Error(
                HealthCodes.HostDuplicated,
                $"the member at {member.Address} is ignored because it has the same host ID as "
                    + $"{NodeProblems.GetMemberName(member, models)} at {member.OlderDuplicate}. Its data directory "
                    + "was copied from that host",
                $"A copy takes a new identity once it reaches its original. If this persists, stop ipvland at "
                    + $"{member.Address}."
            );
        }

        foreach (var member in cluster.Members.Where(m => m is { Via: not null, Reachable: true }))
        {
            var via = cluster.Members.FirstOrDefault(m => m.Address == member.Via);
            var viaName = via is null ? member.Via : NodeProblems.GetMemberName(via, models);
            yield return Warning(
                HealthCodes.PathBroken,
                $"this host cannot connect to host {NodeProblems.GetMemberName(member, models)} at {member.Address}, "
                    + $"so their cluster traffic goes through {viaName}",
                "Check the links, firewalls and MTU between the two hosts. Traffic between their containers takes no "
                    + "detour, so test it with 'ipvlanctl trace'."
            );
        }

        if (voters is { Intermediary: { } intermediary, Missing.IsEmpty: true })
        {
            yield return Warning(
                HealthCodes.PathBroken,
                $"two of the registry's voters have no direct connection, so it does not tolerate the failure of "
                    + $"{intermediary}",
                $"Run 'ipvlanctl status' on {string.Join(" or ", voters.Names.Remove(intermediary))}."
            );
        }

        foreach (var member in cluster.Members.Where(m => !m.Reachable || m.Rejection is not null))
        {
            var name = NodeProblems.GetMemberName(member, models);
            var revoked = FindRevocation(name, models);
            yield return Error(
                HealthCodes.HostUnreachable,
                $"host {name} at {member.Address} is unreachable. It loses its routes only if its next hops are dead",
                revoked is not null
                        ? $"Its access is revoked. Run 'ipvlanctl cluster forget {name}' to remove it, or 'ipvlanctl "
                            + $"access allow {revoked}' to readmit it."
                    : member.Rejection is { } rejection ? $"This host rejected it: {rejection}"
                    : cluster.Members.FirstOrDefault(m => m.Reachable && m.OlderDuplicate == member.Address) is { } twin
                        ? $"It now answers at {twin.Address}. If this persists, run 'ipvlanctl status' there."
                    : $"{caution}Check that host. If it is permanently gone, run 'ipvlanctl cluster forget {name}'."
            );
        }
    }

    private static string? FindRevocation(string host, IClusterModels models) =>
        models.Catalogue.Current.Revoked.Keys.FirstOrDefault(holder => HostNames.Match(holder, host));

    /// <param name="revoked">A missing voter that is revoked, and so cannot return, or null.</param>
    private static HealthCondition? CheckLeader(VoterSummary voters, bool hasLeader, string caution, string? revoked)
    {
        if (voters.FailureTolerance < 0)
        {
            return Error(
                HealthCodes.RegistryMissing,
                $"the registry needs a majority of its voters ({string.Join(", ", voters.Names)}), so networks cannot "
                    + "be changed and blocks cannot be allocated",
                caution
                    + Advise("Start or reconnect", voters.Missing)
                    + Advise("Repair the disk of", voters.Failed)
                    + (
                        2 * voters.Missing.Length >= voters.Names.Length
                            ? "Run 'ipvlanctl cluster promote' on one host only if most voters are permanently lost."
                            : "The registry then continues by itself."
                    )
            );
        }

        return hasLeader
            ? null
            : Error(
                HealthCodes.RegistryMissing,
                $"the registry's voters ({string.Join(", ", voters.Names)}) have not elected a leader yet",
                "An election takes a few seconds. If this persists, "
                    + (
                        voters.Missing.IsEmpty ? "run 'ipvlanctl doctor' on the voters."
                        : revoked is not null
                            ? $"run 'ipvlanctl cluster promote' on a voter that was not restored, because {revoked} is "
                                + "revoked."
                        : $"start or reconnect {string.Join(" or ", voters.Missing)}: a voter whose journal was "
                            + "copied or restored may have to catch up before it votes."
                    )
            );
    }

    private static string Advise(string action, ImmutableArray<string> hosts) =>
        hosts.IsEmpty ? "" : $"{action} {string.Join(" or ", hosts)}. ";

    private static HealthCondition DescribeMissing(VoterSummary voters) =>
        Warning(
            HealthCodes.VoterMissing,
            $"{voters.Missing.Length} of the registry's {voters.Names.Length} voters cannot be reached "
                + $"({string.Join(", ", voters.Missing)})"
                + (voters.FailureTolerance == 0 ? ", so the registry tolerates no further failure" : ""),
            voters.FailureTolerance < 0
                ? "Start or reconnect them."
                : "Start or reconnect that host. Otherwise another host replaces it, if the cluster has one to spare."
        );
}
