using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests <c>ipvlanctl apply</c> on a network that carries traffic.</summary>
public class ApplyTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    /// <summary>A /30 has one address besides its gateway.</summary>
    private const string OneSubnet = """
        networks:
          shop:
            driver_opts:
              parent: eth0.140
            ipam:
              config:
                - subnet: 192.168.140.0/30

        """;

    [LabFact]
    public async Task Full_network_gets_a_second_subnet_through_apply_with_no_ping_lost()
    {
        var file = Path.Combine(Host.Daemon.Data, "networks.yaml");
        await File.WriteAllTextAsync(file, OneSubnet);
        await Host.Ctl.RunChecked($"apply -f {file}");
        var first = await Host.RunContainer("shop");
        await first.AssertCanPing("192.168.140.1");
        var second = await Host.NewContainer();
        var refused = await Host.Ctl.Run(LabHost.JoinCommand(second, "shop"));
        Assert.Contains("[addresses-exhausted]", refused.Err, StringComparison.Ordinal);

        using var pings = new PingLoop(first.Namespace.Path, "192.168.140.1");
        await pings.WaitForReplies();
        await File.AppendAllTextAsync(file, "        - subnet: 192.168.142.0/24\n");
        var output = await Host.Ctl.RunChecked($"apply -f {file}");
        await Host.Join(second, "shop");
        await second.AssertCanPing("192.168.142.1");
        await pings.WaitForReplies();

        Assert.Empty(pings.Lost);
        Assert.Contains("+ subnet: 192.168.142.0/24", output, StringComparison.Ordinal);
        await first.AssertAddresses("192.168.140.2/30");
        await second.AssertAddresses("192.168.142.2/24");

        await Host.RemoveContainer(first);
        await Host.RemoveContainer(second);
        await Host.RemoveNetwork("shop");
    }
}
