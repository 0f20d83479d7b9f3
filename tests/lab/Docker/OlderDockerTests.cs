using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Migrates networks that an older dockerd created, and that the current one keeps but would reject.</summary>
[Trait("run", "full")]
public sealed class OlderNetworkMigrationTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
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
