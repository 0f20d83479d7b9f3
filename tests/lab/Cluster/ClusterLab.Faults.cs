using System.Diagnostics;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Schedule steps that inject faults.</summary>
internal sealed partial class ClusterLab
{
    private const int ClusterPort = 4053;
    private static readonly TimeSpan FailureDetectionTimeout = TimeSpan.FromSeconds(60);

    private int _cuts;

    private Task<string> InjectFault(Step step, ClusterMachine site) =>
        step.Act switch
        {
            Act.Restart => Restart(site, step.Number),
            Act.Kill => StopDaemon(site, d => d.Kill()),
            Act.Stop => StopDaemon(site, d => d.Stop()),
            Act.Start => Start(site),
            Act.PowerOff => PowerOff(site),
            Act.Boot => Start(site),
            Act.Blackout => Blackout(step.Number),
            Act.Part => SetPartitions((step.Host, step.Other, null), (step.Other, step.Host, null)),
            Act.Isolate => SetPartitions([
                .. Enumerable
                    .Range(0, _sites.Count)
                    .Where(i => i != step.Host)
                    .SelectMany(i => new (int, int, int?)[] { (step.Host, i, null), (i, step.Host, null) }),
            ]),
            Act.PartOneWay => SetPartitions((step.Host, step.Other, null)),
            Act.PartAgents => SetPartitions((step.Host, step.Other, ClusterPort), (step.Other, step.Host, ClusterPort)),
            Act.Mend => SetPartitions(),
            Act.Flap => Flap(site),
            Act.Renumber => Renumber(site, step.Number),
            Act.Meddle => DeleteOwnedObject(site, step.Number),
            Act.LoseParent => DeleteParent(site),
            Act.ParentBack => RestoreParent(site),
            Act.FillDisk => FillDisk(site),
            Act.FreeDisk => FreeDisk(site),
            Act.CopyDisk => CopyDisk(site),
            Act.RestoreDisk => RestoreDisk(site),
            Act.Clone => Clone(site, _sites[step.Other]),
            Act.Unclone => Unclone(site),
            Act.Forget => Forget(site, _sites[step.Other]),
            Act.ClockJump => ClockJump(site, step.Number),
            Act.Misfit => Misconfigure(site),
            Act.Fit => RestoreConfig(site),
            _ => throw new InvalidOperationException($"Unsupported action: {step.Act}."),
        };

    private static async Task<string> StopDaemon(ClusterMachine site, Func<DaemonProcess, Task> stop)
    {
        await stop(site.Host.Daemon);
        return "down";
    }

    private static async Task<string> Start(ClusterMachine site)
    {
        if (site.Host.Daemon.Running)
            return "skipped: already running";
        await site.Host.Daemon.Start();
        site.ActiveFaults.Remove(Act.PowerOff);
        return "ready";
    }

    /// <summary>Restarts the daemon while a local container pings a remote one. No packets may be lost.</summary>
    private async Task<string> Restart(ClusterMachine site, int number)
    {
        await using var ping = await BackgroundPing.StartBetween(site, _sites.Where(s => s != site && !s.IsOff));
        await _recorder.TakeSnapshot(); // Take a baseline so that lost routes can be detected.
        var from = DateTimeOffset.UtcNow;
        await (number % 2 == 0 ? site.Host.Daemon.Kill() : site.Host.Daemon.Stop());
        await site.Host.Daemon.Start();
        await Reconcile(site);
        var lostPings = ping is null ? [] : await ping.Stop();
        var peers = _cuts > 0 ? [] : _sites.Where(s => s.ActiveFaults.Count == 0).Select(s => s.Name);
        _recorder.Restarts.Add(
            new(site.Name, from, DateTimeOffset.UtcNow, ping?.ToString() ?? "", [.. lostPings], [.. peers])
        );
        return ping is null ? "ready; no container to ping" : $"ready; {ping} lost {lostPings.Count}";
    }

    /// <summary>Simulates a power failure. Only the machine's static network configuration survives.</summary>
    private static async Task<string> PowerOff(ClusterMachine site)
    {
        await site.Host.Daemon.Kill();
        foreach (var container in site.Host.Containers.ToArray())
            await site.Host.DeleteNamespace(container);
        var ours = (await site.Host.Namespace.Snapshot()).Links.Where(l => l.IsOurs).Select(l => $"link del {l.Name}");
        await site.Host.Namespace.Ip(["route flush table all proto 213", .. ours]);
        site.Host.Daemon.BootId = Guid.NewGuid();
        site.ActiveFaults.Add(Act.PowerOff);
        site.RecordPowerFailure();
        return "off";
    }

    private async Task<string> Blackout(int number)
    {
        foreach (var site in _sites)
            await PowerOff(site);
        var order = Enumerable.Range(0, _sites.Count).Select(i => _sites[(i + number) % _sites.Count]).ToList();
        if (number % 2 == 0)
            order.Reverse();
        foreach (var site in order)
            await Start(site);
        return $"booted {string.Join(", ", order.Select(s => s.Name))}";
    }

    private async Task<string> SetPartitions(params (int From, int To, int? Port)[] cuts)
    {
        await _underlay.SetPartitions(cuts);
        _cuts = cuts.Length;
        return cuts.Length == 0 ? "reconnected" : "partitioned";
    }

    /// <summary>
    /// Takes the uplink down and up, then reapplies the machine's configuration, because the kernel silently drops the
    /// IPv4 routes and IPv6 addresses of a link that goes down.
    /// </summary>
    private async Task<string> Flap(ClusterMachine site)
    {
        await site.Host.Namespace.Ip("link set eth0 down", "link set eth0 up");
        await Configure(site);
        return "down and up";
    }

    private async Task Configure(ClusterMachine site)
    {
        await site.Host.Namespace.Ip([
            .. Uplink(IndexOf(site), site.AddressSet).Select(a => $"addr replace {a} dev eth0 nodad"),
        ]);
        await AddForeignState(site);
        await site.Host.CaptureBaseline();
    }

    /// <summary>
    /// Changes the host's addresses while its daemon is stopped, as an operator would. Skips the first host (the
    /// cluster seed), because the other hosts are configured with its address.
    /// </summary>
    private async Task<string> Renumber(ClusterMachine site, int number)
    {
        if (site == _sites[0])
            return "skipped: host is the seed";
        var before = Uplink(IndexOf(site), site.AddressSet);
        site.AddressSet = 1 + (number % 9);
        await site.Host.Daemon.Stop();
        await site.Host.Namespace.Ip([.. before.Select(a => $"addr del {a} dev eth0")]);
        await Configure(site);
        site.Host.Daemon.Config = BuildConfig(site.Name, Uplink(IndexOf(site), site.AddressSet), _schedule);
        await site.Host.Daemon.Start();
        return Uplink(IndexOf(site), site.AddressSet)[0];
    }

    private static async Task<string> DeleteOwnedObject(ClusterMachine site, int number)
    {
        var view = await site.Host.Namespace.Snapshot();
        var routes = view.OurRoutes.ToList();
        var links = view.Links.Where(l => l.IsOurs).ToList();
        if (routes.Count + links.Count == 0)
            return "skipped: no ipvland links or routes";
        var n = number % (routes.Count + links.Count);
        var line =
            n < routes.Count
                ? $"route del {(routes[n].Type == "unicast" ? "" : routes[n].Type + " ")}{routes[n].Destination} "
                    + $"proto 213 metric {routes[n].Metric}"
                : $"link del {links[n - routes.Count].Name}";
        await site.Host.Namespace.Ip(line);
        return line;
    }

    private async Task<string> DeleteParent(ClusterMachine site)
    {
        await _underlay.DeleteUplink(IndexOf(site));
        site.ActiveFaults.Add(Act.LoseParent);
        await site.Host.CaptureBaseline();
        return "parent link deleted";
    }

    private async Task<string> RestoreParent(ClusterMachine site)
    {
        if (!site.ActiveFaults.Remove(Act.LoseParent))
            return "skipped: parent link exists";
        await _underlay.RestoreUplink(IndexOf(site), Uplink(IndexOf(site), site.AddressSet));
        await AddForeignState(site);
        await site.Host.CaptureBaseline();
        return "parent link restored";
    }

    /// <summary>
    /// Runs <c>cluster forget</c> for a powered-off host. The command frees the host's address blocks, so the
    /// invariants cannot hold if the host is still running.
    /// </summary>
    private static async Task<string> Forget(ClusterMachine site, ClusterMachine dead)
    {
        if (!dead.IsOff)
            return "skipped: host is not powered off";
        var stopwatch = Stopwatch.StartNew();
        while (true)
        {
            // The command is rejected until the cluster detects the failure, so retry as an operator would.
            var result = await site.Host.Ctl.Run($"cluster forget {dead.Name}");
            if (
                !result.Err.Contains(RefusalCodes.HostAlive, StringComparison.Ordinal)
                || stopwatch.Elapsed > FailureDetectionTimeout
            )
            {
                return FormatOutcome(result);
            }
            await Task.Delay(1000);
        }
    }

    /// <summary>
    /// Shifts the daemon's clock by one to three whole days. A test takes only minutes, so removing whole days from an
    /// event's timestamp gives its true time.
    /// </summary>
    private static Task<string> ClockJump(ClusterMachine site, int number)
    {
        var days = (number % 6) - 3;
        site.Host.Daemon.ClockSkew = TimeSpan.FromDays(days < 0 ? days : days + 1);
        return Task.FromResult($"{site.Host.Daemon.ClockSkew.Value.TotalDays:+0;-0} days");
    }

    private int IndexOf(ClusterMachine site) => _sites.IndexOf(site);
}
