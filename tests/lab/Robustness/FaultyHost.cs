using IpvlanActors.Domain.Deciding;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Robustness.Checking;
using IpvlanActors.Tests.Lab.Rounds;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Robustness;

/// <summary>A machine with a disk, and their faults. A fault that does not apply in its state does nothing.</summary>
internal sealed class FaultyHost : IAsyncDisposable
{
    /// <summary>Gives the machine its own IDs, by which a clone tells itself from its original.</summary>
    private const string IdentityScript = """
        [ -e /etc/machine-id ] || touch /etc/machine-id
        for id in /etc/machine-id /sys/class/dmi/id/product_uuid; do [ ! -e $id ] || mount --bind "$1" $id; done
        """;

    private const string CopyJournalScript = """rm -f "$2"/journal.db*; cp "$1"/journal.db "$1"/journal.db-wal "$2" """;

    private readonly Rack _rack;
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-host-").FullName;
    private TaskCompletionSource _resume = new();
    private Task? _pause;

    public FaultyHost(Rack rack, int number)
    {
        (_rack, Machine) = (rack, new(rack, number, new($"h{number + 1}")));
        Disk = new(Machine);
        File.WriteAllText(MachineIdFile, $"{Guid.NewGuid():N}\n");
    }

    public LabMachine Machine { get; }

    public LoopDisk Disk { get; }

    public string Name => Machine.Name;

    /// <summary>Whether the daemon was started, and no fault has stopped it.</summary>
    public bool ShouldRun { get; private set; }

    private string MachineIdFile => Path.Combine(_folder, "machine-id");

    public async Task Boot()
    {
        if (Machine.IsOn)
            return;
        await Machine.Boot();
        (await Machine.Run("sh", "-ec", IdentityScript, "sh", MachineIdFile)).EnsureSuccess();
        await Disk.Mount();
    }

    /// <summary>Ends every fault of the machine, and starts its daemon.</summary>
    public async Task Start()
    {
        await Boot();
        await Disk.EndStall();
        Disk.Free();
        await Resume();
        if (!ShouldRun)
            await Machine.Daemon.Start();
        ShouldRun = true;
    }

    public async Task Kill()
    {
        ShouldRun = false;
        await Disk.EndStall(); // A process cannot exit while it waits for the disk.
        await Machine.Daemon.Kill();
        await Resume();
    }

    /// <summary>Disconnects the machine first, so that no peer sees its connections close.</summary>
    public async Task PowerOff()
    {
        if (!Machine.IsOn)
            return;
        await _rack.SetConnected(Machine.Number, false);
        await Disk.CutPower();
        await Kill();
        await Disk.Unmount();
        await Machine.PowerOff();
    }

    public async Task Erase()
    {
        await PowerOff();
        Disk.Erase();
    }

    public async Task Pause()
    {
        if (!ShouldRun || _pause is not null)
            return;
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resume = _resume = new();
        _pause = Machine.Daemon.WhileSuspended(() =>
        {
            paused.SetResult();
            return resume.Task;
        });
        await await Task.WhenAny(paused.Task, _pause);
    }

    public Task Resume()
    {
        _resume.TrySetResult();
        return Interlocked.Exchange(ref _pause, null) ?? Task.CompletedTask;
    }

    public Task Backup() => Machine.Daemon.WhileSuspended(() => CopyJournal(Disk.Root, GetFolder("backup")));

    /// <summary>Replaces the journal with new files from the backup. The daemon stays stopped.</summary>
    public async Task Restore()
    {
        await PowerOff();
        await Boot();
        await CopyJournal(GetFolder("backup"), Disk.Root);
        (await Shell.Run("sync", ["--file-system", Disk.Root])).EnsureSuccess();
    }

    /// <summary>Reads the registry's streams from a copy, because only the machine has the disk mounted.</summary>
    public async Task<List<StoredEvent>> ReadRegistry()
    {
        var folder = GetFolder("copy");
        await Machine.Daemon.WhileSuspended(() => CopyJournal(Disk.Root, folder));
        return
        [
            .. from entry in JournalReader.Read(Path.Combine(folder, "journal.db"))
            let row = entry.Row
            where row.PersistenceId == PersistenceIds.Registry || PersistenceIds.IsNetwork(row.PersistenceId, out _)
            select new StoredEvent(row.PersistenceId, row.SequenceNr, Convert.ToBase64String(row.Payload), entry.Event),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await Kill();
        await Machine.DisposeAsync();
        Disk.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string GetFolder(string name) => Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;

    private static async Task CopyJournal(string from, string to) =>
        (await Shell.Run("sh", ["-c", CopyJournalScript, "sh", from, to])).EnsureSuccess();
}
