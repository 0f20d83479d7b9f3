namespace IpvlanActors.Tests.Lab.Robustness;

// The steps of a round. A fault lasts until another step or the end of the round undoes it.
internal sealed partial class RobustnessLab
{
    /// <summary>SQLite preallocates its log, so writes fail only some time after the disk has become full.</summary>
    private const int FullDiskSeconds = 60;

    private Task Apply(FaultStep step, FaultyHost[] hosts) =>
        step.Fault switch
        {
            Fault.Cut => Drop(hosts, _hosts.Except(hosts), isTwoWay: true),
            Fault.Mute => Drop(hosts, _hosts.Except(hosts), isTwoWay: false),
            Fault.Deafen => Drop(_hosts.Except(hosts), hosts, isTwoWay: false),
            Fault.Split => Drop(hosts[..1], hosts[1..], isTwoWay: true),
            Fault.Heal => Heal(),
            Fault.Start => StartAll(hosts.Intersect(_members)),
            Fault.Sync => Synchronize(),
            Fault.Serve => RequireService(),
            Fault.Try => WaitForService(step.Seconds),
            Fault.Wait => Task.Delay(TimeSpan.FromSeconds(step.Seconds)),
            _ => Task.WhenAll(hosts.Select(host => Apply(step.Fault, host))),
        };

    private Task Apply(Fault fault, FaultyHost host) =>
        fault switch
        {
            Fault.Unplug => _rack.SetConnected(host.Machine.Number, false),
            Fault.Pause => host.Pause(),
            Fault.Resume => host.Resume(),
            Fault.Kill => host.Kill(),
            Fault.PowerOff => host.PowerOff(),
            Fault.Stall => host.Machine.IsOn ? host.Disk.Stall() : Task.CompletedTask,
            Fault.Fill => Fill(host),
            Fault.Snapshot => host.Disk.TakeSnapshot(),
            Fault.Revert => Revert(host),
            Fault.Backup => host.Backup(),
            Fault.Restore => host.Restore(),
            Fault.Clone => Clone(host, _hosts.Except(_members).First()),
            Fault.Promote => Require(host, "v1/cluster/promote"),
            Fault.Leave => Leave(host),
            Fault.Destroy => Destroy(host),
            Fault.Add => Add(host),
            Fault.Seat => Replicate([host]),
            _ => throw new InvalidOperationException($"{fault} does not apply to a host."),
        };

    /// <summary>Boots the machines one at a time, because the rack is not thread-safe.</summary>
    private static async Task StartAll(IEnumerable<FaultyHost> hosts)
    {
        foreach (var host in hosts)
            await host.Boot();
        await Task.WhenAll(hosts.Select(host => host.Start()));
    }

    private Task Drop(IEnumerable<FaultyHost> senders, IEnumerable<FaultyHost> receivers, bool isTwoWay)
    {
        var paths = senders.SelectMany(s => receivers.Select(r => (s.Machine.Number, r.Machine.Number))).ToList();
        return _rack.Drop(isTwoWay ? paths.Concat(paths.Select(p => (p.Item2, p.Item1))) : paths);
    }

    private async Task Heal()
    {
        await _rack.StopDropping();
        foreach (var host in _hosts.Where(h => h.Machine.IsOn))
            await _rack.SetConnected(host.Machine.Number, true);
    }

    private async Task Fill(FaultyHost host)
    {
        var logged = host.Machine.Daemon.Log.Length;
        await host.Disk.Fill();
        var hasFailed = await Poll(FullDiskSeconds, () =>
            Task.FromResult(host.Machine.Daemon.Log.IndexOf("stopped voting", logged, StringComparison.Ordinal) >= 0)
        );
        if (!hasFailed)
            Console.Out.WriteLine($"    No write of the replicated log failed on the full disk of {host.Name}.");
    }

    private static async Task Revert(FaultyHost host)
    {
        await host.PowerOff();
        await host.Disk.LoadSnapshot(host.Disk);
    }

    private static async Task Clone(FaultyHost original, FaultyHost spare)
    {
        await original.Disk.TakeSnapshot();
        await spare.Disk.LoadSnapshot(original.Disk);
        await spare.Start();
    }

    /// <summary>Stops the host's clients first, because afterwards it has a registry of its own.</summary>
    private async Task Leave(FaultyHost host)
    {
        await _clients[host].Stop();
        foreach (var endpoint in await host.Machine.Ctl.Endpoints())
            await host.Machine.Send(HttpMethod.Delete, $"v1/endpoints/{endpoint.Id}");
        await Require(host, "v1/cluster/leave");
        _members.Remove(host);
        await host.Erase();
    }

    private async Task Destroy(FaultyHost host)
    {
        await host.Erase();
        await _clients[host].Stop();
        _members.Remove(host);
        _lost.Add(host.Name);
    }

    private async Task Add(FaultyHost host)
    {
        await Join(host);
        _clients[host].Start();
    }
}
