using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests Docker containers whose DHCP server is late or refuses their lease.</summary>
public sealed class DockerLeaseRecoveryTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string CreateNetwork =
        "network create -d ipvland --ipam-driver null -o parent=eth0 -o addresses=dhcp lan";

    [DockerLeaseFact]
    [Trait("run", "full")]
    public async Task Container_with_a_restart_policy_is_started_when_the_server_comes_up_after_dockerd()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await Docker.RunChecked(CreateNetwork);
        await RunContainer("web", "always");
        await RunContainer("db", "unless-stopped");
        await Docker.RunChecked("stop db");

        await server.Stop();
        await Docker.Stop();
        await Docker.Start();

        await Host.WaitForStatus("lease-failed: cannot get a DHCP lease on eth0 .* no DHCP server responded");
        await Host.WaitForStatus("lease-failed: container web is stopped");

        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);

        await Eventually.Holds(
            async () => Assert.Equal("web", await Docker.RunChecked("ps --format {{.Names}}")),
            30,
            Host
        );
        Assert.True(await Router.CanReach("192.168.1.50"));
        await Host.WaitForHealthyLeases();
    }

    [DockerLeaseFact]
    [Trait("run", "full")]
    public async Task Container_is_named_while_another_address_is_offered_and_then_regains_its_own()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq([.. DhcpRuntimeExamples.ServerOptions, "--dhcp-option=option:T1,3"]);
        await Docker.RunChecked(CreateNetwork);
        await RunContainer("web", "no");
        await Eventually.Holds(() => Host.Ctl.Endpoint("web"), 20, Host);

        await Host.ReplaceServer(server, "--dhcp-host=web,192.168.1.60");

        await Host.WaitForStatus("now offers 192.168.1.60.*Run 'docker restart web'");
        Assert.Empty((await Docker.Snapshot("web")).Link("eth0").GlobalAddresses);

        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);

        await Eventually.Holds(
            async () => DhcpRuntimeExamples.AssertConfigured(await Docker.Snapshot("web"), "192.168.1.50/24"),
            30,
            Host
        );
        Assert.True(await Docker.CanPing("web", "192.168.1.1"));
        await Host.WaitForHealthyLeases();
    }

    [DockerLeaseFact]
    [Trait("run", "full")]
    public async Task Restarted_daemon_reports_a_waiting_container_while_it_tries_to_start_it()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await Docker.RunChecked(CreateNetwork);
        await RunContainer("web", "always");
        await server.Stop();
        await Docker.Stop();
        await Docker.Start();

        await Host.Daemon.Kill();
        await Host.Daemon.Start();

        // The attempt lasts only 9 s. The log records whether the condition was raised before it failed.
        await Host.WaitForStatus("cannot get a DHCP lease");
        var log = Host.Daemon.Log.Split("=== start")[^1];
        Assert.Contains("container web is stopped", log.Split("cannot get a DHCP lease")[0], StringComparison.Ordinal);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await Host.WaitForStatus("(?s)^(?!.*(lease-|web is stopped))");
        Assert.Equal("web", await Docker.RunChecked("ps --format {{.Names}}"));
    }

    private Task<string> RunContainer(string name, string policy) =>
        Docker.RunChecked(
            $"run -d --name {name} --restart={policy} --stop-signal KILL "
                + $"--network name=lan,driver-opt=dhcp_name={name} alpine sleep 1000"
        );

    private sealed class DockerLeaseFactAttribute : FactAttribute
    {
        public DockerLeaseFactAttribute() => Skip = Machine.DockerSkipReason ?? DhcpLan.GetSkipReason(DhcpLan.Dnsmasq);
    }
}
