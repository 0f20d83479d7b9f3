using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

public sealed partial class RestartAddressTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DockerFact]
    public async Task Container_keeps_its_address_when_it_is_restarted_or_recreated()
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.7.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 net"
        );
        var (first, web) = (await Run("first"), await Run("web"));
        await Docker.RunChecked("rm -f first");

        await Docker.RunChecked("restart -t 0 web");
        Assert.Equal(web, await GetAddress("web"));

        await Docker.RunChecked("rm -f web");
        Assert.DoesNotContain(await Run("other"), (string[])[first, web]);
        Assert.Equal(first, await Run("first"));
        Assert.Equal(web, await Run("web"));

        async Task<string> Run(string name)
        {
            await Docker.RunChecked($"run -d --net=net --name={name} -i alpine /bin/sh");
            await Eventually.Holds(
                async () => (await Host.Ctl.Run($"endpoint inspect {name}")).EnsureSuccess(),
                20,
                Host
            );
            return await GetAddress(name);
        }

        async Task<string> GetAddress(string name) => (await Docker.Snapshot(name)).Link("eth0").GlobalAddresses[0];
    }
}
