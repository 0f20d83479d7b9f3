using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests a Compose network that Docker creates and Podman joins by its name.</summary>
public sealed partial class PodmanTests
{
    [Theory]
    [InlineData("db_net", "")]
    [InlineData("shared", "")]
    [InlineData("alias", "db_net")]
    public async Task Opened_network_refuses_a_closed_definition_and_is_reported_for_an_existing_one(
        string name,
        string target
    )
    {
        const string Subnet = """{"subnet":"10.1.0.0/16"}""";
        const string Options = """{"parent":"eth0","policy":"closed"}""";
        const string Fix = "'ipvlanctl network update -o policy=closed db_net'";
        await CreateNetwork(Subnet, Options);
        var definition = Network(Subnet, Options, name);
        if (target.Length > 0)
            definition["options"]!["network"] = target;
        var created = (await Run(definition, "create")).Result();
        var folder = Directory.CreateDirectory(Path.Combine(_cni.PluginDirectory, "etc/containers/networks"));
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, $"{name}.json"), created.ToJsonString());
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, "damaged.json"), "{");
        Assert.DoesNotContain(Findings(), f => f.Code == HealthCodes.NetworkUnprotected);

        var open = new NetworkRequest { Name = "" };
        open = open with { Options = open.Options.Add("policy", "open") };
        await _cni.Node.AssertSuccess<NetworkUpdatedReply>(new UpdateNetworkCommand("db_net", new() { Add = open }));

        Assert.Contains(Fix, Error(await Run(definition, "create")), StringComparison.Ordinal);
        var warning = Assert.Single(Findings(), f => f.Code == HealthCodes.NetworkUnprotected);
        Assert.Contains(Fix, warning.Advice, StringComparison.Ordinal);
        _cni.Host.Container("c1");
        Assert.Contains(Fix, Error(await Run(Container(created), "setup", "/run/netns/c1")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Compose_network_without_its_options_is_reported_while_it_is_open_and_has_rules()
    {
        await CreateWithDocker();
        var definition = Network("", "{}");
        definition["labels"] = new System.Text.Json.Nodes.JsonObject { ["com.docker.compose.network"] = "db_net" };
        var created = (await Run(definition, "create")).Result();
        var folder = Directory.CreateDirectory(Path.Combine(_cni.PluginDirectory, "etc/containers/networks"));
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, "db_net.json"), created.ToJsonString());
        await Allow("office");
        Assert.DoesNotContain(Findings(), f => f.Code == HealthCodes.NetworkUnprotected);

        await Allow("any@outside");

        var warning = Assert.Single(Findings(), f => f.Code == HealthCodes.NetworkUnprotected);
        Assert.Contains("Podman drops driver_opts", warning.Text, StringComparison.Ordinal);

        Task Allow(string source) =>
            _cni.Node.AssertSuccess<Domain.Listings.RuleChanges>(
                new ChangePolicyCommand([new(source, "db_net/web", ["80"])], [])
            );
    }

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

    [Fact]
    public async Task Docker_keeps_a_network_that_Podman_has_selected_by_its_option()
    {
        var id = await CreateWithDocker();
        Assert.Empty(await GetCreateWarnings(Network("", """{"network":"db_net"}""", "alias")));

        await _cni.Node.AssertSuccess<NetworkReply>(new UnbindNetworkCommand(Id));

        Assert.True(
            NetworkUsers.Contains(_cni.Node.View.Networks[id].Spec!, $"podman-{Environment.MachineName}.alias")
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Use_is_recorded_only_if_Docker_has_created_the_network_on_some_host(bool isFromDocker)
    {
        var request = TestNode.BuildCreate("db_net", "10.1.0.0/24", ("parent", "eth0")).Request;
        request = isFromDocker ? request with { Labels = DockerOrigin.CreateLabels("db_net") } : request;
        var id = (await _cni.Node.AssertSuccess<NetworkReply>(new CreateNetworkCommand(request))).Network;

        Assert.Empty(await GetCreateWarnings(Network("", "{}")));

        Assert.Equal(isFromDocker, NetworkUsers.HasAny(_cni.Node.View.Networks[id].Spec!));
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
