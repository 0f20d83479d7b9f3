using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated;

// The procedures of the manual that change the cluster's hosts, and the repairs that it asks of an operator.
internal sealed partial class ScheduleRun
{
    /// <summary>The names of the hosts that are gone, and that the cluster has not been told to forget yet.</summary>
    private readonly List<string> _lost = [];

    /// <summary>The arguments of the networks that exist outside the model, by name.</summary>
    private readonly Dictionary<string, string> _baseNetworks = [];
    private FaultyHost? _newest;
    private bool _wasPromoted;

    /// <summary>Whether the registry has one history. Merges and forced recoveries rewrite it.</summary>
    private bool _isLinear = true;

    /// <summary>Whether most voters have lost data in this round, and with it possibly acknowledged changes.</summary>
    private bool _mayHaveLostChanges;

    private async Task FormCluster()
    {
        var (first, parent) = (_machines[0], HasTraffic ? "eth0.99" : "eth0");
        _baseNetworks[RegistryClient.ClaimNetwork] =
            $"--subnet=10.9.0.0/16 -o parent={parent} -o ipvlan_mode=l3 -o block_size=32";
        if (!HasTraffic)
        {
            _baseNetworks[ContainerWorkload.Flat] =
                $"--subnet={ContainerWorkload.FlatSubnet} -o parent=eth0 -o ipvlan_mode=l3";
        }

        if (_schedule.Has(Traits.Docker))
            _modes["eth0"] = NetworkPlan.Only;
        if (_schedule.Has(Traits.Ufw | Traits.Firewalld | Traits.RejectForward))
            (_modes["eth0.10"], _modes["eth0.20"]) = ("l2", "l3"); // L3S needs the rules that doctor prints.
        var hosts = _machines[.._schedule.Hosts];
        foreach (var host in hosts.Where(h => _schedule.Has(Traits.Used) && (h != first || _cluster.Database is null)))
            await RunStandalone(host);
        await StartAll(hosts);
        hosts.ForEach(host => host.IsMember = true);
        await Task.WhenAll(hosts.Select(host => host.Lab.Docker?.Start() ?? Task.CompletedTask));
        if (IsEnrolled)
        {
            var join = await first.Lab.GetJoinCommand($"init --advertise {first.Lab.Address}");
            await BackUpEarly([first]);
            await LabCluster.Enrol(join, [.. hosts.Skip(1).Select(h => h.Lab)]);
        }

        await _cluster.WaitUntilSettled();
        await BackUpEarly(hosts);
        await CreateBaseNetworks();
        await Synchronize();
        _initialRecoveries = Recoveries;
        await _recorder.TakeSnapshot();
    }

    /// <summary>Gives a machine a network of its own, and a container in one that the cluster has too.</summary>
    private async Task RunStandalone(FaultyHost host)
    {
        var (number, clustered) = (++_lastName, host.Daemon.Config);
        var own = $"own{number}";
        _isLinear = false;
        host.Daemon.Config = _cluster.GetConfig(host.Lab, Formation.None);
        await host.Start();
        foreach (
            var (network, arguments) in new[]
            {
                (own, $"--subnet=10.60.{number}.0/24 -o parent={(HasTraffic ? "eth0.99" : "eth0")} -o ipvlan_mode=l3"),
                (RegistryClient.ClaimNetwork, _baseNetworks[RegistryClient.ClaimNetwork]),
            }
        )
        {
            await host.Ctl.RunChecked($"network create {arguments} {network}");
            if ((await host.Workload.Join(network, network == own ? null : $"10.9.200.{number}")).Error is { } error)
                throw new LabException($"A join failed on standalone {host.Name}: {error}");
        }

        if (IsEnrolled)
            return;
        await Backup(host);
        await host.Stop();
        host.Daemon.Config = clustered;
    }

    private async Task CreateBaseNetworks()
    {
        foreach (var (name, arguments) in _baseNetworks)
        {
            await Retry(async () =>
            {
                if (!(await Members[0].Ctl.Networks()).Any(n => n.Name == name))
                    await Members[0].Ctl.RunChecked($"network create {arguments} {name}");
            });
        }
    }

    /// <summary>During faults the join may fail. The machine is then erased and forgotten.</summary>
    private async Task Add(bool hasRunStandalone, bool hasOwnCluster)
    {
        var sponsor = Members.Find(_conditions.MustWork);
        if (
            sponsor is null
            || _machines.Find(m => !m.IsMember && !m.ShouldRun && !_lost.Contains(m.Name)) is not { } host
        )
        {
            return;
        }

        if (hasRunStandalone)
            await RunStandalone(host);
        await host.Start();
        (host.IsMember, _newest) = (true, host);
        try
        {
            await (hasOwnCluster && IsEnrolled ? MergeCluster(host, sponsor) : Enrol(host, sponsor, "token create"));
        }
        catch (LabException failure) when (!IsCalm)
        {
            Log(Summarize(failure));
            await Destroy(host);
        }
    }

    private static async Task MergeCluster(FaultyHost host, FaultyHost sponsor)
    {
        await host.Lab.GetJoinCommand("init");
        var join = await sponsor.Lab.GetJoinCommand();
        await LabCluster.Enrol(join.Replace("cluster join", "cluster merge", StringComparison.Ordinal), host.Lab);
    }

    private async Task Enrol(FaultyHost host, FaultyHost sponsor, string command)
    {
        if (IsEnrolled)
            await LabCluster.Enrol(await sponsor.Lab.GetJoinCommand(command), host.Lab);
    }

    /// <summary>During faults the command may be refused. A host whose outcome is unknown is replaced.</summary>
    private async Task Leave(FaultyHost host)
    {
        if (host == _roles[0] && !_cluster.CanHaveVoters)
            return;
        await host.Client.Stop();
        await RemoveEndpoints(host, _ => true);
        if (IsCalm)
        {
            await Retry(() => host.Ctl.RunChecked("cluster leave"));
        }
        else if (await host.Ctl.Run("cluster leave") is { ExitCode: not Support.Ctl.Success } failure)
        {
            Log(Describe(failure));
            if (failure.Err.Contains(RefusalCodes.OutcomeUnknown, StringComparison.Ordinal))
                await Destroy(host);
            return;
        }

        await Erase(host);
    }

    private async Task RemoveEndpoints(FaultyHost host, Func<string, bool> isInNetwork)
    {
        foreach (var party in FindOwnContainers(host).Where(c => c.Networks.Any(isInNetwork)))
            await Delete(host, party);
        await Task.WhenAll(host.Workload.Containers.Where(c => isInNetwork(c.Network)).Select(host.Workload.Leave));
        foreach (var endpoint in (await host.Ctl.Endpoints()).Where(e => isInNetwork(e.Network)))
            await host.Ctl.Send(HttpMethod.Delete, $"v1/endpoints/{endpoint.Id}");
    }

    private async Task Destroy(FaultyHost host)
    {
        Damage(host, Act.Destroy);
        _lost.Add(host.Name);
        await Erase(host);
    }

    private async Task Erase(FaultyHost host)
    {
        await PowerOff([host]);
        await host.Client.Stop();
        await host.DeleteData();
        host.IsMember = false;
        host.Daemon.MachineId = Guid.NewGuid();
        host.Daemon.Config = _cluster.GetConfig(host.Lab, _cluster.Options.Formation);
    }

    private void Damage(FaultyHost host, Act act)
    {
        host.Damage.Add(act);
        _conditions.Disturbed.Add(host.Name);
        _model.Outdated.Add(host.Name);
        if (
            _cluster.Database is null
            && _conditions.VoterSets.Exists(voters =>
                2 * _machines.Count(m => m.Damage.Count > 0 && voters.Contains(m.Name)) >= voters.Count
            )
        )
        {
            (_isLinear, _mayHaveLostChanges) = (false, true);
        }
    }

    private async Task Forget(FaultyHost host)
    {
        if (Members.Find(_conditions.MustWork) is not { } other)
            return;
        await host.Client.Stop(); // When it returns, the host has a registry of its own until it is enrolled again.
        Damage(host, Act.Forget);
        host.Backups.Clear();
        await Require("liveness", Bound.Detection, () => TryForget(other, host.Name));
    }

    /// <summary>The command is refused until the cluster has noticed that the host is off.</summary>
    private static async Task<string?> TryForget(FaultyHost at, string name) =>
        await at.Ctl.Run($"cluster forget {name}") is { ExitCode: not Support.Ctl.Success } result
        && !result.Err.Contains(RefusalCodes.HostUnknown, StringComparison.Ordinal)
            ? $"{at.Name} does not forget {name}: {result.Err.Trim()}"
            : null;

    private async Task Promote(FaultyHost host, bool mayFail = false)
    {
        if (mayFail)
            Log(Describe(await host.Ctl.Run("cluster promote")));
        else
            await Retry(() => host.Ctl.RunChecked("cluster promote"));
        _wasPromoted = true;
        _isLinear &= _conditions.VoterSets.TrueForAll(voters => voters.Count > 1);
        RecordVoters(await host.Ctl.Cluster());
    }

    private async Task Recreate(FaultyHost host)
    {
        const string Network = ContainerWorkload.Flat;
        if (!_baseNetworks.ContainsKey(Network))
            return;
        await StopClients();
        await Retry(async () =>
        {
            foreach (var member in Members)
                await RemoveEndpoints(member, n => n == Network);
            var removal = await host.Ctl.Run($"network rm {Network}");
            foreach (var member in Members)
            {
                var isListed = (await member.Ctl.Networks()).Any(n => n.Name == Network);
                Assert.False(isListed, $"{member.Name} still lists {Network}. {removal.Err}");
            }
        });
        await CreateBaseNetworks();
        foreach (var member in Members)
            await Require("liveness", Bound.Outage, async () => (await member.Workload.Join(Network)).Error);
    }

    /// <summary>An enrolled host follows its address by itself. With files, all hosts get the new seeds.</summary>
    private async Task Renumber(FaultyHost host, int number)
    {
        _conditions.Disturbed.Add(host.Name);
        _watch.Dispose();
        await _cluster.Renumber(host.Lab, 100 + (20 * (number % 5)) + _machines.IndexOf(host));
        await Configure(host);
        if (!IsCalm)
        {
            await _cluster.SetBrokenPaths(_conditions.BrokenPaths);
            return;
        }

        foreach (var machine in _machines.Where(_ => !IsEnrolled).OrderBy(m => m != host))
        {
            await machine.Stop();
            machine.Daemon.Config = _cluster.GetConfig(machine.Lab, _cluster.Options.Formation);
            await (machine.IsMember ? machine.Launch() : Task.CompletedTask);
        }

        await Retry(async () =>
        {
            var views = await Task.WhenAll(Members.Select(member => member.Ctl.Cluster()));
            var address = $"{host.Lab.Address}:";
            Assert.All(views, v =>
                Assert.Contains(v.Members, m => m.Address.Contains(address, StringComparison.Ordinal))
            );
        });
        await _cluster.WaitUntilSettled([.. Members.Select(m => m.Lab)]);
    }

    /// <summary>
    /// Ends all faults. Commands are needed only for the hosts that have lost their data or their membership.
    /// </summary>
    private async Task Repair()
    {
        Log("-- repair");
        await Heal();
        var clones = _machines.FindAll(m => !m.IsMember && m.ShouldRun);

        // With configuration files, a clone that has its own name joins as a new host.
        var joined = clones.Where(c => !IsEnrolled && c.Daemon.Config.Host == c.Name).Select(c => c.Name).ToList();
        foreach (var clone in clones)
            await Erase(clone);
        await StartAll(Members);
        var keepers = Members.FindAll(m => !m.Damage.Overlaps([Act.Lose, Act.Forget]));
        if (keepers.Count <= 1)
            await Retry(() => FormClusterIfAdvised(keepers.FirstOrDefault(Members[0])));
        if (
            _mayHaveLostChanges
            && keepers.Count > 0
            && (_lost.Count > 0 || (_wasPromoted && _machines.Exists(m => m.Damage.Count > 0)))
        )
        {
            await Promote(keepers[0]);
        }

        foreach (var name in _lost.Union(joined))
            await Require("recovery", Bound.Detection, () => TryForget(keepers.FirstOrDefault(Members[0]), name));
        _lost.Clear();
        foreach (var host in Members.Except(keepers).Where(_ => IsEnrolled))
        {
            await Retry(() =>
                Enrol(
                    host,
                    keepers[0],
                    host.Damage.Contains(Act.Lose) ? $"token create --replace {host.Name}" : "token create"
                )
            );
        }

        foreach (var host in _machines.Where(m => !m.IsMember).Take(_schedule.Hosts - Members.Count).ToList())
        {
            host.Damage.Clear();
            await host.Start();
            await Retry(() => Enrol(host, keepers[0], "token create"));
            host.IsMember = true;
        }

        if (_cluster.Database is null && Members.TrueForAll(m => m.Damage.Count > 0))
            await StartAfresh();
    }

    /// <summary>Hosts that lost their data have no vote, so the others may have no quorum after a restart.</summary>
    private static async Task FormClusterIfAdvised(FaultyHost survivor)
    {
        var cluster = await survivor.Ctl.Cluster();
        if (cluster.Problem.Contains("'ipvlanctl cluster form'", StringComparison.Ordinal))
            await survivor.Ctl.RunChecked("cluster form");
        else
            Assert.Contains(cluster.Members, member => member.Status == "Up");
    }

    /// <summary>
    /// No host has its current networks, so the containers are removed and the networks created again.
    /// </summary>
    private async Task StartAfresh()
    {
        await StopClients();
        foreach (var host in Members)
            await RemoveEndpoints(host, _ => true);
        await CreateBaseNetworks();
    }

    private Task StopClients() => Task.WhenAll(_machines.Select(m => m.Client.Stop()).Concat(_openClaims));

    /// <summary>Repeats a command of the operator, which must succeed once the cluster has recovered.</summary>
    private Task Retry(Func<Task> command) =>
        Eventually.Holds(command, GetLimit(Bound.Detection) / Machine.ScaleTimeout(1));
}
