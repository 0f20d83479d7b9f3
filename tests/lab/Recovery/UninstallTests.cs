using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Verifies that <c>ipvlanctl uninstall</c> removes exactly the kernel state that ipvland owns, on the host and in its
/// containers.
/// </summary>
public class UninstallTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Foreign = "10.99.0.0/24 dev eth0 proto static metric 4213";

    [LabFact]
    public async Task Uninstall_leaves_the_kernel_as_it_was_before_the_first_start()
    {
        await Host.CreateNetwork("--subnet=192.168.20.0/24 -o parent=eth0.20 ipvlan20");
        await Host.CreateNetwork(
            "--subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0 -o ipvlan_mode=l3 ipnet110"
        );
        await Host.CreateNetwork("--subnet=192.168.10.0/24 isolated1");
        var container = await Host.RunContainer("ipnet110");
        await Host.Namespace.Ip($"route add {Foreign}");

        Assert.Contains("another ipvland is running", (await Uninstall("")).Err, StringComparison.Ordinal);
        await Host.Daemon.Stop();
        var before = await Host.Namespace.Snapshot();
        Assert.Contains("eth0.20", (await Uninstall("--dry-run")).EnsureSuccess().Out, StringComparison.Ordinal);
        Lines.AssertEquivalent(before.AllState, (await Host.Namespace.Snapshot()).AllState);
        (await Uninstall("")).EnsureSuccess();

        await Host.Namespace.Ip($"route del {Foreign}");
        await Host.WaitForBaseline();
        Assert.Equal(["lo"], (await container.Snapshot()).Links.Select(l => l.Name));
        Assert.Contains("Nothing to remove", (await Uninstall("")).EnsureSuccess().Out, StringComparison.Ordinal);
    }

    [NatFact]
    public async Task Uninstall_deletes_the_policy_tables_of_the_host_and_its_containers()
    {
        await Host.CreateNetwork("--subnet=192.168.30.0/24 -o parent=eth0 -o policy=closed closed");
        Netns[] namespaces = [Host.Namespace, (await Host.RunContainer("closed")).Namespace];
        await Host.Daemon.Stop();
        Assert.All(await ListTables(), tables => Assert.Contains("ipvland_policy", tables, StringComparison.Ordinal));

        (await Uninstall("")).EnsureSuccess();
        Assert.Equal(["", ""], await ListTables());

        Task<string[]> ListTables() =>
            Task.WhenAll(namespaces.Select(async n => (await n.Run("nft", "list", "tables")).EnsureSuccess().Out));
    }

    private Task<ShellResult> Uninstall(string arguments) =>
        Shell.Run(
            "nsenter",
            [
                $"--net={Host.Namespace.Path}",
                Path.Combine(Machine.BinDirectory, "ipvlanctl"),
                "uninstall",
                "--data",
                Host.Daemon.Data,
                .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            ],
            seconds: 30
        );
}
