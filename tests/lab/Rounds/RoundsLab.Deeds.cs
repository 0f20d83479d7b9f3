namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Implements the actions. Each one ends its own fault, except that retired machines stay off.</summary>
internal sealed partial class RoundsLab
{
    private static readonly TimeSpan NoticedWithin = TimeSpan.FromSeconds(60);

    /// <summary>The machine that stores the registry's journal, or null if it is in the database.</summary>
    private LabMachine? _registry;

    /// <summary>Serializes the actions on each machine's daemon.</summary>
    private readonly SemaphoreSlim[] _oneAtATime = [.. Enumerable.Range(0, Hosts).Select(_ => new SemaphoreSlim(1))];

    private async Task Do(Deed deed)
    {
        var pause = TimeSpan.FromSeconds(deed.Seconds);
        switch (deed.Act)
        {
            case Act.Cut:
                await EachOf(deed, m => _rack.Plug(m.Number, false));
                await Task.Delay(pause);
                await EachOf(deed, m => _rack.Plug(m.Number, true));
                break;
            case Act.Part:
                await _rack.Part(deed.Hosts);
                await Task.Delay(pause);
                await _rack.Mend();
                break;
            case Act.FailOver:
                await _database!.Replicate();
                await Task.Delay(pause);
                await _database.FailOver();
                break;
            default:
                await EachOf(deed, m => InTurn(m, () => Do(deed.Act, m, pause)));
                break;
        }
    }

    private Task EachOf(Deed deed, Func<LabMachine, Task> action) =>
        Task.WhenAll(deed.Hosts.Select(h => action(_machines[h])));

    private async Task InTurn(LabMachine machine, Func<Task> action)
    {
        await _oneAtATime[machine.Number].WaitAsync();
        try
        {
            await action();
        }
        finally
        {
            _oneAtATime[machine.Number].Release();
        }
    }

    private Task Do(Act act, LabMachine machine, TimeSpan pause) =>
        act switch
        {
            Act.Restart => Again(machine, machine.Daemon.Stop, pause),
            Act.Kill => Again(machine, machine.Daemon.Kill, pause),
            Act.Reboot => Reboot(machine, pause),
            Act.Restore => Restore(machine, pause),
            Act.Lose => Lose(machine),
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

    private static async Task Again(LabMachine machine, Func<Task> end, TimeSpan pause)
    {
        await end();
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

    private static async Task Lose(LabMachine machine)
    {
        await machine.Daemon.Kill();
        Directory.Delete(machine.Daemon.Data, recursive: true);
        await machine.Daemon.Start();
    }

    /// <returns>The ID of the previous installation.</returns>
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
    private static async Task Forget(LabMachine asked, string host)
    {
        var until = DateTimeOffset.UtcNow + NoticedWithin;
        while (true)
        {
            var said = await asked.Ctl.Type($"cluster forget {host}");
            if (said.Code == Support.Ctl.Done || DateTimeOffset.UtcNow > until)
                return;
            await Task.Delay(1000);
        }
    }
}
