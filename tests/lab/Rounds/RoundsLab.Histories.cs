using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Operator actions that give the hosts different histories: standalone use, backups, re-creation.</summary>
internal sealed partial class RoundsLab
{
    private const string Flat = "flat";
    private const string Wide = "wide";
    private const int CommandSeconds = 60;

    /// <summary>The subnet of each network that must exist on every host after a round.</summary>
    private readonly Dictionary<string, string> _networks = new() { [Flat] = "10.50.0.0/24", [Wide] = "10.51.0.0/16" };

    private int _standaloneRuns;
    private bool _promoted;

    private IEnumerable<LabMachine> Running => _machines.Where(m => m.IsOn);

    private static string SavedBackup(LabMachine machine) => machine.Daemon.Data + ".saved";

    private static async Task RunJournalCommand(LabMachine machine, string verb, string file)
    {
        var program = Path.Combine(Machine.BinDirectory, "ipvland");
        (await Shell.Run(program, ["journal", verb, file, "--data", machine.Daemon.Data], seconds: 30)).EnsureSuccess();
    }

    private static Task Backup(LabMachine machine, string file)
    {
        File.Delete(file);
        return RunJournalCommand(machine, "backup", file);
    }

    private static async Task Restore(LabMachine machine, TimeSpan age)
    {
        var file = machine.Daemon.Data + ".backup";
        await Backup(machine, file);
        await Task.Delay(age);
        await Restore(machine, file);
    }

    private static async Task Restore(LabMachine machine, string file)
    {
        await machine.Daemon.Stop();
        await RunJournalCommand(machine, "restore", file);
        await machine.Daemon.Start();
    }

    /// <summary>
    /// Runs a new machine outside the cluster and creates two networks: one unique to it, and one that the other hosts
    /// also create. Then restarts it with its cluster configuration, so that both are merged into the cluster.
    /// </summary>
    private async Task JoinAfterStandaloneUse(LabMachine machine)
    {
        var (run, clustered, clients) = (_standaloneRuns++, machine.Daemon.Config, _clients[machine.Number]);
        var own = $"own{run}";
        _networks[own] = $"10.{60 + (run / 256)}.{run % 256}.0/24";
        machine.Daemon.Config = new(machine.Name);
        await machine.Daemon.Start();
        await Create(machine, own);
        await Create(machine, Wide);

        // The initial hosts deliberately use addresses in one block. A machine added later uses a different block,
        // because by then the cluster has allocated addresses from the first.
        var address = run < Hosts ? $"10.51.100.{60 - run}" : $"10.51.{101 + (run % 150)}.60";
        if ((await clients.Join(own) ?? await clients.Join(Wide, address)) is { } error)
            throw new LabException($"A join failed on standalone {machine.Name}: {error}");
        await Backup(machine, SavedBackup(machine));
        await machine.Daemon.Stop();
        machine.Daemon.Config = clustered;
        await machine.Daemon.Start();
    }

    private async Task Merge(LabMachine machine)
    {
        _clients[machine.Number].Pause();
        await _clients[machine.Number].WaitForIdle();
        var old = await Reinstall(machine);
        await Forget(_machines[(machine.Number + 1) % Hosts], old);
        await JoinAfterStandaloneUse(machine);
    }

    private async Task Promote(LabMachine machine)
    {
        await Eventually.Holds(() => machine.Ctl.RunChecked("cluster promote"), CommandSeconds);
        if (_database is null)
            (_registry, _promoted) = (machine, true);
    }

    private async Task Recreate(LabMachine machine)
    {
        await StopClients();
        await Eventually.Holds(
            async () =>
            {
                await Task.WhenAll(Running.Select(m => _clients[m.Number].RemoveEndpoints(Flat)));
                if (await HasNetwork(machine, Flat))
                    await machine.Ctl.RunChecked($"network rm {Flat}");
                foreach (var host in Running)
                    Assert.False(await HasNetwork(host, Flat), $"{host.Name} still lists the removed network.");
            },
            CommandSeconds
        );
        await Create(machine, Flat);
        foreach (var host in Running)
            await Eventually.Holds(async () => Assert.Null(await _clients[host.Number].Join(Flat)), CommandSeconds);
    }

    /// <summary>Performs the steps that the manual requires of an operator after this round's data loss.</summary>
    private async Task Repair(Round round)
    {
        if (Running.Where(m => !round.Affects(m.Number, Act.Lose, Act.Replace, Act.Return)).ToList() is [var survivor])
            await Eventually.Holds(() => FormClusterIfAdvised(survivor), CommandSeconds);
        if (_database is not null || Running.Any(m => round.KeepsNetworks(m.Number)))
            return;

        // Repeat "cluster promote", because every host may have lost its record of the registry's move. A wiped host
        // cannot be promoted until it has registered.
        if (_promoted)
        {
            if (
                Running.FirstOrDefault(m => !round.Affects(m.Number, Act.Lose, Act.Replace, Act.Merge, Act.Return)) is
                { } restored
            )
            {
                var registry = _registry;
                await Promote(restored);
                _registry = registry;
            }

            await Promote(_registry!);
        }

        // Every host has lost its current network list, so remove the containers and re-create the networks.
        await StopClients();
        foreach (var clients in _clients)
        {
            foreach (var container in clients.Containers)
                await clients.Leave(container);
        }

        foreach (var network in _networks.Keys)
            await Create(Running.First(), network);
    }

    /// <summary>Hosts that lost their data have no vote, so a lone survivor has no quorum after a restart.</summary>
    private static async Task FormClusterIfAdvised(LabMachine survivor)
    {
        var cluster = await survivor.Ctl.Cluster();
        if (cluster.Problem.Contains("'ipvlanctl cluster form'", StringComparison.Ordinal))
            await survivor.Ctl.RunChecked("cluster form");
        else
            Assert.Contains(cluster.Members, member => member.Status == "Up");
    }

    private Task StopClients()
    {
        foreach (var clients in _clients)
            clients.Pause();
        return Task.WhenAll(_clients.Select(c => c.WaitForIdle()));
    }

    /// <summary>Creates the network unless it exists, retrying while the registry is unavailable.</summary>
    private Task Create(LabMachine machine, string network) =>
        Eventually.Holds(
            async () =>
            {
                var options = $"--subnet={_networks[network]} -o parent=eth0 -o ipvlan_mode=l3";
                if (!await HasNetwork(machine, network))
                    await machine.Ctl.RunChecked($"network create {options} {network}");
            },
            seconds: 40
        );

    private static async Task<bool> HasNetwork(LabMachine machine, string network) =>
        (await machine.Ctl.Networks()).Any(n => n.Name == network);
}
