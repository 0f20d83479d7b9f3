using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests that <c>docker migrate</c> keeps a network that dockerd would not create again.</summary>
public sealed class MigrationCheckTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Subnet = "--subnet=192.168.20.0/24";

    [DockerFact]
    public async Task Network_is_kept_if_another_one_would_prevent_its_return_to_the_driver_of_Docker()
    {
        await Docker.RunChecked($"network create -d ipvlan {Subnet} -o parent=eth0 lan");
        await Docker.RunChecked($"network create -d ipvlan {Subnet} --ip-range=192.168.20.64/26 other");
        await AssertRefused("", "overlaps 192.168.20.0/24 of Docker network other");
        await Docker.RunChecked("network rm other");
        await Host.Ctl.RunChecked($"docker migrate lan --docker-socket {Docker.Socket}");

        await Docker.RunChecked("network create -d ipvlan --subnet=10.9.0.0/24 -o parent=eth0 other");
        await AssertRefused("--rollback --dry-run", "is already using parent interface eth0");
        await AssertRefused("--rollback", "is already using parent interface eth0");
        await Docker.RunChecked("network rm other");
        await Host.Ctl.RunChecked($"docker migrate lan --docker-socket {Docker.Socket} --rollback");

        Assert.Equal(["lan"], await Docker.ListNetworks("ipvlan"));
        Assert.Equal(["none"], await Docker.ListNetworks("null"));
        await Docker.Clear("ipvlan");
    }

    private async Task AssertRefused(string options, string reason)
    {
        var id = await GetId();
        var result = await Host.Ctl.Run($"docker migrate lan --docker-socket {Docker.Socket} {options}");
        Assert.Contains(reason, result.Err, StringComparison.Ordinal);
        Assert.Equal((Support.Ctl.Refused, id), (result.ExitCode, await GetId()));

        async Task<string?> GetId() => (string?)(await Docker.Get("/networks/lan"))?["Id"];
    }
}
