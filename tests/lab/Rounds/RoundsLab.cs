using System.Collections.Immutable;
using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// Runs rounds of faults against three machines with real daemons while containers join and leave. After each round,
/// power and connectivity are restored and <see cref="RoundChecker"/> checks the invariants.
/// </summary>
internal sealed partial class RoundsLab : IAsyncDisposable
{
    public const int Hosts = 3;

    private readonly Rack _rack;
    private readonly PostgresServer? _database;
    private readonly ImmutableArray<LabMachine> _machines;
    private readonly ImmutableArray<ContainerWorkload> _clients;
    private readonly SplitBrainMonitor _splitMonitor;
    private int _roundCount;

    private RoundsLab(Rack rack, PostgresServer? database, ImmutableArray<LabMachine> machines)
    {
        (_rack, _database, _machines) = (rack, database, machines);
        _clients = [.. machines.Select(m => new ContainerWorkload(m, [.. _networks.Select(n => (n.Key, n.Value))]))];
        _splitMonitor = new(machines, hasDatabase: database is not null);
        _registry = database is null ? machines[0] : null;
    }

    /// <param name="withDatabase">Uses a PostgreSQL registry on any host instead of SQLite on the first.</param>
    public static async Task<RoundsLab> CreateAsync(bool withDatabase)
    {
        var rack = await Rack.Create();
        var database = withDatabase ? new PostgresServer(rack.DatabaseNamespace, Rack.DatabaseAddress) : null;
        var connection = "";
        if (database is not null)
        {
            await database.Initialize();
            connection = await database.Create("ipvland");
        }

        string[] seeds = [.. Enumerable.Range(0, Hosts).Select(Rack.GetAddress)];
        var machines = Enumerable
            .Range(0, Hosts)
            .Select(n =>
            {
                var config = DaemonConfig.InCluster($"h{n + 1}", Rack.GetAddress(n), seeds);
                var registry = $$"""registry { journal = "postgresql", connection-string = "{{connection}}" }""";
                return new LabMachine(
                    rack,
                    n,
                    withDatabase ? config.WithRegistry() with { ExtraSettings = registry } : config
                );
            });
        var lab = new RoundsLab(rack, database, [.. machines]);
        try
        {
            await lab.Initialize();
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs a round and returns the faults found.</summary>
    public async Task<Outcome> Run(Round round)
    {
        var removesFlat = round.Actions.Any(d => d.Act == Act.Recreate);
        var kept = _networks.Keys.Where(n => n != Flat || !removesFlat).ToList();
        var survivors = Running.Where(m => round.KeepsNetworks(m.Number)).ToList();
        var execution = Execute(round);
        var lost = await Task.WhenAll(survivors.Select(m => NetworkLossMonitor.Run(m, kept, execution)));
        var outcome = await execution;
        return outcome with { Faults = [.. lost.OfType<string>(), .. outcome.Faults] };
    }

    private async Task<Outcome> Execute(Round round)
    {
        foreach (var client in _clients)
            client.Start();
        await WaitForContainers();
        var startedAt = DateTimeOffset.UtcNow;
        var actions = new List<Task>();
        foreach (var action in round.Actions)
        {
            actions.Add(Apply(action));
            await Task.Delay(TimeSpan.FromSeconds(1)); // Staggers the faults, which are meant to overlap.
        }

        try
        {
            await Task.WhenAll(actions);
            await Repair(round);
        }
        catch (LabException failure)
        {
            return new(round, DateTimeOffset.UtcNow - startedAt, null, [failure.Message.Split("\n--- last lines")[0]]);
        }

        var healed = DateTimeOffset.UtcNow;
        foreach (var client in _clients)
            client.Pause();
        var checker = new RoundChecker(
            [.. _machines.Zip(_clients).Where(m => m.First.IsOn)],
            [.. _networks.Keys],
            ++_roundCount
        );
        var (recovery, faults) = await checker.Run();
        return new(round, healed - startedAt, recovery, [.. _splitMonitor.TakeSplits(), .. faults]);
    }

    public string Logs() => string.Join("\n", _machines.Select(m => m.Daemon.LogTail()));

    public async ValueTask DisposeAsync()
    {
        await _splitMonitor.DisposeAsync();
        foreach (var client in _clients)
            await client.DisposeAsync();
        foreach (var machine in _machines)
            await machine.DisposeAsync();
        if (_database is not null)
            await _database.DisposeAsync();
        await _rack.DisposeAsync();
    }

    /// <summary>Waits for a few containers per host, but only briefly, since a host may be out of addresses.</summary>
    private async Task WaitForContainers()
    {
        const int MinContainers = 3;
        for (var tries = 0; tries < 50 && _clients.Any(c => c.IsOn && c.Containers.Count < MinContainers); tries++)
            await Task.Delay(100);
    }

    private async Task Initialize()
    {
        foreach (var machine in _machines)
            await machine.Boot();
        var first = _machines[0];
        if (_database is null)
        {
            await JoinAfterStandaloneUse(first);
        }
        else
        {
            await first.Daemon.Start();
            await Create(first, Wide);
            await Backup(first, SavedBackup(first));
        }

        await Create(first, Flat);
        foreach (var machine in _machines.Skip(1))
            await JoinAfterStandaloneUse(machine);
        await Eventually.Holds(
            async () =>
            {
                foreach (var machine in _machines)
                    Assert.Equal(_networks.Keys.Order(), (await machine.Ctl.Networks()).Select(n => n.Name).Order());
            },
            seconds: 40
        );
        _splitMonitor.Start();
    }
}

/// <param name="FaultDuration">The time until power and connectivity were restored.</param>
/// <param name="RecoveryTime">The time the cluster then took to recover, or null if it never did.</param>
internal sealed record Outcome(
    Round Round,
    TimeSpan FaultDuration,
    TimeSpan? RecoveryTime,
    ImmutableArray<string> Faults
)
{
    public override string ToString()
    {
        var recovery = RecoveryTime is { } after ? $"recovered after {Seconds(after)}" : "did not recover";
        var line = $"{Round} ({Seconds(FaultDuration)}): {recovery}";
        return string.Join("\n", Faults.Select(f => $"    {f}").Prepend(line));
    }

    private static string Seconds(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");
}
