using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests a Compose network that Docker creates and Podman joins by its name.</summary>
public sealed partial class PodmanTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Docker_keeps_its_network_only_if_Podman_has_joined(bool hasJoined)
    {
        var id = await CreateWithDocker();
        if (hasJoined)
            Assert.Empty(await GetCreateWarnings(Network("", "{}")));

        await _cni.Node.AssertSuccess<NetworkReply>(new UnbindNetworkCommand(Id));

        Assert.Equal(hasJoined, _cni.Node.View.Networks.ContainsKey(id));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Joining_without_the_registry_warns_unless_the_use_is_already_recorded(bool isRecorded)
    {
        await CreateWithDocker();
        await _cni.Node.Join("db_net", _cni.Host.Container("c1"));
        if (isRecorded)
            await CreateNetwork("", "{}");
        await _cni.KillNode();
        _cni.Host.IsRegistryUnreachable = true;
        await _cni.StartNode();

        var warnings = await GetCreateWarnings(Network("", "{}"));

        Assert.Equal(!isRecorded, warnings.Contains("Docker may remove network db_net", StringComparison.Ordinal));
    }

    private async Task<NetworkId> CreateWithDocker()
    {
        var id = NetworkId.From(Guid.NewGuid());
        var request = TestNode.BuildCreate(DockerOrigin.GenerateName(id), "10.1.0.0/24", ("parent", "eth0")).Request;
        await _cni.Node.AssertSuccess<NetworkReply>(
            new BindDefaultSubnetCommand(request, id, Id) { Name = "db_net", IsNameGlobal = true }
        );
        return id;
    }
}
