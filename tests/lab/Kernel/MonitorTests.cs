using System.Collections.Concurrent;
using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class MonitorTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);
    private readonly KernelHost _host = new();
    private readonly BlockingCollection<KernelChanges> _changes = [];

    public void Dispose()
    {
        _host.Dispose();
        _changes.Dispose();
    }

    [KernelFact]
    public void Monitor_reports_the_kind_of_each_external_change()
    {
        using var watch = _host.Kernel.Watch(_changes.Add);
        _host.Ip("link set eth0 alias hello");
        Assert.Equal(KernelChanges.Links, NextChange());
        _host.Ip("addr add 10.9.0.1/32 dev lo");
        Assert.Equal(KernelChanges.Addresses, NextChange() & KernelChanges.Addresses);
        _host.Ip("route add unreachable 10.2.0.0/26 proto 213 metric 4214");
        Assert.Equal(KernelChanges.Routes, NextChange());
        _host.Ip("-6 route add unreachable 2001:db8:2::/64 proto 213 metric 4214");
        Assert.Equal(KernelChanges.Routes, NextChange());
    }

    [KernelFact]
    public void Monitor_ignores_routes_added_by_other_programs()
    {
        using var watch = _host.Kernel.Watch(_changes.Add);
        _host.Ip("route add 10.2.0.0/26 via 10.0.0.2 proto 77");
        _host.Ip("link set eth0 alias end");
        Assert.Equal(KernelChanges.Links, NextChange());
    }

    [KernelFact(Needs.Ipvlan)]
    public void Monitor_detects_slave_changes_in_other_namespaces_through_the_parent()
    {
        var web = _host.AddSandbox("web");
        using var watch = _host.Kernel.Watch(_changes.Add);
        _host.Ip("link set eth0 alias known");
        Assert.Equal(KernelChanges.Links, NextChange());
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        _host.ApplyChecked(new PlugSlave(slave));
        Assert.Equal(KernelChanges.Slaves, NextChange());
        _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, web));
        Assert.Equal(KernelChanges.Slaves, NextChange());
    }

    [KernelFact]
    public void Link_that_waits_for_its_runtime_is_a_slave_change_until_it_leaves_the_host()
    {
        var web = _host.AddSandbox("web");
        var name = KernelHost.Slave('b', web, "10.1.0.2/16").TemporaryName;
        using var watch = _host.Kernel.Watch(_changes.Add);
        _host.Ip($"link add {name} type veth peer name other netns {KernelText.GetNamespaceName(web)}");
        Assert.Equal(KernelChanges.Slaves, NextChange());
        _host.Ip($"link set {name} netns {KernelText.GetNamespaceName(web)}");
        Assert.Equal(KernelChanges.Links, NextChange() & KernelChanges.Links);
    }

    [KernelFact]
    public void Monitor_coalesces_a_burst_of_changes()
    {
        using var watch = _host.Kernel.Watch(_changes.Add);
        AddRoutes(1000);
        _host.Ip("link set eth0 alias end");
        var calls = 1;
        while (!NextChange().HasFlag(KernelChanges.Links))
            calls++;
        Assert.InRange(calls, 1, 200);
    }

    [KernelFact]
    public void Monitor_reports_all_change_kinds_after_a_buffer_overrun()
    {
        using var gate = new ManualResetEventSlim();
        using var watch = _host.Kernel.Watch(
            changes =>
            {
                _changes.Add(changes);
                gate.Wait(WaitTimeout);
            },
            receiveBuffer: 2304
        );
        _host.Ip("link set eth0 alias begin");
        Assert.Equal(KernelChanges.Links, NextChange());
        AddRoutes(2000);
        gate.Set();
        Assert.Equal(KernelChanges.All, NextChange());
        _host.Ip("link set eth0 alias still-listening");
        while (!NextChange().HasFlag(KernelChanges.Links))
            ; // Skip any earlier notifications.
    }

    [KernelFact]
    public void Monitor_reports_nothing_after_disposal()
    {
        var watch = _host.Kernel.Watch(_changes.Add);
        watch.Dispose();
        watch.Dispose();
        _host.Ip("link set eth0 alias unheard");
        Assert.False(_changes.TryTake(out _, TimeSpan.FromMilliseconds(100)));
    }

    private KernelChanges NextChange() =>
        _changes.TryTake(out var changes, WaitTimeout)
            ? changes
            : throw new TimeoutException("No change was reported.");

    private void AddRoutes(int count) =>
        _host.ApplyChecked([
            .. Enumerable
                .Range(0, count)
                .Select(i => new AddRoute(
                    Route.Unreachable(
                        Prefix.Parse($"10.{16 + (i / 256)}.{i % 256}.0/26", CultureInfo.InvariantCulture),
                        Ownership.BlockUnreachableMetric
                    )
                )),
        ]);
}
