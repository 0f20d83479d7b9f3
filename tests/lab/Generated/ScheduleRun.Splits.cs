using IpvlanActors.Tests.Lab.Generated.Hosts;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated;

// A promotion during a split, which creates a second registry.
internal sealed partial class ScheduleRun
{
    /// <summary>The other side must keep its registry, and nothing else may delay the reunion.</summary>
    private bool CanSecede(List<FaultyHost> group) =>
        IsCalm
        && _cluster.Database is null
        && _conditions.VoterSets.TrueForAll(voters => 2 * group.Count(h => voters.Contains(h.Name)) < voters.Count);

    private async Task Secede(List<FaultyHost> group, bool forgetsLast)
    {
        var (promoted, rest, holder) = (group[0], Members.Except(group).ToList(), _history.CreateTag());
        await Break(group, [.. _machines.Except(group)], isTwoWay: true);
        await Retry(async () => Assert.Empty((await promoted.Ctl.Cluster()).Registry));
        await Retry(() => promoted.Ctl.RunChecked("cluster promote"));
        (_wasPromoted, _isLinear) = (true, false);
        await Retry(async () => Assert.True(await rest[0].Client.ChangeAccess(holder, isRevoked: true), "No write."));
        if (forgetsLast)
        {
            // The new registry refuses the registration, and requests the host's report in the same step.
            await Retry(async () =>
                Assert.Contains((await group[^1].Ctl.Status()).Conditions, c =>
                    c.Text.Contains("the registry is recovering", StringComparison.Ordinal)
                )
            );
            await PowerOff([group[^1]]);
            await Forget(group[^1]);
        }

        await Heal();
        var running = Members.FindAll(m => m.IsOn);
        await Require("recovery", Bound.Reunion, () => FindDisagreement(running, holder));
        await Retry(() => _cluster.AssertSettled([.. running.Select(m => m.Lab)]));
        _conditions.VoterSets.Clear();
        RecordVoters(await promoted.Ctl.Cluster());
    }

    /// <param name="revoked">A name that the losing side has revoked.</param>
    private static async Task<string?> FindDisagreement(List<FaultyHost> hosts, string revoked)
    {
        var (expected, registries) = (hosts.Select(h => h.Name).ToHashSet(), new HashSet<string>());
        foreach (var host in hosts)
        {
            var (cluster, status) = (await host.Ctl.Cluster(), await host.Ctl.Status());
            var listed = cluster.Members.Select(m => m.Reachable ? m.Host : $"{m.Host} (unreachable)").ToList();
            if (!expected.SetEquals(listed))
                return $"{host.Name} lists {string.Join(", ", listed)}";
            if (registries.Add(cluster.Registry) && registries.Count > 1)
                return $"the hosts name the registries {string.Join(" and ", registries)}";
            if (status.Conditions.FirstOrDefault(c => c is { Severity: "error", Code: not "kernel" }) is { } error)
                return $"{host.Name} reports {error.Code}: {error.Text}";
        }

        foreach (var host in hosts)
        {
            if (!(await host.Ctl.Run("access ls")).Out.Contains(revoked, StringComparison.Ordinal))
                return $"{host.Name} has lost the revocation of {revoked}";
        }

        return null;
    }
}
