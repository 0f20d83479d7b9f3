using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>Simulates a reboot: kernel state is lost, but the data directory is intact.</summary>
public class NewBootTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Vlan = "--subnet=192.168.20.0/24 -o parent=eth0.20 ipvlan20";
    private const string Isolated = "--subnet=192.168.10.0/24 isolated1";
    private const string Routed =
        "--subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0 -o ipvlan_mode=l3 ipnet110";

    [LabFact]
    public async Task Parent_links_and_routes_of_type_unreachable_are_restored_after_a_reboot()
    {
        await Host.CreateNetwork(Vlan);
        await Host.CreateNetwork(Isolated);
        await Host.CreateNetwork(Routed);
        var original = await Host.RunContainer("ipnet110");
        await KernelConsistency.AssertEventually(Host);
        var before = await Host.Namespace.Snapshot();
        Assert.NotEmpty(before.OurRoutes);

        await Host.Daemon.Kill();
        await Host.DeleteNamespace(original);
        await ClearKernelState();
        await Host.AssertBaseline();
        await Host.Daemon.Start();

        await KernelConsistency.AssertEventually(Host);
        Lines.AssertEquivalent(
            before.Links.Select(l => l.ToString()),
            (await Host.Namespace.Snapshot()).Links.Select(l => l.ToString())
        );
        await Eventually.Holds(
            async () =>
                Lines.AssertEquivalent(
                    before.OurRoutes.Select(r => r.Text),
                    (await Host.Namespace.Snapshot()).OurRoutes.Select(r => r.Text)
                ),
            seconds: 10,
            Host
        );
        var container = await Host.RunContainer("ipvlan20");
        await container.AssertCanPing("192.168.20.1");
    }

    [LabFact]
    public async Task Endpoints_whose_namespace_is_gone_are_reported_and_released()
    {
        await Host.CreateNetwork(Routed);
        var gone = await Host.RunContainer("ipnet110 --ip=192.168.110.50 --ip6=2001:db8:abc6::50");
        await Host.Daemon.Kill();
        await Host.DeleteNamespace(gone);
        await ClearKernelState();

        await Host.Daemon.Start();

        await Eventually.Holds(
            async () =>
            {
                Assert.DoesNotContain(await Host.Ctl.Endpoints(), e => e.State == "joined");
                Assert.Contains(gone.Namespace.Name, Host.Daemon.LogTail(), StringComparison.Ordinal);
            },
            seconds: 10,
            Host
        );
        var next = await Host.RunContainer("ipnet110 --ip=192.168.110.50 --ip6=2001:db8:abc6::50");
        await next.AssertAddresses("192.168.110.50/24", "2001:db8:abc6::50/64");
    }

    [LabFact]
    public async Task Running_daemon_restores_a_deleted_link()
    {
        await Host.CreateNetwork(Isolated);
        var dummy = (await Host.Namespace.Snapshot()).Links.Single(l => l.IsOurs).Name;

        await Host.Namespace.Ip($"link del {dummy}");

        await KernelConsistency.AssertEventually(Host, seconds: 20);
    }

    [LabFact]
    public async Task Running_daemon_restores_deleted_routes()
    {
        await Host.CreateNetwork(Routed);
        await Host.RunContainer("ipnet110");
        await KernelConsistency.AssertEventually(Host);
        var routes = (await Host.Namespace.Snapshot()).OurRoutes.ToArray();
        Assert.NotEmpty(routes);

        await Host.Namespace.Ip("route flush table all proto 213");

        await Eventually.Holds(
            async () =>
                Lines.AssertEquivalent(
                    routes.Select(r => r.Text),
                    (await Host.Namespace.Snapshot()).OurRoutes.Select(r => r.Text)
                ),
            seconds: 20,
            Host
        );
    }

    private async Task ClearKernelState()
    {
        var ours = (await Host.Namespace.Snapshot()).Links.Where(l => l.IsOurs).Select(l => $"link del {l.Name}");
        await Host.Namespace.Ip(["route flush table all proto 213", .. ours]);
    }
}
