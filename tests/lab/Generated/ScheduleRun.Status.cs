using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Plan;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of what status reports while faults last.
internal sealed partial class ScheduleRun
{
    /// <summary>The claims that were still waiting for their reply when status explained why.</summary>
    private readonly ConcurrentBag<Task> _openClaims = [];

    /// <summary>A host that need not work must either work anyway, or report the cause in its status.</summary>
    private async Task<bool> RequireExplanation(FaultyHost host)
    {
        if (!host.IsMember) // A clone must not allocate from the blocks of its original.
            Log($"join on the clone {host.Name}: {(await host.Workload.Join(ContainerWorkload.Flat)).Error ?? "done"}");
        if (host.Damage.Contains(Act.Lose))
            return true;
        var (expected, shown) = (_conditions.GetExplanations(host), new List<string>());
        Task<(WorkloadContainer? Container, string? Error)>? claim = null;
        string? error = null;
        var holds = await Require("untruthful", Bound.Failover, async () =>
        {
            if (claim is { IsCompleted: true })
            {
                if ((error = (await claim).Error) is null)
                    return null;
                claim = null;
            }

            if (await Explains())
                return null;
            claim ??= ClaimNewBlock(host);
            return $"{host.Name} reports [{string.Join(' ', shown)}] and none of [{string.Join(' ', expected)}], "
                + $"but claims no block: {error ?? "no reply"}";
        });
        if (claim is not null)
            _openClaims.Add(claim);
        return holds;

        async Task<bool> Explains()
        {
            shown = [.. (await host.Ctl.Status()).Conditions.Select(c => c.Code).Distinct()];
            if (!shown.Intersect(expected).Any())
                return false;
            Log($"{host.Name} reports {string.Join(' ', shown)}");
            Count("explained failures", 1);
            return true;
        }
    }

    /// <summary>Finds a condition that blames a disk, a clock or a database which has had no fault.</summary>
    private async Task<string?> FindUnfounded(FaultyHost host)
    {
        var unfounded = (await host.Ctl.Status()).Conditions.FirstOrDefault(c =>
            c.Code switch
            {
                "disk" or "disk-full" or "journal-unwritable" => !HasRunInRound(Act.Fill, Act.Stall, Act.Slow),
                "disk-hung" => !HasRunInRound(Act.Stall, Act.Slow),
                "clock" => !HasRun(Act.StepClock),
                "database" or "database-setup" or "database-lost-commits" => _cluster.Database is null,
                _ => false,
            }
        );
        return unfounded is null ? null : $"{host.Name} reports {unfounded.Code} without a cause: {unfounded.Text}";

        bool HasRunInRound(params Act[] acts) => _steps.Exists(step => acts.Contains(step.Act));
    }

    private static bool NamesFailedVoter(NodeStatus status, FaultyHost voter) =>
        status.Conditions.Any(c =>
            (c.Code is "voter-missing" or "host-unreachable" || (c.Code == "host-disk" && voter.HasHungDisk))
            && Regex.IsMatch(c.Text, $@"\b{voter.Name}\b")
        );

    /// <summary>Voters are always in contact, so each notices a broken path to another.</summary>
    private async Task<string?> CheckBrokenPaths(FaultyHost host, List<FaultyHost> working)
    {
        var voters = (await host.Ctl.Cluster()).Voters;
        var other = working.Find(w => voters.Contains(w.Name) && _conditions.IsCut(host, w));
        return
            other is not null
            && voters.Contains(host.Name)
            && !(await host.Ctl.Status()).Conditions.Any(c =>
                c.Code is "path-broken" or "host-unreachable"
                && c.Text.Contains($"host {other.Name} ", StringComparison.Ordinal)
            )
            ? $"{host.Name} does not report its broken path to {other.Name}"
            : null;
    }

    private async Task<string?> CheckTolerance(FaultyHost host, int workingHosts)
    {
        var status = await host.Ctl.Cluster();
        var failed = Members.Find(m =>
            status.Voters.Contains(m.Name) && (!m.Responds || m.Faults.Contains(Act.Unplug))
        );
        return status.FailureTolerance > 0 && failed is not null
                ? $"{host.Name} reports that a failure is tolerated, but the voter {failed.Name} has failed"
            : status.FailureTolerance > 0
            && Members.Count == 3
            && Members.Exists(a => Members.Exists(b => _conditions.IsCut(a, b)))
                ? $"{host.Name} reports that a failure is tolerated, but two voters depend on the third"
            : failed is not null && !NamesFailedVoter(await host.Ctl.Status(), failed)
                ? $"{host.Name} does not report the failure of the voter {failed.Name}"
            : workingHosts >= 3 && _cluster.CanHaveVoters && status.Voters.Count < 3
                ? $"{host.Name} lists {status.Voters.Count} voters, although {workingHosts} hosts work"
            : null;
    }
}
