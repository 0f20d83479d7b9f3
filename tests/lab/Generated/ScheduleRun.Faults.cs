using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Generated.Traffic;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The faults, and the steps that administer a single host.
internal sealed partial class ScheduleRun
{
    private static readonly int[] ClockSteps = [-200, -1, 3, 200, 200, 400, 9_000];

    /// <summary>The result of a step that does not apply in the current state.</summary>
    private static readonly Task Impossible = Task.FromResult(Skipped);

    private async Task<string> Apply(Step step, List<FaultyHost> hosts)
    {
        var (others, outcome) = (_machines.Except(hosts).ToList(), "");
        await (
            step.Act switch
            {
                Act.Cut => Break(hosts, others, isTwoWay: true),
                Act.Mute => Break(hosts, others),
                Act.Deafen => Break(others, hosts),
                Act.Split => Break(hosts[..1], hosts[1..], isTwoWay: true),
                Act.OneWay => Break(hosts[..1], hosts[1..]),
                Act.SplitDaemons => Break(hosts[..1], hosts[1..], isTwoWay: true, port: ClusterPort),
                Act.BlackHole => Break(hosts[..1], hosts[1..], isTwoWay: true, port: ClusterPort, largerThan: 500),
                Act.Lossy => Break(hosts, others, isTwoWay: true, percent: step.Number),
                Act.Secede => TrySecede(),
                Act.Heal => Heal(),
                Act.Start => StartAll(hosts),
                Act.PowerOff => PowerOff(hosts),
                Act.Add => Add(hasRunStandalone: step.Number % 2 == 1, hasOwnCluster: step.Number % 4 == 3),
                Act.FailOver => FailOver(step.Number),
                Act.Check => CheckDuringFaults(),
                Act.Wait => Task.Delay(TimeSpan.FromSeconds(step.Number)),
                Act.Serve => RequireService(),
                Act.Try => WaitForService(TimeSpan.FromSeconds(step.Number)),
                Act.Sync => Synchronize(),
                Act.Seat => RequireHealthyVoters(),
                _ => ApplyToEach(),
            }
        );
        return outcome;

        Task TrySecede()
        {
            outcome = CanSecede(hosts) ? "" : Skipped;
            return outcome == Skipped
                ? Impossible
                : Secede(hosts, forgetsLast: step.Number % 2 == 1 && hosts.Count > 1);
        }

        async Task ApplyToEach()
        {
            foreach (var host in hosts)
            {
                var change = Apply(step.Act, host, step.Number);
                outcome += change == Impossible ? $"{Skipped} on {host.Name} " : "";
                await change;
            }
        }
    }

    private Task Apply(Act act, FaultyHost host, int number) =>
        act switch
        {
            Act.Destroy => Destroy(host),
            Act.Forget when !host.IsOn => Forget(host),
            Act.Revert when host.Disk is { HasSnapshot: true } => Revert(host),
            Act.Restore when host.Backups.Count > 0 => Restore(host, number),
            _ when !host.IsOn => Impossible,
            Act.Stop => host.Stop(),
            Act.Kill => host.Kill(),
            Act.Pause when host.ShouldRun && host.Faults.Add(act) => host.Daemon.SetSuspended(true),
            Act.Stall when host.Disk is not null && host.Faults.Add(act) => host.Disk.Stall(),
            Act.Slow => Task.FromResult(host.SyncDelay = TimeSpan.FromMilliseconds(number)),
            Act.StepClock => StepClock(host, ClockSteps[number % ClockSteps.Length]),
            Act.Unplug when Disturb(host, act) => _cluster.SetConnected(host.Lab, false),
            Act.LoseParent when Disturb(host, act) => DeleteParent(host),
            Act.Lose => Lose(host),
            _ when host.HasHungDisk
                    || host.Faults.Overlaps([Act.Pause, Act.LoseParent])
                    || host.SyncDelay.TotalSeconds > 1 => Impossible,
            Act.Restart => Restart(host, isKilled: number % 2 == 0),
            _ when host.Faults.Contains(Act.Fill) => Impossible,
            Act.Upgrade => Restart(host, isKilled: false, Machine.BinDirectory),
            Act.Reboot => Reboot(host, savesFirewall: number % 2 == 1),
            Act.Flap => Flap(host),
            Act.Fill when host.Disk is not null => Fill(host),
            Act.Snapshot when host.Disk is not null && IsCalm => host.Disk.TakeSnapshot(),
            Act.Clone when host.Disk is not null => Clone(host, hasSameIds: number % 2 == 1 && IsCalm),
            Act.Backup => Backup(host),
            _ when !host.ShouldRun => Impossible,
            Act.Reload => ReloadFirewall(host),
            Act.Meddle => Meddle(host, number),
            Act.Misfit => Misconfigure(host),
            Act.Compact => Compact(host),
            Act.Flicker when !host.Faults.Contains(Act.Unplug) => Flicker(host, number),
            Act.Promote when IsCalm || _conditions.MustWork(host) => Promote(host, mayFail: !IsCalm),
            Act.Leave when IsCalm || _conditions.MustWork(host) => Leave(host),
            Act.Recreate when IsCalm => Recreate(host),
            Act.Renumber when IsCalm || (IsEnrolled && !host.Faults.Contains(Act.Unplug)) => Renumber(host, number),
            _ => Impossible,
        };

    private bool Disturb(FaultyHost host, Act fault)
    {
        _conditions.Disturbed.Add(host.Name);
        return host.Faults.Add(fault);
    }

    private Task Break(
        List<FaultyHost> senders,
        List<FaultyHost> receivers,
        bool isTwoWay = false,
        int? port = null,
        int percent = 100,
        int largerThan = 0
    )
    {
        var paths = senders
            .SelectMany(s => receivers.Select(r => new BrokenPath(s.Lab, r.Lab, port, percent, largerThan)))
            .ToList();
        _conditions.BrokenPaths.AddRange([
            .. paths,
            .. paths.Where(_ => isTwoWay).Select(p => p with { From = p.To, To = p.From }),
        ]);
        if (port is null)
        {
            _conditions.Disturbed.UnionWith(
                (senders.Count < receivers.Count ? senders : receivers).Select(h => h.Name)
            );
        }

        return _cluster.SetBrokenPaths(_conditions.BrokenPaths);
    }

    private async Task Heal()
    {
        _conditions.BrokenPaths.Clear();
        await _cluster.SetBrokenPaths([]);
        foreach (var host in _machines.Where(m => m.IsOn))
        {
            if (host.Faults.Remove(Act.Unplug))
                await _cluster.SetConnected(host.Lab, true);
            if (host.Faults.Remove(Act.LoseParent))
                await Configure(host);
        }
    }

    /// <summary>Boots the machines one at a time, because the wiring is not thread-safe.</summary>
    private static async Task StartAll(List<FaultyHost> hosts)
    {
        foreach (var host in hosts)
            await host.Boot();
        await Task.WhenAll(hosts.Select(host => host.Start()));
    }

    /// <summary>Disconnects all hosts first, so that none outlives another.</summary>
    private async Task PowerOff(List<FaultyHost> hosts)
    {
        foreach (var host in hosts)
            await _cluster.DeleteUplink(host.Lab);
        foreach (var host in hosts)
        {
            _model.Containers.FindAll(c => c.Host == host.Name).ForEach(EndContainer);
            RemoveMachine(host);
            await host.PowerOff();
        }
    }

    private async Task Reboot(FaultyHost host, bool savesFirewall)
    {
        await host.Stop();
        var ruleset = savesFirewall ? (await host.Lab.Namespace.Run("nft", "list", "ruleset")).Out : "";
        await PowerOff([host]);
        await host.Boot();
        var loaded = await Shell.Run("nsenter", [$"--net={host.Lab.Namespace.Path}", "nft", "-f", "-"], ruleset);
        if (loaded.ExitCode != 0)
            Report(new("firewall", $"the saved ruleset of {host.Name} does not load: {loaded.Err.Split('\n')[0]}"));
        await host.Start();
    }

    /// <summary>A local container pings a remote one meanwhile, and must lose no packet.</summary>
    private async Task Restart(FaultyHost host, bool isKilled, string? programs = null)
    {
        var flow = new FlowModel(_model, _conditions)
            .Predict()
            .FirstOrDefault(p =>
                p.Value
                && p.Key.From.Party.Host == host.Name
                && p.Key.To.Party.Host != host.Name
                && IsOpen(p.Key.From)
                && IsOpen(p.Key.To)
            )
            .Key;
        // Earlier steps of the round may not have taken effect yet.
        await using var ping =
            HasTraffic && flow is not null && _steps.Count == 1 ? new BackgroundPing(flow.From, flow.To) : null;
        var peers = Members
            .Where(m => IsCalm && !_schedule.Has(Traits.Load) && _steps.Count == 1)
            .Select(m => m.Name)
            .ToList();
        var from = DateTimeOffset.UtcNow;
        await (isKilled ? host.Kill() : host.Stop());
        host.Daemon.Programs = programs ?? host.Daemon.Programs;
        await host.Launch();
        if (peers.Count > 0)
            await Reconcile(host);
        var lost = ping is null ? [] : await ping.Stop();
        _recorder.Restarts.Add(new(host.Name, from, DateTimeOffset.UtcNow, $"{ping}", [.. lost], [.. peers]));

        bool IsOpen(End end) => _model.Find(end.Network) is { IsClosed: false };
    }

    private static Task StepClock(FaultyHost host, int days)
    {
        host.Faults.Add(Act.StepClock);
        host.Daemon.Preload.SetClockOffset(TimeSpan.FromDays(days));
        return Task.CompletedTask;
    }

    /// <summary>The kernel drops the routes and IPv6 addresses of a link that goes down.</summary>
    private async Task Flap(FaultyHost host)
    {
        if (host.Faults.Contains(Act.Unplug))
            return;
        _conditions.Disturbed.Add(host.Name);
        _watch.Dispose();
        await host.Lab.Namespace.Ip("link set eth0 down", "link set eth0 up");
        await Configure(host);
    }

    private async Task Flicker(FaultyHost host, int number)
    {
        var random = new Random(number);
        _conditions.Disturbed.Add(host.Name);
        _watch.Dispose();
        for (var change = 0; change < 10; change++)
        {
            await _cluster.SetConnected(host.Lab, change % 2 == 1);
            await Task.Delay(random.Next(100, 4000));
        }
    }

    /// <summary>A table's guard ends with the daemon, so the next step must wait until the table is restored.</summary>
    private async Task ReloadFirewall(FaultyHost host)
    {
        await host.Lab.Namespace.Run("nft", "flush", "ruleset");
        await Require("unrestored", Bound.Review, FindLoneGuard);

        async Task<string?> FindLoneGuard()
        {
            var listing = await host.Lab.Namespace.Run("nft", "list", "tables");
            var tables = listing.Out.Split('\n', StringSplitOptions.TrimEntries).ToList();
            return tables.Find(t => !tables.Contains(t.Replace("_guard", ""))) is { } guard
                ? $"{host.Name} has only {guard} after a firewall reload"
                : null;
        }
    }

    /// <summary>The containers lose their links with the parent, so they end.</summary>
    private async Task DeleteParent(FaultyHost host)
    {
        await _cluster.DeleteUplink(host.Lab);
        foreach (var party in FindOwnContainers(host))
            await Delete(host, party);
        await host.Client.Stop();
        await host.Workload.DeleteAll();
    }

    /// <summary>Deletes no VLAN, because the containers would lose their links with it.</summary>
    private async Task Meddle(FaultyHost host, int number)
    {
        var view = await host.Lab.Namespace.Snapshot();
        List<string> commands =
        [
            .. view.OurRoutes.Select(r => $"route del {r.Type} {r.Destination} proto 213 metric {r.Metric}"),
            .. view.Links.Where(l => l.IsOurs && l.Vlan is null).Select(l => $"link del {l.Name}"),
        ];
        _conditions.Disturbed.Add(host.Name);
        _watch.Dispose();
        if (commands.Count > 0)
            await Shell.Run("ip", ["-n", host.Lab.Namespace.Name, .. commands[number % commands.Count].Split(' ')]);
    }

    /// <summary>SQLite preallocates its log, so writes fail only some time after the disk has become full.</summary>
    private async Task Fill(FaultyHost host)
    {
        var logged = host.Daemon.Log.Length;
        host.Faults.Add(Act.Fill);
        await host.Disk!.Fill();
        for (var second = 0; second < 60 && _schedule.Has(Traits.Load) && IsCalm; second++, await Task.Delay(1000))
        {
            if (host.Daemon.Log.IndexOf("stopped voting", logged, StringComparison.Ordinal) >= 0)
                return;
        }
    }

    private async Task Revert(FaultyHost host)
    {
        await PowerOff([host]);
        Damage(host, Act.Revert);
        host.Journal.SaveJournal();
        host.Faults.Remove(Act.Fill);
        await host.Disk!.LoadSnapshot(host.Disk);
    }

    private async Task Lose(FaultyHost host)
    {
        await host.Kill();
        await host.Client.Stop();
        Damage(host, Act.Lose);
        await host.DeleteData();
        await host.Start();
    }

    private async Task Clone(FaultyHost original, bool hasSameIds)
    {
        if (_machines.Find(m => !m.IsMember && !m.ShouldRun) is not { } spare)
            return;
        await original.Disk!.TakeSnapshot();
        await spare.Disk!.LoadSnapshot(original.Disk);
        spare.Journal.MarkInherited();
        spare.Journal.RecordAddresses(await spare.Lab.Namespace.Snapshot());
        if (hasSameIds)
        {
            (spare.Daemon.MachineId, spare.Daemon.Config) = (
                original.Daemon.MachineId,
                spare.Daemon.Config with
                {
                    Host = original.Name,
                }
            );
        }

        await spare.Start();
        if (!hasSameIds || _options.Bugs(spare.Name) is not null) // The invariants must find a deliberate bug.
            return;
        var id = (await original.Ctl.Status()).HostId;
        await Require("safety", Bound.Failover, async () =>
            await spare.Ctl.Status() is var status && status.HostId != id && status.State == "fenced"
                ? null
                : $"the copy {spare.Name} is {status.State} with host ID {status.HostId}"
        );
    }

    private async Task FailOver(int seconds)
    {
        if (_cluster.Database is not { } database)
            return;
        _isLinear = false;
        await database.Replicate();
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        await database.FailOver(promotes: true);
        _conditions.MayAwaitReports = true;
    }
}
