using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Disk faults: a full disk, a restored backup, or a clone of another machine's disk.</summary>
internal sealed partial class ClusterLab
{
    private const string DiskSize = "96m";

    private static async Task<string> FillDisk(ClusterMachine site)
    {
        await Shell.Run("sh", ["-c", $"cat /dev/zero > {site.Host.Daemon.Data}/filler"]);
        site.ActiveFaults.Add(Act.FillDisk);
        return "full";
    }

    private static Task<string> FreeDisk(ClusterMachine site)
    {
        if (!site.ActiveFaults.Remove(Act.FillDisk))
            return Task.FromResult("skipped: disk is not full");
        File.Delete(Path.Combine(site.Host.Daemon.Data, "filler"));
        return Task.FromResult("free");
    }

    /// <summary>
    /// Takes a point-in-time copy of the data directory without a clean shutdown, like a disk snapshot.
    /// </summary>
    private static async Task<string> CopyDisk(ClusterMachine site)
    {
        await Snapshot(site, site.BackupPath);
        return "copied";
    }

    private static async Task<string> RestoreDisk(ClusterMachine site)
    {
        if (!Directory.Exists(site.BackupPath))
            return "skipped: no backup";
        await PowerOff(site);
        site.SaveJournal();
        await ReplaceDisk(site, site.BackupPath);
        return await Start(site);
    }

    private static async Task<string> Clone(ClusterMachine source, ClusterMachine site)
    {
        await PowerOff(site);
        site.SaveJournal();
        await Shell.Run(
            "sh",
            ["-c", $"rm -rf {site.OriginalDiskPath}; cp -a {site.Host.Daemon.Data} {site.OriginalDiskPath}"]
        );
        await Snapshot(source, site.OriginalDiskPath + ".donor");
        await ReplaceDisk(site, site.OriginalDiskPath + ".donor");
        site.MarkInherited();
        site.ActiveFaults.Add(Act.Clone);
        return await Start(site);
    }

    private static async Task<string> Unclone(ClusterMachine site)
    {
        if (!site.ActiveFaults.Contains(Act.Clone))
            return "skipped: not a clone";
        await PowerOff(site);
        site.SaveJournal();
        await ReplaceDisk(site, site.OriginalDiskPath);
        site.ActiveFaults.Remove(Act.Clone);
        return await Start(site);
    }

    private static Task Snapshot(ClusterMachine site, string to) =>
        site.Host.Daemon.WhileSuspended(() =>
            Shell.Run("sh", ["-c", $"rm -rf {to}; cp -a {site.Host.Daemon.Data} {to}"])
        );

    private static async Task ReplaceDisk(ClusterMachine site, string copy) =>
        (
            await Shell.Run("sh", ["-c", $"rm -rf {site.Host.Daemon.Data}/*; cp -a {copy}/. {site.Host.Daemon.Data}"])
        ).EnsureSuccess();
}
