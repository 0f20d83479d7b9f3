using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests <c>addresses=dhcp</c> with real Docker and dnsmasq.</summary>
public sealed class DhcpDockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DhcpDockerFact]
    public async Task Manual_example_keeps_its_leases_across_restarts_and_releases_them()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await DhcpRuntimeExamples.Type("Docker", Host, $"DOCKER_HOST=unix://{Docker.Socket}");
        DhcpRuntimeExamples.AssertConfigured(await Docker.Snapshot("db"), "192.168.1.51/24");
        Assert.True(await Docker.CanPing("web", "192.168.1.1"));
        Assert.Equal(
            "192.168.1.51",
            await Docker.RunChecked("inspect -f {{.NetworkSettings.Networks.lan.IPAddress}} db")
        );

        DhcpRuntimeExamples.AssertConfigured(await Docker.Snapshot("web"), "192.168.1.50/24");
        await Eventually.Holds(() => Host.Ctl.Endpoint("web"), 20, Host);
        var clientId = (await Host.Ctl.Endpoint("web")).Lease!.ClientId;
        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        await RestartOnceNamed("web");
        Assert.Equal(clientId, (await Host.Ctl.Endpoint("web")).Lease!.ClientId);

        await Docker.RunChecked("stop -t 0 db web");
        await Eventually.IsTrue(() => server.Leases.Length == 0, "the leases were not released", 10, Host);
        await Docker.RunChecked("start db");
        DhcpRuntimeExamples.AssertConfigured(await Docker.Snapshot("db"), "192.168.1.51/24");

        // A new container is not mistaken for the stopped one, and is known to the server by its host name.
        await Docker.RunChecked("run -dit --name app-1 --hostname cache --network lan alpine sh");
        Assert.Contains(" cache ", server.Leases, StringComparison.Ordinal);
        Assert.DoesNotContain(" web ", server.Leases, StringComparison.Ordinal);

        // The manual's advice for a Compose that ignores driver_opts. The option lasts across restarts.
        await Docker.RunChecked("network disconnect lan app-1");
        await Docker.RunChecked("network connect --driver-opt dhcp_name=web --alias app lan app-1");
        await Docker.RunChecked("restart -t 0 app-1");
        Assert.Contains("192.168.1.50/24", (await Docker.Snapshot("app-1")).Link("eth0").GlobalAddresses);
    }

    [DhcpDockerFact]
    [Trait("run", "full")]
    public async Task Containers_that_start_together_are_named_afterwards_and_an_unused_reservation_is_reported()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await Docker.RunChecked("network create -d ipvland --ipam-driver null -o parent=eth0 -o addresses=dhcp lan");
        const string Run = "run -d --restart=always --stop-signal KILL --network lan";
        await Docker.RunChecked($"{Run} --name web alpine sleep 1000");
        await Docker.RunChecked($"{Run} --name app-1 --hostname cache alpine sleep 1000");

        await Docker.Stop();
        await Docker.Start();

        await Host.WaitForStatus("reservation-unused: container web leased .*'docker restart web'");
        await Eventually.IsTrue(() => server.Leases.Contains(" cache ", StringComparison.Ordinal), "no name", 20, Host);
        Assert.True(await Docker.CanPing("web", "192.168.1.1"));
        await Docker.RunChecked("restart web");
        DhcpRuntimeExamples.AssertConfigured(await Docker.Snapshot("web"), "192.168.1.50/24");
        await Host.WaitForStatus("(?s)^(?!.*reservation-unused)");
    }

    [DhcpDockerFact]
    [Trait("run", "full")]
    public async Task Auto_created_dual_stack_network_works_across_a_dockerd_restart()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await Host.Ctl.RunChecked("network create --subnet fd07::/64 -o parent=eth0 -o addresses=dhcp dual");
        await Eventually.Holds(async () => Assert.Equal(["dual"], await Docker.ListNetworks("ipvland")), 20, Host);
        await Docker.RunChecked(
            "run -d --name db --stop-signal KILL --network name=dual,driver-opt=dhcp_name=db alpine sleep 1000"
        );
        Assert.Equal(["192.168.1.51/24", "fd07::2/64"], (await Docker.Snapshot("db")).Link("eth0").GlobalAddresses);

        await Docker.Stop();
        await Docker.Start();
        await Docker.RunChecked("start db");
        Assert.Contains("192.168.1.51/24", (await Docker.Snapshot("db")).Link("eth0").GlobalAddresses);
    }

    [DhcpDockerFact]
    [Trait("run", "full")]
    public async Task Errors_name_the_IPAM_driver_to_use_or_the_missing_server()
    {
        const string Create = "network create -d ipvland -o parent=eth0 -o addresses=dhcp";
        await AssertRejected($"{Create} lan", "--ipam-driver null");
        await AssertRejected($"{Create} --ipam-driver ipvland lan", "--ipam-driver null");
        await Docker.RunChecked($"{Create} --ipam-driver null lan");
        await AssertRejected("run -d --network lan alpine sleep 1000", "no DHCP server responded");
        Assert.Empty(await Host.Ctl.Endpoints());
    }

    private async Task RestartOnceNamed(string container)
    {
        await Eventually.Holds(() => Host.Ctl.Endpoint(container), 20, Host);
        await Docker.RunChecked($"restart -t 0 {container}");
        await Eventually.Holds(() => Host.Ctl.Endpoint(container), 20, Host);
    }
}

[AttributeUsage(AttributeTargets.Method)]
internal sealed class DhcpDockerFactAttribute : FactAttribute
{
    public DhcpDockerFactAttribute() => Skip = Machine.DockerSkipReason ?? DhcpLan.GetSkipReason(DhcpLan.Dnsmasq);
}
