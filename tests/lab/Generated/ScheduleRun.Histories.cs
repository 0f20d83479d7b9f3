using System.Diagnostics;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Generated.Histories;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of what was recorded: the clients' requests, the journals and the kernels' routes.
internal sealed partial class ScheduleRun
{
    /// <summary>Long enough to include writes that follow the reconciler's one-second timers.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(2);

    private readonly RegistryStreams _streams = new();
    private int _initialRecoveries;

    /// <summary>
    /// Whether any network has sent packets through a tunnel, whose next hops are no host's addresses.
    /// </summary>
    private bool _hasUsedTunnels;

    private int Recoveries => _streams.Events.OfType<RegistryDoubted>().Count();

    private async Task RequireService()
    {
        var (limit, waited) = (GetLimit(Bound.Outage), Stopwatch.StartNew());
        if (!await WaitForService(limit))
            throw new LabException($"The registry served no client for {limit.TotalSeconds} s.");
        RecordWait("service to clients", Bound.Outage, waited.Elapsed);
    }

    /// <summary>Waits until the registry has acknowledged several new writes, and then a read.</summary>
    private async Task<bool> WaitForService(TimeSpan duration)
    {
        for (var start = _history.Now; _history.Now - start < duration; await Task.Delay(100))
        {
            var written = _history
                .Operations.Where(o => o is { Kind: OperationKind.Swap, End: not null } && o.Start > start)
                .ElementAtOrDefault(3);
            if (_history.Listings.Any(l => l.Start > written?.End))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Waits until every voter stores new writes, and compares their streams. The first write may arrive in the copy
    /// that precedes a seat. The second proves the seat, and that each voter has witnessed the others' disks.
    /// </summary>
    private async Task Synchronize()
    {
        if (_cluster.Database is not null || !Members.TrueForAll(_conditions.MustWork))
            return;
        for (var write = 0; write < 2; write++)
        {
            var holder = _history.CreateTag();
            await Retry(async () =>
                Assert.True(await Members[0].Client.ChangeAccess(holder, isRevoked: true), "The write failed.")
            );
            await Retry(async () =>
            {
                var status = await Members[0].Ctl.Cluster();
                var voters = Members.Where(m => status.Voters.Contains(m.Name) || GetLeader(status) == m.Name);
                var copies = voters.ToDictionary(v => v.Name, v => v.ReadRegistry());
                Assert.All(copies, copy =>
                    Assert.True(
                        copy.Value.Exists(e => (e.Event as AccessRevoked)?.Holder == holder),
                        $"{copy.Key} lacks a write."
                    )
                );
                foreach (
                    var text in copies.Where(_ => write == 1 && _isLinear).SelectMany(c => _streams.Add(c.Key, c.Value))
                )
                {
                    Report(new("registry", text));
                }
            });
        }
    }

    private async Task CheckHistory()
    {
        if (!_isLinear)
            return;
        foreach (var member in Members.Where(_ => _schedule.Has(Traits.Load)))
        {
            await Require("liveness", Bound.Failover, async () =>
                await member.Client.ReadAll() ? null : $"{member.Name} reads nothing from the registry"
            );
        }

        await Synchronize();
        Counts["requests"] = _history.Operations.Count();
        List<string> violations =
        [
            .. FindLinearizabilityViolations(hasStreams: true),
            .. _cluster.Database is null ? _streams.FindLostClaims(_history.Operations) : [],
            .. _streams.FindDoubleGrants(),
            .. _streams.Events.OfType<RegistryDoubted>().Skip(_initialRecoveries).Select(e => $"forced recovery: {e}"),
        ];
        foreach (var text in violations)
            Report(new("registry", text));
        if (violations.Count > 0)
            LogNetworkHistory();
        _isLinear = violations.Count == 0; // Later rounds would only repeat them.
    }

    /// <summary>Logs the clients' writes to networks next to what the registry has recorded.</summary>
    private void LogNetworkHistory()
    {
        var writes = _history
            .Operations.Select(o => (Write: o, Error: ""))
            .Concat(_history.Refused)
            .Where(w => w.Write.Key.StartsWith(RegistryClient.NetworkKeys, StringComparison.Ordinal))
            .OrderBy(w => w.Write.Start)
            .Select(w => $"{w.Write.Key}: {w.Write} {w.Error}");
        Log($"-- writes to networks, in seconds since {_history.StartedAt:O}\n{string.Join('\n', writes)}");
        var events =
            from stored in _streams.Stored
            where stored.Event is NetworkNameReserved or NetworkNameFreed or NetworkCreated or NetworkRemoved
            select $"{stored.Stream} {stored.Number} {JournalJson.WriteLine(stored.Event!)}";
        Log($"-- the registry's events\n{string.Join('\n', events)}");
    }

    /// <summary>Leaves out tokens once a clock step may have expired them.</summary>
    /// <param name="hasStreams">Whether the voters' streams are current. Claims need their releases.</param>
    private IEnumerable<string> FindLinearizabilityViolations(bool hasStreams)
    {
        var operations = _history
            .Expand()
            .Where(o =>
                !(HasRun(Act.StepClock) && o.Key.StartsWith(RegistryClient.TokenKeys, StringComparison.Ordinal))
            )
            .Where(o => hasStreams || o.Kind != OperationKind.Claim);
        return _isLinear && _cluster.Database is null
            ? Linearizability.FindViolations(operations.Concat(_streams.GetReleases()))
            : [];
    }

    /// <summary>Whether the journals alone tell which host owns each route's prefix and next hop.</summary>
    private bool CanJudgeRoutes => _isLinear && _cluster.Database is null && !_hasUsedTunnels;

    private async Task CheckRoutes()
    {
        if (!CanJudgeRoutes)
            return;
        await Require(Bound.Review, async () =>
            SteadyStateInvariants.Check(await _recorder.TakeSnapshot(keep: false), _recorder.GetHistories())
        );
    }

    /// <summary>
    /// Checks a quiet period and all evidence. Then removes everything, which must leave nothing behind.
    /// </summary>
    private async Task CheckEnd()
    {
        _watch.Dispose();
        foreach (var violation in Checker.Check(await RecordQuietPeriod() ?? _recorder.GetEvidence()).Where(Applies))
            Report(violation);
        foreach (
            var problem in Members.SelectMany(m =>
                JournalCheck.Run(m.Daemon.Journal).Checks.SelectMany(c => c.Problems)
            )
        )
        {
            Report(new("journal", problem));
        }

        if (Violations.Count > 0 || _schedule.Has(Traits.Docker))
            return;
        await CheckUndo();
        await Require("left behind", Bound.Detection, async () =>
        {
            foreach (var host in Members)
                await RemoveEndpoints(host, _ => true);
            foreach (var network in await Members[0].Ctl.Networks())
                await Members[0].Ctl.Send(HttpMethod.Delete, $"v1/networks/{network.Id}");
            var views = await Task.WhenAll(Members.Select(host => host.Lab.Namespace.Snapshot()));
            return views.SelectMany(view => view.AllState.Except(view.ForeignState)).FirstOrDefault()
                ?? (await Task.WhenAll(Members.Select(FindServiceRemnant))).OfType<string>().FirstOrDefault();
        });

        // Docker changes the host's links, and the other invariants rely on the registry's history.
        bool Applies(Violation violation) =>
            violation.Invariant switch
            {
                "I6" => !_schedule.Has(Traits.Docker),
                "I2" or "acknowledged" => _isLinear && _cluster.Database is null,
                "I3" or "I4" or "I5" => CanJudgeRoutes,
                "I8" => CanJudgeRoutes || violation.Evidence.Contains("wrote to its kernel", StringComparison.Ordinal),
                _ => true,
            };
    }

    /// <summary>
    /// Records a period in which no journal grows, so that the daemons must not write to their kernels. Hosts return
    /// idle blocks for some time after the last step, so the final kernels and journals are read within that period.
    /// </summary>
    /// <returns>All evidence, or null if there was no such period.</returns>
    private async Task<Evidence?> RecordQuietPeriod()
    {
        Evidence? result = null;
        await Require("I8", Bound.Detection, async () =>
        {
            var events = await CountEvents();
            await Task.WhenAll(Members.Select(Reconcile)); // Lets pending kernel writes finish.
            var (from, writes) = (DateTimeOffset.UtcNow, await Task.WhenAll(Members.Select(CountKernelWrites)));
            while (DateTimeOffset.UtcNow - from < QuietPeriod)
                await Task.WhenAll(Members.Select(Reconcile).Append(Task.Delay(QuietPeriod / 4)));
            await Task.WhenAll(Members.Select(Reconcile));
            var (until, later) = (DateTimeOffset.UtcNow, await Task.WhenAll(Members.Select(CountKernelWrites)));
            var settled = await _recorder.TakeSnapshot(settled: true, keep: false);
            var evidence = _recorder.GetEvidence();
            if (await CountEvents() != events)
                return "the journals keep growing";
            result = evidence with
            {
                Observations = evidence.Observations.Add(settled),
                QuietTimes = [new(from, until)],
            };
            // The monitor sees neither containers nor nftables.
            foreach (var host in Members.Where((_, index) => later[index] != writes[index]))
                Report(new("I8", $"the metrics of {host.Name} count kernel changes in steady state"));
            return null;
        });
        return result;

        async Task<long> CountEvents() =>
            (await Task.WhenAll(Members.Select(m => m.Ctl.Status()))).Sum(s => s.JournalEvents);
    }

    private static async Task<string> CountKernelWrites(FaultyHost host) =>
        string.Concat(
            (await host.Lab.ReadWebPage("/metrics"))
                .Split('\n')
                .Where(line => line.StartsWith("ipvland_reconcile_writes", StringComparison.Ordinal))
                .Select(line => $"{line.Split(' ')[1]} ")
        );

    /// <summary>Triggers a reconciliation and waits until its kernel changes, if any, have been recorded.</summary>
    private async Task Reconcile(FaultyHost host)
    {
        const string Marker = "203.0.113.1/24";
        var before = 0L;
        // The metrics port opens after the daemon reports that it is ready.
        await Eventually.Holds(async () => before = await host.Lab.CountReconciliations(), seconds: 10);
        await host.Lab.Namespace.Ip($"addr add {Marker} dev others");
        await Eventually.Holds(
            async () => Assert.True(await host.Lab.CountReconciliations() > before, "No reconciliation ran."),
            seconds: 10
        );
        var since = DateTimeOffset.UtcNow;
        await host.Lab.Namespace.Ip($"addr del {Marker} dev others");
        await Eventually.IsTrue(
            () => _recorder.HasSeenDeletion(host, Marker, since),
            $"'ip monitor' on {host.Name} stopped reporting changes.",
            seconds: 10
        );
    }
}
