using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// The faults that each test round can inject. Each action undoes its fault, unless it retires a machine.
/// </summary>
internal sealed partial class RoundsLab
{
    private static readonly TimeSpan FailureDetectionTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The machine that stores the registry's journal, or null if it is in the database.</summary>
    private LabMachine? _registry;

    /// <summary>Serializes the actions on each machine's daemon.</summary>
    private readonly SemaphoreSlim[] _machineLocks = [.. Enumerable.Range(0, Hosts).Select(_ => new SemaphoreSlim(1))];

    private async Task Apply(RoundAction step)
    {
        var pause = TimeSpan.FromSeconds(step.Seconds);
        switch (step.Act)
        {
            case Act.Cut:
                await ForEachHost(step, m => _rack.SetConnected(m.Number, false));
                await Task.Delay(pause);
                await ForEachHost(step, m => _rack.SetConnected(m.Number, true));
                break;
            case Act.Part:
                await _rack.Partition(step.Hosts);
                await Task.Delay(pause);
                await _rack.HealPartition();
                break;
            case Act.FailOver:
                await _database!.Replicate();
                await Task.Delay(pause);
                await _database.FailOver();
                break;
            default:
                await ForEachHost(step, m => RunExclusive(m, () => Apply(step.Act, m, pause)));
                break;
        }
    }

    private Task ForEachHost(RoundAction step, Func<LabMachine, Task> action) =>
        Task.WhenAll(step.Hosts.Select(h => action(_machines[h])));

    private async Task RunExclusive(LabMachine machine, Func<Task> action)
    {
        await _machineLocks[machine.Number].WaitAsync();
        try
        {
            await action();
        }
        finally
        {
            _machineLocks[machine.Number].Release();
        }
    }

    private Task Apply(Act act, LabMachine machine, TimeSpan pause) =>
        act switch
        {
            Act.Restart => Restart(machine, machine.Daemon.Stop, pause),
            Act.Kill => Restart(machine, machine.Daemon.Kill, pause),
            Act.Reboot => Reboot(machine, pause),
            Act.Restore => Restore(machine, pause),
            Act.Lose => LoseData(machine),
            Act.Replace => Replace(machine),
            Act.Retire => Retire(machine),
            Act.Return => Return(machine),
            Act.Backup => Backup(machine, SavedBackup(machine)),
            Act.Revert => Restore(machine, SavedBackup(machine)),
            Act.Recreate => Recreate(machine),
            Act.Merge => Merge(machine),
            Act.Promote => Promote(machine),
            _ => throw new InvalidOperationException($"{act} is not a per-machine action."),
        };

    private static async Task Restart(LabMachine machine, Func<Task> stop, TimeSpan pause)
    {
        await stop();
        await Task.Delay(pause);
        await machine.Daemon.Start();
    }

    private static async Task Reboot(LabMachine machine, TimeSpan pause)
    {
        await machine.PowerOff();
        await Task.Delay(pause);
        await machine.Boot();
        await machine.Daemon.Start();
    }

    private static async Task LoseData(LabMachine machine)
    {
        await machine.Daemon.Kill();
        Directory.Delete(machine.Daemon.Data, recursive: true);
        await machine.Daemon.Start();
    }

    /// <returns>The host ID that the machine had before its disk was wiped.</returns>
    private static async Task<string> Reinstall(LabMachine machine)
    {
        var old = (await machine.Ctl.Status()).HostId;
        await machine.PowerOff();
        Directory.Delete(machine.Daemon.Data, recursive: true);
        await machine.Boot();
        return old;
    }

    private async Task Replace(LabMachine machine)
    {
        var old = await Reinstall(machine);
        await machine.Daemon.Start();
        await Backup(machine, SavedBackup(machine));
        await Forget(_machines[(machine.Number + 1) % Hosts], old);
    }

    private async Task Retire(LabMachine lost)
    {
        var next = _machines[(lost.Number + 1) % Hosts];
        var other = _machines[(lost.Number + 2) % Hosts];
        await lost.PowerOff();
        if (_registry == lost)
            await Promote(next);
        await Forget(other, lost.Name);
    }

    private static async Task Return(LabMachine machine)
    {
        if (machine.IsOn)
            return;
        await machine.Boot();
        await machine.Daemon.Start();
    }

    /// <summary>Retries the forget command, which is refused until the cluster detects that the host is off.</summary>
    private static async Task Forget(LabMachine machine, string host)
    {
        var until = DateTimeOffset.UtcNow + FailureDetectionTimeout;
        while (true)
        {
            var result = await machine.Ctl.Run($"cluster forget {host}");
            if (result.ExitCode == Support.Ctl.Success)
                return;
            if (result.Err.Contains(RefusalCodes.HostUnknown, StringComparison.Ordinal))
                return; // The registry has already forgotten the host, or has lost its record of it.
            if (DateTimeOffset.UtcNow > until)
                throw new LabException($"Failed to forget {host} within {FailureDetectionTimeout}: {result}");
            await Task.Delay(1000);
        }
    }
}
