using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Macvlan;

public sealed class KernelWithoutIpvlanTests
{
    [OnlyMacvlanFact]
    public async Task Example_of_the_run_script_works_and_status_offers_macvlan()
    {
        var script = await File.ReadAllLinesAsync(Path.Combine(Machine.Repository, "host", "run"));
        var example = script
            .Single(line => line.Contains("link=macvlan", StringComparison.Ordinal))
            .Split('"')[1]
            .Replace("${PARENT:-eth0}", "eth0", StringComparison.Ordinal);
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        await using var host = LabHost.On(underlay.Hosts[0], new("h1"));
        await host.Daemon.Start();
        Assert.Contains((await host.Ctl.Doctor()).Findings, f => f is { Check: "kernel", Level: "ok" });
        await host.Ctl.RunChecked("network create --subnet 10.1.0.0/24 -o parent=eth0 lan");
        await host.WaitForProblem("only to networks with '-o nat=on' or '-o link=macvlan'");
        Assert.Contains((await host.Ctl.Doctor()).Findings, f => f is { Check: "kernel", Level: "error" });
        await host.RemoveNetwork("lan");

        await host.CreateNetwork($"{example} shop");

        await (await host.RunContainer("shop")).AssertCanPing(await host.RunContainer("shop"));
        Assert.Equal("ready", (await host.Ctl.Status()).State);
    }

    private sealed class OnlyMacvlanFactAttribute : FactAttribute
    {
        public OnlyMacvlanFactAttribute() =>
            Skip = Requires.GetSkipReason(Needs.Root)
                ?? (
                    KernelProbe.Run() is { IpvlanProblem: not null, MacvlanProblem: null }
                        ? null
                        : "needs a kernel with macvlan, but no ipvlan"
                );
    }
}
