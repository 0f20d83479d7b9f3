using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Disk faults: a full disk, a restored backup, or a clone of another machine's disk.</summary>
internal sealed partial class ClusterLab
{
    private const string DiskSize = "96m";

    private static async Task<string> FillDisk(Site site)
    {
        await Shell.Run("sh", ["-c", $"cat /dev/zero > {site.Host.Daemon.Data}/filler"]);
        site.Troubles.Add(Act.FillDisk);
        return "full";
    }

    private static Task<string> FreeDisk(Site site)
    {
        if (!site.Troubles.Remove(Act.FillDisk))
            return Task.FromResult("skipped: disk is not full");
        File.Delete(Path.Combine(site.Host.Daemon.Data, "filler"));
        return Task.FromResult("free");
    }

    /// <summary>
    /// Takes a point-in-time copy of the data directory without a clean shutdown, like a disk snapshot.
    /// </summary>
    private static async Task<string> CopyDisk(Site site)
    {
        await Snapshot(site, site.Copy);
        return "copied";
    }

    private static async Task<string> RestoreDisk(Site site)
    {
        if (!Directory.Exists(site.Copy))
            return "skipped: no backup";
        await PowerOff(site);
        site.KeepJournal();
        await PutDisk(site, site.Copy);
        return await Start(site);
    }

    private static async Task<string> Clone(Site donor, Site site)
    {
        await PowerOff(site);
        site.KeepJournal();
        await Shell.Run("sh", ["-c", $"rm -rf {site.OwnDisk}; cp -a {site.Host.Daemon.Data} {site.OwnDisk}"]);
        await Snapshot(donor, site.OwnDisk + ".donor");
        await PutDisk(site, site.OwnDisk + ".donor");
        site.Inherit();
        site.Troubles.Add(Act.Clone);
        return await Start(site);
    }

    private static async Task<string> Unclone(Site site)
    {
        if (!site.Troubles.Contains(Act.Clone))
            return "skipped: not a clone";
        await PowerOff(site);
        site.KeepJournal();
        await PutDisk(site, site.OwnDisk);
        site.Troubles.Remove(Act.Clone);
        return await Start(site);
    }

    private static Task Snapshot(Site site, string to) =>
        site.Host.Daemon.Frozen(() => Shell.Run("sh", ["-c", $"rm -rf {to}; cp -a {site.Host.Daemon.Data} {to}"]));

    private static async Task PutDisk(Site site, string copy) =>
        (
            await Shell.Run("sh", ["-c", $"rm -rf {site.Host.Daemon.Data}/*; cp -a {copy}/. {site.Host.Daemon.Data}"])
        ).Must();
}
