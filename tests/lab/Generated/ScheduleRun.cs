using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using IpvlanActors.Tests.Lab.Generated.Histories;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Generated.Traffic;
using IpvlanActors.Tests.Lab.Support;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Lab.Generated;

/// <summary>The settings of a run that are not part of its schedule.</summary>
internal sealed record RunOptions
{
    /// <summary>Returns a host's deliberate bugs, from tests/faults.</summary>
    public Func<string, string?> Bugs { get; init; } = _ => null;

    /// <summary>Shortens every <see cref="Bound"/>, for a run whose violation would never end.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.MaxValue;

    /// <summary>Damages the cluster after each repair, in a way that the checks must detect.</summary>
    public Func<IReadOnlyList<FaultyHost>, Task> Sabotage { get; init; } = _ => Task.CompletedTask;

    public Action<string> Log { get; init; } = _ => { };
}

/// <summary>
/// Runs a schedule on a new cluster. After each round it ends the faults, does what the manual asks of an operator, and
/// checks everything. After a violation, the run continues if the cluster recovers.
/// </summary>
internal sealed partial class ScheduleRun : IAsyncDisposable
{
    private readonly Schedule _schedule;
    private readonly RunOptions _options;
    private readonly LabCluster _cluster;
    private readonly List<FaultyHost> _machines = [];
    private readonly Conditions _conditions;
    private readonly Recorder _recorder;
    private readonly ProductModel _model = new();
    private readonly Prober _prober = new();
    private readonly FlowWatch _watch;
    private readonly History _history = new();

    /// <summary>
    /// The violations that tend to last. Waiting for each of them again would slow every later check.
    /// </summary>
    private readonly ConcurrentDictionary<Violation, bool> _reported = [];

    /// <summary>The steps of this round so far.</summary>
    private readonly List<Step> _steps = [];

    /// <summary>The hosts in the order of their roles.</summary>
    private List<FaultyHost> _roles = [];

    private ScheduleRun(Schedule schedule, RunOptions options)
    {
        (_schedule, _options) = (schedule, options);
        _cluster = new(
            new(schedule.Hosts)
            {
                Spares = Schedule.Spares,
                HasTwoRacks = schedule.Has(Traits.Racks),
                Formation =
                    schedule.Has(Traits.Postgres) ? Formation.PostgreSql
                    : schedule.Has(Traits.Files) ? Formation.Files
                    : Formation.Enrolled,
                Settings = schedule.Has(Traits.OneVoter) ? "registry.voters = 1" : "",
                Profile = Enum.GetValues<HostProfile>()
                    .Where(p => Enum.TryParse<Traits>($"{p}", out var trait) && schedule.Has(trait))
                    .Aggregate(HostProfile.Plain, (all, part) => all | part),
                Docker = schedule.Has(Traits.Docker) ? new() { HasFirewall = true } : null,
            }
        );
        (_conditions, _recorder, _watch) = (new(_cluster, _machines), new(_machines), new(_prober));
    }

    /// <summary>The directory with the previous release, or null.</summary>
    public static string? OldPrograms =>
        Environment.GetEnvironmentVariable("IPVLAND_OLD_BIN") is { Length: > 0 } path ? path : null;

    public List<Violation> Violations { get; } = [];

    /// <summary>How many connections, names and claims were checked, and how many registry requests.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>The number of rounds that were started.</summary>
    public int Rounds { get; private set; }

    /// <summary>The number of the round with the first violation.</summary>
    public int? FailedRound { get; private set; }

    private bool HasTraffic => _schedule.Has(Traits.Traffic);

    private bool IsEnrolled => _cluster.Options.Formation == Formation.Enrolled;

    private List<FaultyHost> Members => _machines.FindAll(m => m.IsMember);

    /// <summary>Whether no fault has happened in this round.</summary>
    private bool IsCalm =>
        !_steps
            .SkipLast(1)
            .Any(s =>
                s.Act
                    is Act.Restart
                        or Act.Reboot
                        or Act.Misfit
                        or Act.Restore
                        or (>= Act.Stop and < Act.Heal and not Act.Snapshot)
            );

    public static async Task<ScheduleRun> Run(Schedule schedule, RunOptions options)
    {
        await using var run = new ScheduleRun(schedule, options);
        try
        {
            await run.RunRounds();
        }
        catch (Exception failure) when (failure is LabException or XunitException)
        {
            run.Report(new("stuck", Summarize(failure)));
        }

        run.Log($"-- longest waits: {run.DescribeWaits()}");
        if (run.Violations.Count > 0)
            await run.LogKernels();
        return run;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_openClaims).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _watch.Dispose();
        _prober.Dispose();
        _recorder.Dispose();
        foreach (var host in _machines)
            await host.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    private async Task RunRounds()
    {
        await Install();
        await FormCluster();
        foreach (var round in _schedule.Rounds)
        {
            Log($"-- round {++Rounds}");
            _steps.Clear();
            await AssignRoles();
            await using (var monitor = await StartBackgroundWork(round))
            {
                foreach (var step in round)
                    await Execute(step);
                foreach (var violation in await _watch.Finish())
                    Report(violation);
                await Repair();
                await _options.Sabotage(Members);
                foreach (var split in monitor.TakeSplits())
                    Report(new("split brain", split));
            }

            if (!await CheckRecovery())
            {
                foreach (var text in FindLinearizabilityViolations(hasStreams: false))
                    Report(new("registry", text));
                return;
            }
        }

        await CheckEnd();
    }

    private async Task Install()
    {
        await _cluster.Assemble();
        var mayUseDiscovery =
            _schedule.Has(Traits.Docker) || _schedule.Rounds.Any(round => round.Any(s => s.Act == Act.Create));
        foreach (var lab in _cluster.Machines)
        {
            var host = new FaultyHost(_cluster, lab, _history, _machines.Count)
            {
                Configure = Configure,
                DiscoverySocket = mayUseDiscovery ? $"{lab.Daemon.Data}.discovery/docker.sock" : null,
            };
            host.Workload.OnJoined = container => CheckAddressIsNew(host, container);
            _machines.Add(host);
            lab.Daemon.InjectedBugs = $"{lab.Daemon.InjectedBugs},{_options.Bugs(host.Name)}".Trim(',');
            lab.Daemon.Preload.SetClockOffset(TimeSpan.Zero);
            if (_schedule.Has(Traits.Old) && _cluster.Hosts.Contains(lab))
                lab.Daemon.Programs = OldPrograms ?? throw new InvalidOperationException("IPVLAND_OLD_BIN is not set.");

            if (!HasTraffic)
                await host.InstallDisk();
            await Configure(host);
        }

        if (!HasTraffic)
            return;
        string[] addresses = _schedule.Has(Traits.Racks) ? ["10.1.0.50", "fd01::50"] : ["10.0.0.50", "fd00::50"];
        var lan = await _cluster.AddRouter($"{addresses[0]}/24", $"{addresses[1]}/64");
        _model.EntryHost = _schedule.Has(Traits.Racks) ? null : "h1";
        if (_model.EntryHost is null)
            await lan.Ip("route add default via 10.1.0.254", "route add default via fd01::fe");
        else
            await lan.Ip("route add default via 10.0.0.1", "route add default via fd00::1");
        AddMachine(new(Party.Lan, Party.Lan, lan.Path), addresses);
    }

    /// <summary>Also adds a link and routes of other software, which the daemon must never change.</summary>
    private async Task Configure(FaultyHost host)
    {
        var space = host.Lab.Namespace;
        await _cluster.RestoreUplink(host.Lab);
        if ((await space.Snapshot()).Find("others") is null)
        {
            await space.Ip(
                "link add others up type bridge",
                "link set others alias ipvlan:not-yours",
                "addr add 198.18.0.1/24 dev others"
            );
            await space.EnableForwarding();
            _recorder.Monitor(host);
        }

        await space.Ip(
            "route replace 198.51.100.0/24 via 198.18.0.254 dev others proto static metric 4213",
            "route replace 2001:db8:ffff::/48 via fe80::fe dev eth0 proto static metric 4213"
        );
        await host.Lab.CaptureBaseline();
        var addresses = _cluster.GetUplink(host.Lab).Select(a => a.Split('/')[0]).ToArray();
        if (
            HasTraffic
            && _model.Machines.Find(m => m.Name == host.Name)?.Addresses[0].Address.ToString() != addresses[0]
        )
        {
            RemoveMachine(host);
            AddMachine(new(host.Name, host.Name, space.Path), addresses);
        }
    }

    private void AddMachine(Party machine, string[] addresses)
    {
        machine.IsSettled = true;
        machine.Addresses.AddRange(addresses.Select(a => ("", IPAddress.Parse(a))));
        _model.Machines.Add(machine);
        _prober.Serve(machine);
    }

    private void RemoveMachine(FaultyHost host)
    {
        _model.Machines.FindAll(m => m.Name == host.Name).ForEach(_prober.Close);
        _model.Machines.RemoveAll(m => m.Name == host.Name);
    }

    /// <summary>Waits for a leader, because a stall of the test machine can start an election at any time.</summary>
    private Task AssignRoles() => Eventually.Holds(AssignRolesOnce, 10);

    private async Task AssignRolesOnce()
    {
        var status = await Members[0].Ctl.Cluster();
        var leader = GetLeader(status);
        if (leader.Length == 0)
            throw new LabException($"{Members[0].Name} knows no leader: '{status.Registry}'");
        _roles = [.. Members.OrderBy(m => m.Name != leader).ThenBy(m => !status.Voters.Contains(m.Name))];
        _conditions.VoterSets.Clear();
        RecordVoters(status);
    }

    /// <summary>Returns the name of the registry's host, or "" if the status names none.</summary>
    private static string GetLeader(ClusterStatus status) =>
        status
            .Members.FirstOrDefault(m =>
                m.Address.Length > 0 && status.Registry.Contains(m.Address, StringComparison.Ordinal)
            )
            ?.Host
        ?? "";

    private void RecordVoters(ClusterStatus status)
    {
        var voters =
            _cluster.Database is not null ? Members.Select(m => m.Name)
            : status.Voters.Count > 0 ? status.Voters
            : [GetLeader(status)];
        if (voters.Where(v => _machines.Exists(m => m.Name == v)).ToList() is { Count: > 0 } known)
            _conditions.VoterSets.Add(known);
    }

    /// <summary>Looks for a split brain only among clean faults, since half failures make members rejoin.</summary>
    private async Task<SplitBrainMonitor> StartBackgroundWork(IEnumerable<Step> round)
    {
        Act[] clean =
        [
            Act.Restart,
            Act.Reboot,
            Act.Stop,
            Act.Kill,
            Act.PowerOff,
            Act.Start,
            Act.Unplug,
            Act.Backup,
            Act.Restore,
            Act.Promote,
            Act.FailOver,
        ];
        var monitor = new SplitBrainMonitor(Members, _cluster.Database is not null);
        if (
            !HasTraffic
            && Members.Count <= 5
            && round.All(s =>
                s.Act is < Act.Restart or >= Act.Heal || clean.Contains(s.Act) || (s.Act == Act.Lose && !IsEnrolled)
            )
        )
        {
            monitor.Start();
        }

        if (_schedule.Has(Traits.Load))
        {
            Members.ForEach(m => m.Client.Start(IsEnrolled));
            await RequireService();
        }

        return monitor;
    }

    private async Task Execute(Step step)
    {
        _steps.Add(step);
        var (hosts, started) = (step.Hosts.SelectMany(FindHosts).Distinct().ToList(), Stopwatch.StartNew());
        var earlier = step.Act is Act.Update or Act.Disallow ? PredictFlows() : null;
        var outcome =
            hosts.Count == 0 && !step.Hosts.IsEmpty ? "skipped"
            : step.Act < Act.Restart ? await Work(step, hosts)
            : await Apply(step, hosts);
        if (earlier is not null)
            await CheckNewlyForbiddenFlows(earlier);
        Log($"{step} [{string.Join(' ', hosts.Select(h => h.Name))}] {started.Elapsed.TotalSeconds:0.0} s {outcome}");
        Count("skipped steps", outcome.StartsWith(Skipped, StringComparison.Ordinal) ? 1 : 0);
        _hasUsedTunnels |=
            _schedule.Has(Traits.Racks)
            || _model.Networks.Concat(_doubtfulNetworks).Any(n => n.IsOn("encrypted"))
            || _doubts.Any(d => d.Contains("encrypted", StringComparison.Ordinal));
        if (HasTraffic)
            _watch.Update(PredictFlows());
        await _recorder.TakeSnapshot();
    }

    private IEnumerable<FaultyHost> FindHosts(string role) =>
        (
            role[0] switch
            {
                '*' => _machines,
                'h' => _machines.Where(m => m.Name == role),
                'S' => _newest is null ? [] : [_newest],
                'L' => _roles.Take(1),
                _ => _roles.Where((_, index) => role == $"F{index}"),
            }
        ).Where(m => m.IsMember);

    private static string Summarize(Exception failure) =>
        failure.Message.Split("\n--- last lines")[0].ReplaceLineEndings(" ");

    private void Report(Violation violation)
    {
        lock (Violations)
        {
            if (violation.Invariant is "passed" or "blocked" or "wrong name" or "missing name" or "false alarm")
                _reported[violation] = true;
            Violations.Add(violation);
            FailedRound ??= Rounds;
            Log($"VIOLATION {violation}");
        }
    }

    private async Task LogKernels()
    {
        const string Script = "ip -br link; ip -o address; ip route; ip -6 route; wg; nft list ruleset";
        foreach (var host in Members)
            Log($"-- kernel of {host.Name}\n{(await host.Lab.Namespace.Run("sh", "-c", Script)).Out}");
    }

    private void Count(string what, int count)
    {
        lock (Counts)
            Counts[what] = Counts.GetValueOrDefault(what) + count;
    }

    private void Log(string text) => _options.Log($"{DateTimeOffset.UtcNow:HH:mm:ss.f} {text}");
}
