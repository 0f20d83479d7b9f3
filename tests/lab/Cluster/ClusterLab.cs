using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// Runs a schedule against real daemons on one switch while a <see cref="Recorder"/> collects evidence. The first host
/// is the seed and runs the registry. A node may reject any step; only the checker decides whether the run passes.
/// </summary>
internal sealed partial class ClusterLab : IAsyncDisposable
{
    private readonly Underlay _underlay;
    private readonly List<Site> _sites;
    private readonly Recorder _recorder;
    private readonly List<string> _diary = [];

    private ClusterLab(Underlay underlay, List<Site> sites)
    {
        _underlay = underlay;
        _sites = sites;
        _recorder = new(sites);
    }

    /// <summary>The executed steps and their outcomes, one line each.</summary>
    public IReadOnlyList<string> Diary => _diary;

    /// <param name="broken">The IPVLAND_BREAK value for each host. See tests/faults/FaultInjection.cs.</param>
    public static async Task<ClusterLab> Make(int hosts, IReadOnlyDictionary<string, string>? broken = null)
    {
        var names = Enumerable.Range(1, hosts).Select(n => $"h{n}").ToList();
        var underlay = await Underlay.Make([.. names.Select((name, i) => (name, Uplink(i)))]);
        var sites = names
            .Select((name, i) => new Site(name, LabHost.On(underlay.Hosts[i], ConfigOf(name, Uplink(i), hosts))))
            .ToList();
        var lab = new ClusterLab(underlay, sites);
        foreach (var site in sites)
            site.Host.Daemon.Break = broken?.GetValueOrDefault(site.Name);
        try
        {
            await lab.Begin();
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs a schedule, clears all faults, waits for convergence and returns the evidence.</summary>
    /// <param name="patience">The convergence timeout in seconds, before scaling for slow machines.</param>
    public async Task<Evidence> Run(Schedule schedule, double patience)
    {
        foreach (var step in schedule.Steps)
        {
            await Do(step);
            await Task.Delay(TimeSpan.FromSeconds(1)); // Let the snapshot include delayed effects of the step.
            await _recorder.Look();
        }

        await Heal();
        await Settle(patience);
        await BeQuiet();
        return _recorder.Tell();
    }

    public string Logs() => string.Join("\n", _sites.Select(s => s.Host.Daemon.LogTail()));

    public async ValueTask DisposeAsync()
    {
        await _recorder.DisposeAsync();
        foreach (var site in _sites)
            await site.Host.DisposeAsync();
        await _underlay.DisposeAsync();
    }

    private static string[] Uplink(int host, int turn = 0) =>
        [$"10.0.0.{host + 1 + (10 * turn)}/24", $"fd00::{host + 1 + (10 * turn)}/64"];

    /// <summary>
    /// Builds a host's configuration. The seed list keeps the original addresses even after renumbering.
    /// </summary>
    private static DaemonConfig ConfigOf(string name, string[] uplink, int hosts) =>
        DaemonConfig.InCluster(
            name,
            AddressOf(uplink),
            [.. Enumerable.Range(0, hosts).Select(i => AddressOf(Uplink(i)))]
        );

    private static string AddressOf(string[] uplink) => uplink[0].Split('/')[0];

    private async Task Begin()
    {
        foreach (var site in _sites)
        {
            site.Host.Daemon.Boot = Guid.NewGuid();
            site.Host.Daemon.Ahead = TimeSpan.Zero;
            await site.Host.Daemon.OwnDisk(DiskSize);
            await PutForeignThings(site);
            await site.Host.Remember();
        }

        _recorder.Listen();
        await Task.WhenAll(_sites.Select(s => s.Host.Daemon.Start()));
        await AllSeeEachOther();
        await _recorder.Look();
    }

    /// <summary>Adds a foreign link and routes that the daemon must never modify. Idempotent.</summary>
    private static async Task PutForeignThings(Site site)
    {
        if ((await site.Host.Space.Look()).Find("others") is null)
        {
            await site.Host.Space.Ip(
                "link add others type dummy",
                "link set others alias ipvlan:not-yours",
                "link set others up",
                "addr add 192.0.2.1/24 dev others"
            );
        }

        await site.Host.Space.Ip(
            "route replace 198.51.100.0/24 via 10.0.0.254 dev eth0 proto static metric 4213 onlink",
            "route replace 2001:db8:ffff::/48 via fd00::fe dev eth0 proto static metric 4213"
        );
    }

    private Task AllSeeEachOther() =>
        Eventually.Holds(
            async () =>
            {
                foreach (var site in _sites)
                {
                    Assert.Equal(
                        _sites.Count,
                        (await site.Host.Ctl.Cluster()).Members.Count(m => m is { Status: "Up", Reachable: true })
                    );
                }
            },
            seconds: 30,
            [.. _sites.Select(s => s.Host)]
        );

    /// <summary>Clears all faults and starts any stopped daemons.</summary>
    private async Task Heal()
    {
        foreach (var site in _sites)
            await FreeDisk(site);
        await Cut();
        foreach (var site in _sites)
        {
            await ParentBack(site);
            await Unclone(site);
            await Fit(site);
            if (!site.Host.Daemon.Running)
                await Start(site);
        }

        Write("faults cleared");
        try
        {
            await AllSeeEachOther();
        }
        catch (LabException split)
        {
            _recorder.Disagreements.Add($"the cluster did not re-form: {split.Message.Split('\n')[0]}");
        }
    }

    /// <summary>
    /// Waits until all journals and kernels agree, and records any differences left after the timeout.
    /// </summary>
    private async Task Settle(double patience)
    {
        var until = DateTimeOffset.UtcNow + Machine.Patience(patience);
        while (await IsUnsettled() && DateTimeOffset.UtcNow < until)
            await Task.Delay(500);
        foreach (var site in _sites)
        {
            try
            {
                await Agreement.MustHold(site.Host, patience / 2);
            }
            catch (LabException disagreement)
            {
                _recorder.Disagreements.Add($"{site.Name}: {disagreement.Message}");
            }
        }

        await _recorder.Look(settled: true);
        Write("settled");
    }

    private async Task<bool> IsUnsettled() => Rest.Check(await _recorder.Look(keep: false), _recorder.Stories()).Any();

    /// <summary>
    /// Records a period in which the daemons must not write to the kernel, even though a foreign address change
    /// triggers a reconciliation.
    /// </summary>
    private async Task BeQuiet()
    {
        await Task.Delay(TimeSpan.FromSeconds(2));
        var from = DateTimeOffset.UtcNow;
        foreach (var site in _sites)
            await site.Host.Space.Ip("addr add 203.0.113.1/24 dev others", "addr del 203.0.113.1/24 dev others");
        await Task.Delay(TimeSpan.FromSeconds(3));
        _recorder.QuietTimes.Add(new(from, DateTimeOffset.UtcNow));
        await _recorder.Look();
    }

    /// <summary>
    /// Appends a line to the run log and saves it to the results folder, so that progress can be followed.
    /// </summary>
    private void Write(string what)
    {
        _diary.Add($"{DateTimeOffset.UtcNow:HH:mm:ss.f} {what}");
        if (Machine.Results is { } folder)
            File.WriteAllLines(Path.Combine(folder, "cluster, progress.txt"), _diary);
    }
}
