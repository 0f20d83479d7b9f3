using System.Collections.Concurrent;
using System.Net.NetworkInformation;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Generated.Histories;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;
using Microsoft.Win32.SafeHandles;

namespace IpvlanActors.Tests.Lab.Generated.Hosts;

/// <summary>A machine of a <see cref="LabCluster"/>, with its faults and its clients.</summary>
internal sealed class FaultyHost : IAsyncDisposable
{
    /// <summary>The faults after which a host need not work. A disk that needs a second per fsync is none.</summary>
    private static readonly Act[] Disabling =
    [
        Act.Pause,
        Act.Stall,
        Act.Fill,
        Act.StepClock,
        Act.Unplug,
        Act.LoseParent,
        Act.Misfit,
    ];

    private readonly LabCluster _cluster;
    private readonly ConcurrentBag<SafeFileHandle> _deletedNamespaces = [];

    public FaultyHost(LabCluster cluster, LabHost lab, History history, int seed)
    {
        (_cluster, Lab, Journal) = (cluster, lab, new(lab));
        (Workload, Client) = (new(this), new(this, history, seed));
    }

    public LabHost Lab { get; }

    public string Name => Lab.Name;

    public DaemonProcess Daemon => Lab.Daemon;

    public Support.Ctl Ctl => Lab.Ctl;

    /// <summary>The disk, or null if the data directory is an ordinary one.</summary>
    public LoopDisk? Disk { get; private set; }

    public JournalHistory Journal { get; }

    public ContainerWorkload Workload { get; }

    public RegistryClient Client { get; }

    /// <summary>The faults in force, other than broken paths.</summary>
    public HashSet<Act> Faults { get; } = [];

    /// <summary>The steps of this round that have cost the host its data or its membership.</summary>
    public HashSet<Act> Damage { get; } = [];

    public TimeSpan SyncDelay
    {
        get;
        set => Daemon.Preload.SetSyncDelay(field = value);
    }

    public bool IsMember { get; set; }

    public bool IsOn => !Faults.Contains(Act.PowerOff);

    /// <summary>Whether the daemon was started, and no step has stopped it.</summary>
    public bool ShouldRun { get; private set; }

    /// <summary>Whether the daemon has started since the last repair.</summary>
    public bool HasRestarted { get; set; }

    /// <summary>Whether a request can be expected to return.</summary>
    public bool Responds => ShouldRun && !Faults.Contains(Act.Pause) && !HasHungDisk;

    public bool HasHungDisk => Faults.Contains(Act.Stall) || SyncDelay > TimeSpan.FromSeconds(10);

    public bool IsHealthy =>
        IsMember && ShouldRun && Damage.Count == 0 && !Faults.Overlaps(Disabling) && SyncDelay.TotalSeconds <= 1;

    /// <summary>The number of power losses.</summary>
    public int Boots { get; private set; }

    /// <summary>The backups of the present identity, oldest first.</summary>
    public List<string> Backups { get; } = [];

    /// <summary>The daemon's discovery socket, or null to leave out a setting that older programs reject.</summary>
    public string? DiscoverySocket { get; init; }

    /// <summary>Applies the configuration that the machine has at every boot.</summary>
    public required Func<FaultyHost, Task> Configure { get; init; }

    public Task InstallDisk() => (Disk = new(Daemon.Data)).Install();

    public async Task Boot()
    {
        if (!Faults.Remove(Act.PowerOff))
            return;
        Faults.ExceptWith([Act.Unplug, Act.LoseParent]);
        await Configure(this);
    }

    /// <summary>Ends the faults of the machine itself, and starts its daemon.</summary>
    public async Task Start()
    {
        await Boot();
        await EndHang();
        if (Faults.Remove(Act.Fill))
            Disk!.Free();
        if (Faults.Remove(Act.StepClock))
            Daemon.Preload.SetClockOffset(TimeSpan.Zero);
        if (Faults.Remove(Act.Pause))
            await Daemon.SetSuspended(false);
        if (Faults.Remove(Act.Misfit))
        {
            await Stop();
            Daemon.Config = _cluster.GetConfig(Lab, _cluster.Options.Formation);
        }

        await Launch();
    }

    /// <summary>Starts the daemon, whatever faults the machine has.</summary>
    public async Task Launch()
    {
        var (settings, discovery) = (Daemon.Config.ExtraSettings, $"\ndiscovery.socket = \"{DiscoverySocket}\"");
        if (DiscoverySocket is not null && !settings.Contains(discovery, StringComparison.Ordinal))
            Daemon.Config = Daemon.Config with { ExtraSettings = settings + discovery };
        if (!ShouldRun)
            await Daemon.Start();
        (ShouldRun, HasRestarted) = (true, true);
    }

    public async Task Stop()
    {
        if (!Responds || SyncDelay > TimeSpan.Zero)
            await Kill();
        ShouldRun = false;
        await Daemon.Stop();
    }

    public async Task Kill()
    {
        ShouldRun = false;
        Faults.Remove(Act.Pause);
        if (Faults.Remove(Act.Stall))
            await Disk!.EndStall(); // A process cannot exit while it waits for the disk.
        await Daemon.Kill();
    }

    public async Task PowerOff()
    {
        if (!Faults.Add(Act.PowerOff))
            return;
        await _cluster.DeleteUplink(Lab);
        await (Disk?.CutPower() ?? Task.CompletedTask);
        await Kill();
        Boots++;
        await Workload.DeleteAll();
        await Task.WhenAll(Lab.Containers.Select(c => KeepInode(c.Namespace)));
        await _cluster.PowerOff(Lab);
        Journal.RecordPowerFailure();
        await (Disk?.Remount() ?? Task.CompletedTask);
    }

    /// <summary>
    /// Empties a container's namespace before its deletion, and keeps it alive without a name. The hosts share one
    /// kernel, so a daemon could otherwise find the inode of its former container reused by another host's.
    /// </summary>
    public async Task KeepInode(Netns space)
    {
        _deletedNamespaces.Add(File.OpenHandle(space.Path));
        var links = space.Enter(NetworkInterface.GetAllNetworkInterfaces).Where(l => l.Name != "lo");
        if (string.Concat(links.Select(l => $"link del {l.Name}\n")) is { Length: > 0 } commands)
            await Shell.Run("ip", ["-n", space.Name, "-force", "-batch", "-"], commands);
        Journal.RecordDeletion(space);
    }

    /// <summary>Deletes the data of a stopped daemon.</summary>
    public async Task DeleteData()
    {
        Journal.SaveJournal();
        Backups.Clear();
        Faults.Remove(Act.Fill);
        if (Disk is not null)
            await Disk.Erase();
        else
            Directory.Delete(Daemon.Data, recursive: true);
    }

    public List<StoredEvent> ReadRegistry() =>
        [
            .. from entry in JournalReader.Read(Daemon.Journal)
            let row = entry.Row
            where row.PersistenceId == PersistenceIds.Registry || PersistenceIds.IsNetwork(row.PersistenceId, out _)
            select new StoredEvent(row.PersistenceId, row.SequenceNr, Convert.ToBase64String(row.Payload), entry.Event),
        ];

    public async ValueTask DisposeAsync()
    {
        await Kill();
        await Client.Stop();
        await Workload.DeleteAll();
        foreach (var handle in _deletedNamespaces)
            handle.Dispose();
        if (Disk is not null)
            await Disk.DisposeAsync();
    }

    private async Task EndHang()
    {
        if (SyncDelay > TimeSpan.Zero)
            SyncDelay = TimeSpan.Zero;
        if (Faults.Remove(Act.Stall))
            await Disk!.EndStall();
    }
}
