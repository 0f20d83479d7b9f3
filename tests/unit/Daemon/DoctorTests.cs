using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the machine checks of <c>doctor</c>.</summary>
public sealed class DoctorTests : DoctorTestBase
{
    [Fact]
    public void Healthy_machine_has_only_ok_findings()
    {
        WriteFile("/proc/mounts", "/dev/vda1 / ext4 rw 0 0");
        WriteFile("/proc/net/stat/arp_cache", ArpHeader, ArpLine(entries: 7, overflows: 0));
        WriteFile("/proc/sys/net/ipv4/neigh/default/gc_thresh3", "1024");
        IEnumerable<HealthCondition> findings =
        [
            .. RunChecks("neighbours", "kernel-version", "ipv6-routes"),
            .. MachineChecks.CheckFileSystem(Machine, "/var/lib/ipvland"),
            .. RunChecks("clock"),
            .. RunChecks("systemd-networkd", "NetworkManager"),
            .. MachineChecks.CheckCloud(Machine, Scene.View),
            .. CheckLinks(),
        ];
        Assert.All(findings, f => Assert.Equal(("ok", ""), (f.Level, f.Advice)));
        Assert.Equal(2, findings.Count()); // the file system and the parent
    }

    [Theory]
    [InlineData("/var/lib/kubelet")]
    [InlineData("/proc/1/root/var/lib/kubelet")]
    public void Kubernetes_node_gets_a_warning_that_NetworkPolicy_is_not_enforced(string kubelet)
    {
        Assert.Empty(KubernetesChecks.Check(Machine, Scene.View, watchesPolicies: false));
        WriteFile(kubelet + "/config.yaml", "");
        AssertFinding(
            KubernetesChecks.Check(Machine, Scene.View, watchesPolicies: false),
            "warning",
            "NetworkPolicy",
            "networkPolicy=true"
        );
        Assert.Empty(KubernetesChecks.Check(Machine, HostView.Empty, watchesPolicies: false));
        Assert.Single(KubernetesChecks.Check(Machine, Scene.View, watchesPolicies: true)); // It has no network "pods".
    }

    [Fact]
    public void Node_with_kube_proxy_in_ipvs_mode_gets_a_warning_if_it_has_a_NAT_network()
    {
        var network = Scene.View.Networks.Values.First();
        var spec = Support.Domains.Spec("10.244.0.0/16", "parent=eth0 nat=on");
        var view = Scene.View with
        {
            Networks = Scene.View.Networks.SetItem(network.Network, network with { Spec = spec }),
        };
        WriteFile("/proc/net/dev", "  eth0: 0 0");
        Assert.Empty(KubernetesChecks.CheckProxyMode(Machine, view));

        WriteFile("/proc/net/dev", "  eth0: 0 0\nkube-ipvs0: 0 0");

        AssertFinding(KubernetesChecks.CheckProxyMode(Machine, view), "warning", "ipvs", "nftables");
        Assert.Empty(KubernetesChecks.CheckProxyMode(Machine, Scene.View));
    }

    [Theory]
    [InlineData("containerd", "/etc/containerd/config.toml", "  bin_dir = \"/usr/lib/cni\"", "/usr/lib/cni")]
    [InlineData("containerd\0--config\0/etc/c.toml", "/etc/c.toml", "cni.bin_dirs = ['/a', '/b'] # '/c'", "/a")]
    [InlineData("containerd", "/etc/containerd/config.toml", "# bin_dir = '/a'", "/opt/cni/bin")]
    public void Plugin_outside_the_directory_of_containerd_is_reported(
        string command,
        string config,
        string setting,
        string directory
    )
    {
        Assert.Empty(KubernetesChecks.CheckPlugin(Machine, HostView.Empty));
        WriteFile("/proc/7/comm", "containerd");
        WriteFile("/proc/7/cmdline", command);
        WriteFile($"/proc/7/root{config}", setting);
        WriteFile("/proc/7/root/c/ipvland", "");

        var findings = KubernetesChecks.CheckPlugin(Machine, HostView.Empty);
        AssertFinding(findings, "warning", $"plugins in {directory}", $"cni.binDir={directory},");

        WriteFile($"/proc/7/root{directory}/ipvland", "");
        Assert.Empty(KubernetesChecks.CheckPlugin(Machine, HostView.Empty));
    }

    [Theory]
    [InlineData("tmpfs", "error", "the journal and the host's identity are lost on reboot")]
    [InlineData("nfs4", "warning", "locks")]
    public void Journal_not_on_a_local_disk_is_reported(string type, string level, string expectedText)
    {
        WriteFile(
            "/proc/mounts",
            "/dev/vda1 / ext4 rw 0 0",
            $"x /var/lib {type} rw 0 0",
            "tmpfs /var/lib/ipv tmpfs rw 0 0"
        );
        AssertFinding(MachineChecks.CheckFileSystem(Machine, "/var/lib/ipvland"), level, expectedText, "ipvland.data");
    }

    [Fact]
    public void Networkd_is_a_warning_unless_ManageForeignRoutes_is_off()
    {
        WriteFile("/run/systemd/netif/state", "");
        AssertNamedFinding(
            RunChecks("systemd-networkd", "NetworkManager"),
            "systemd-networkd",
            "warning",
            "ManageForeignRoutes=no"
        );
        WriteFile("/etc/systemd/networkd.conf.d/90-ipvland.conf", "[Network]", "ManageForeignRoutes = no");
        Assert.Equal("ok", Assert.Single(RunChecks("systemd-networkd", "NetworkManager")).Level);
    }

    [Fact]
    public void NetworkManager_is_a_warning_unless_the_links_are_unmanaged()
    {
        WriteFile("/run/NetworkManager/no-stub-resolv.conf", "");
        AssertNamedFinding(
            RunChecks("systemd-networkd", "NetworkManager"),
            "NetworkManager",
            "warning",
            "unmanaged-devices"
        );
        WriteFile(
            "/etc/NetworkManager/conf.d/ipvland.conf",
            "[keyfile]",
            "unmanaged-devices=interface-name:di-*;driver:ipvlan"
        );
        Assert.Equal("ok", Assert.Single(RunChecks("systemd-networkd", "NetworkManager")).Level);
    }

    [Fact]
    public void Unsynchronized_clock_is_a_warning()
    {
        Directory.CreateDirectory(Root + "/run/systemd/timesync");
        AssertNamedFinding(RunChecks("clock"), "clock", "warning", "timedatectl");
        WriteFile("/run/systemd/timesync/synchronized", "");
        Assert.Empty(RunChecks("clock"));
    }

    [Fact]
    public void Kernel_without_path_MTU_discovery_for_tunnels_is_a_warning_once_a_tunnel_exists()
    {
        WriteFile("/proc/sys/kernel/osrelease", "5.4.0-216-generic");
        Assert.Empty(RunChecks("neighbours", "kernel-version", "ipv6-routes"));
        WriteFile("/sys/class/net/ipvland-tunnel/mtu", "1450");
        AssertNamedFinding(
            RunChecks("neighbours", "kernel-version", "ipv6-routes"),
            "kernel-version",
            "warning",
            "5.4.0",
            "Linux 5.9"
        );
    }

    [Fact]
    public void Half_full_neighbour_table_is_a_warning()
    {
        WriteFile("/proc/sys/net/ipv4/neigh/default/gc_thresh3", "8");
        WriteFile("/proc/net/stat/arp_cache", ArpHeader, ArpLine(entries: 5, overflows: 0));
        AssertNamedFinding(
            RunChecks("neighbours", "kernel-version", "ipv6-routes"),
            "neighbours",
            "warning",
            "5 of 8 IPv4",
            "ipv4.neigh.default.gc_thresh3=64"
        );
    }

    [Fact]
    public void Neighbour_table_overflow_is_reported_until_the_table_is_enlarged()
    {
        WriteFile("/proc/sys/net/ipv6/neigh/default/gc_thresh3", "1024");
        WriteFile(
            "/proc/net/stat/ndisc_cache",
            ArpHeader,
            ArpLine(entries: 16, overflows: 0),
            ArpLine(entries: 16, overflows: 18)
        );
        AssertNamedFinding(
            RunChecks("neighbours", "kernel-version", "ipv6-routes"),
            "neighbours",
            "warning",
            "16 of 1024 IPv6",
            "overflowed 18 times",
            "ipv6.neigh"
        );
        WriteFile("/proc/sys/net/ipv6/neigh/default/gc_thresh3", "8192");
        Assert.Empty(RunChecks("neighbours", "kernel-version", "ipv6-routes"));
    }

    [Theory]
    [InlineData(10, "may be intact")]
    [InlineData(14, "may be intact")]
    [InlineData(11, "Restore a backup")]
    public void A_restore_is_not_advised_for_an_error_of_the_disk(int code, string advice) =>
        AssertFinding([JournalChecks.DescribeUnreadable("j.db", new SqliteException("", code))], "error", advice);

    [Fact]
    public void A_disk_that_is_nearly_full_is_an_error()
    {
        AssertFinding(
            MachineChecks.CheckDisk("/var/lib/ipvland", 99 << 20),
            "error",
            "99 MiB left",
            "all changes are rejected"
        );
        AssertFinding(MachineChecks.CheckDisk("/var/lib/ipvland", 200L << 20), "ok", "200 MiB");
        AssertFinding(MachineChecks.CheckDisk("/var/lib/ipvland", 200L << 20, 3), "error", "3 inodes left");
    }

    [Fact]
    public void Missing_ipvlan_support_is_an_error_once_a_network_needs_it()
    {
        var features = KernelFeatures.Complete with { IpvlanProblem = "modprobe ipvlan" };
        AssertFinding(KernelChecks.CheckLinkTypes(features, HostView.Empty), "ok", "not needed by any network: ipvlan");
        AssertNamedFinding(KernelChecks.CheckLinkTypes(features, Scene.View), "kernel", "error", "modprobe ipvlan");
        AssertFinding(KernelChecks.CheckLinkTypes(KernelFeatures.Complete, Scene.View), "ok", "802.1q");
    }

    [Theory]
    [InlineData("3.10.0-1160.el7.x86_64", true)]
    [InlineData("4.19.0-27-amd64", true)]
    [InlineData("4.20.0", false)]
    [InlineData("5.4.0-216-generic", false)]
    public void Kernel_older_than_the_minimum_is_reported(string release, bool isReported)
    {
        WriteFile("/proc/sys/kernel/osrelease", release);
        Assert.Equal(
            isReported ? ["kernel-version"] : [],
            RunChecks("neighbours", "kernel-version", "ipv6-routes").Select(f => f.Check)
        );
    }

    [Theory]
    [InlineData("6.1.0-32-amd64", true)]
    [InlineData("6.3.0", false)]
    [InlineData("7.0", false)]
    public void Low_IPv6_route_limit_is_reported_on_kernels_before_6_3(string release, bool isReported)
    {
        WriteFile("/proc/sys/net/ipv6/route/max_size", "4096");
        WriteFile("/proc/sys/kernel/osrelease", release);
        Assert.Equal(
            isReported,
            RunChecks("neighbours", "kernel-version", "ipv6-routes")
                .Any(f => f.Check == "ipv6-routes" && f.Advice.Contains("route.max_size=", StringComparison.Ordinal))
        );
    }

    /// <summary><c>doctor</c> is needed most when the node does not start.</summary>
    [Fact]
    public async Task Doctor_reports_startup_problems_without_a_running_node()
    {
        File.WriteAllText(Root + "/journal.db", "no journal at all, and longer than a header would have to be");
        var report = await Doctor.RunOfflineChecks(Settings());
        var journal = Assert.Single(report.Findings, f => f is { Check: "journal", Level: "error" });
        Assert.Contains("journal.db cannot be read", journal.Text, StringComparison.Ordinal);
        Assert.Contains("journal verify", journal.Advice, StringComparison.Ordinal);
        string[] first = ["node", "journal", "kernel"];
        Assert.Equal(first, report.Findings.Select(f => f.Check).Take(first.Length));
        Assert.DoesNotContain(report.Findings, f => f.Code == HealthCodes.CheckFailed);

        File.WriteAllText(Root + "/wrong.conf", "ipvland.cluster.port = 70000");
        using var output = new StringWriter();
        Assert.Equal(1, await DoctorCommand.Run(Root + "/wrong.conf", Root, json: false, output));
        Assert.Matches("^error +config +ipvland.cluster.port = 70000", output.ToString());
    }

    [Fact]
    public void Warnings_alone_leave_the_report_healthy()
    {
        Assert.True(Doctor.CreateReport([CheckResult.Passed("a", ""), CheckResult.Warning("b", "", "")]).Healthy);
        Assert.False(Doctor.CreateReport([CheckResult.Passed("a", ""), CheckResult.Error("b", "", "")]).Healthy);
    }
}
