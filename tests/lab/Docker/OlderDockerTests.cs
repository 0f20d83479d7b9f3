using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests networks that an older dockerd creates, and that the current one keeps but would reject.</summary>
[Trait("run", "full")]
public sealed class OlderDockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [OlderDockerFact]
    public async Task Network_with_host_bits_is_migrated_and_rolled_back_with_its_addresses()
    {
        await Docker.Stop();
        await Docker.Start(program: Dockerd.InstalledProgram);
        await Docker.RunChecked(
            "network create -d ipvlan --subnet=192.168.20.1/24 --ip-range=192.168.20.100/28 --gateway=192.168.20.1 "
                + "-o parent=eth0.20 lan"
        );
        await Docker.RunChecked("create --net=lan --name=typo --ip=10.9.0.1 alpine /bin/sh");
        await Docker.Stop();
        await Docker.Start();
        await Docker.RunChecked("run -d --net=lan --name=web --stop-signal=KILL -i alpine /bin/sh");
        var migrate = $"docker migrate lan --docker-socket {Docker.Socket}";

        Assert.Contains("container typo is outside", (await Host.Ctl.Run(migrate)).Err, StringComparison.Ordinal);
        await Docker.RunChecked("network disconnect lan typo");
        foreach (var (options, driver) in new[] { ("", DockerHostFixture.Driver), ("--rollback", "ipvlan") })
        {
            await Host.Ctl.RunChecked($"{migrate} {options}");

            Assert.Equal(["lan"], await Docker.ListNetworks(driver));
            Assert.Equal(["192.168.20.96/24"], (await Docker.Snapshot("web")).Links.SelectMany(l => l.GlobalAddresses));
            Assert.True(await Docker.CanPing("web", "192.168.20.1"));
        }

        await Docker.Clear("ipvlan");
    }

    /// <summary>An example from Docker's ipvlan documentation, which Docker 25 and later reject themselves.</summary>
    [OlderDockerFact]
    public async Task Subnets_with_host_bits_set_are_accepted_and_normalized()
    {
        await Docker.Stop();
        await Docker.Start(program: Dockerd.InstalledProgram);
        await Docker.RunChecked(
            "network create -d ipvland --subnet=172.16.80.0/24 --gateway=172.16.80.1 -o parent=eth0.10 nm10"
        );
        await Docker.RunChecked(
            "network create -d ipvland --subnet=172.16.50.0/22 --gateway=172.16.50.1 -o parent=eth0.20 nm20"
        );
        await Docker.RunChecked(
            "network create -d ipvland --subnet=10.1.100.0/16 --gateway=10.1.100.1 -o parent=eth0.30 nm30"
        );
        await Docker.RunChecked("run --net=nm20 --name=k20 -id alpine /bin/sh");
        await AssertConfigured(
            "k20",
            ["172.16.48.1/22"],
            ["172.16.48.0/22 dev eth0 proto kernel scope link src 172.16.48.1", "default via 172.16.50.1 dev eth0"]
        );
        await Docker.Clear(DockerHostFixture.Driver);
        await Docker.Stop();
        await Docker.Start();
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class OlderDockerFactAttribute : FactAttribute
    {
        private const int FirstStrictVersion = 25;

        public OlderDockerFactAttribute() =>
            Skip = Machine.GetSkipReason([.. Dockerd.Programs, Dockerd.InstalledProgram])
                ?? (GetInstalledVersion() < FirstStrictVersion ? null : "needs Docker 24 or older, as on Debian 12");

        /// <summary>Returns the major version from "Docker version 20.10.24, build ...".</summary>
        private static int GetInstalledVersion()
        {
            var start = new ProcessStartInfo(Dockerd.InstalledProgram, "--version") { RedirectStandardOutput = true };
            using var process = Process.Start(start)!;
            var output = process.StandardOutput.ReadToEnd();
            return int.Parse(output.Split(' ', '.')[2], CultureInfo.InvariantCulture);
        }
    }
}
