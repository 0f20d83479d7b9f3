using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

[Trait("run", "ci")]
public sealed class SharedNetworkTests : DockerPluginTestBase
{
    private const string Subnet = "10.1.0.0/24";
    private static readonly (string, string) Parent = ("parent", "eth0");

    [Fact]
    public async Task Docker_joins_an_equivalent_network_and_does_not_remove_it()
    {
        var web = await Node.Create("web", Subnet, Parent, ("dns", "on"));

        var pool = await CreateNetwork('a', Subnet, Parent, ("ipvlan_mode", "l2"));
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        Assert.Equal(web, Assert.Single(Node.View.Endpoints).Value.Network);
        await StopContainer(pool, 'a', 'b', "10.1.0.2/24");
        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('a'));

        Assert.Null(Node.View.Networks[web].Binding);
        Assert.Empty(Node.View.Networks[web].Spec!.Labels);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Binding_by_name_on_a_single_host_updates_only_a_network_that_is_already_shared(bool isShared)
    {
        var web = await Node.Create("web", Subnet, Parent);
        if (isShared)
            await Share(TestNode.BuildCreate("other", Subnet, Parent));
        Node.Context.Writers.Cluster.Update(c => c with { Registry = "h1" });
        var before = Node.View.Networks[web].Spec!.Revision;

        await CreateNetwork('a', Subnet, Parent, ("network", "web"));

        Assert.Equal(web, BindRules.Find(Id('a'), Node.View));
        Assert.Equal(before + (isShared ? 1 : 0), Node.View.Networks[web].Spec!.Revision);
    }

    [Fact]
    public async Task Removal_based_on_an_old_revision_is_refused_after_another_user_has_joined()
    {
        var web = await Node.Create("web", Subnet, Parent);
        var seen = Node.View.Networks[web].Spec!.Revision;
        await Share(TestNode.BuildCreate("other", Subnet, Parent));
        var request = new RemoveNetworkRequest(Node.Context.Now(), web) { ExpectedRevision = seen };
        var received = RegistryMapping.ToDomain(RegistryMapping.ToProto(request));
        var state = NetworkDecider.Evolve(
            NetworkDecider.Initial,
            new NetworkCreated(request.Stamp, web, Node.View.Networks[web].Spec!)
        );

        var decision = NetworkDecider.Decide(new RemoveNetwork(received.Stamp, received.ExpectedRevision), state);

        Assert.Equal(RefusalCodes.NetworkDiffers, Assert.IsType<Decision<NetworkEvent>.Refused>(decision).Reason.Code);
    }

    [Fact]
    public async Task Parents_are_compared_by_the_link_that_they_select()
    {
        Machine.DefaultLink = "eth0";
        var web = await Node.Create("web", Subnet, ("parent", "auto"));
        await CreateNetwork('a', Subnet, Parent);
        Assert.Equal(web, BindRules.Find(Id('a'), Node.View));
    }

    [Fact]
    public async Task Docker_keeps_its_network_for_another_runtime_that_shares_it()
    {
        await CreateNetwork('a', Subnet, Parent);
        var shared = await Share(TestNode.BuildCreate("web", Subnet, Parent));
        Assert.Equal("docker-aaaaaaaaaaaa", shared.Name);

        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('a'));

        await Node.Join(shared.Name, Machine.Container("c1"));
    }

    [Fact]
    public async Task Last_user_removes_a_network_that_its_creator_has_given_up()
    {
        await CreateNetwork('a', Subnet, Parent);
        await Share(TestNode.BuildCreate("web", Subnet, Parent), NetworkUsers.ForDocker(Id('b')));
        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('a'));
        await CreateNetwork('b', Subnet, Parent);
        Assert.Equal(NetworkDriver.ToNetworkId(Id('a')), BindRules.Find(Id('b'), Node.View));

        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('b'));

        Assert.Empty(Node.View.Networks);
    }

    [Theory]
    [InlineData("has no parent on this host, not parent eth0.30", "eth0.30", "ipvlan_mode", "l2")]
    [InlineData("has ipvlan_mode=l2, not ipvlan_mode=l3", "", "ipvlan_mode", "l3")]
    [InlineData("not mtu=1400", "", "mtu", "1400")]
    [InlineData("has gateway 10.1.0.1 in 10.1.0.0/24, not none", "", "gateway", "none")]
    public async Task Different_option_is_named_and_nothing_changes(
        string text,
        string parent,
        string key,
        string value
    )
    {
        await Node.Create("web", Subnet);
        await AssertDiffers(TestNode.BuildCreate("other", Subnet, ("parent", parent), (key, value)).Request, text);
    }

    [Fact]
    public async Task Different_addressing_is_named_and_nothing_changes()
    {
        await Node.Create("web", Subnet);
        var request = TestNode.BuildCreate("other", Subnet).Request;

        await AssertDiffers(request with { Gateways = ["10.1.0.9"] }, "not 10.1.0.9");
        await AssertDiffers(request with { Ranges = ["10.1.0.128/25"] }, "has --ip-range none");
        await AssertDiffers(request with { AuxAddresses = [new("nas", "10.1.0.7")] }, "does not reserve 10.1.0.7");
        await AssertDiffers(request with { Subnets = ["10.1.0.0/25"] }, "10.1.0.0/25 overlaps 10.1.0.0/24");
    }

    [Fact]
    public async Task Binding_to_a_shared_network_is_rebuilt_from_its_label()
    {
        var web = await Node.Create("web", Subnet, Parent);
        await Share(TestNode.BuildCreate("other", Subnet, Parent), NetworkUsers.ForDocker(Id('a')));
        await using var engine = await FakeNode.Start();
        engine.On(
            "GET /networks",
            $$"""[{"Id":"{{Id('a')}}","Driver":"ipvland","IPAM":{"Config":[{"Subnet":"{{Subnet}}"}]} }]"""
        );
        using var api = new DockerApi(engine.Socket);

        await CreateReconciler(api).Poll(CancellationToken.None);

        Assert.Equal<NetworkId?>(web, BindRules.Find(Id('a'), Node.View));
    }

    [Theory]
    [InlineData("ipvland", false)]
    [InlineData("LocalDefault", true)]
    public async Task New_range_is_reported_as_ineffective_only_with_the_IPAM_driver_of_Docker(string space, bool warns)
    {
        await CallOk("IpamDriver.RequestPool", Pool(Subnet));
        await CallOk("NetworkDriver.CreateNetwork", Network('a', Subnet, space, Parent));
        var change = new NetworkChange
        {
            Add = new() { Name = "", Ranges = ["10.1.0.64/27"] },
        };

        var reply = await Node.AssertSuccess<NetworkUpdatedReply>(new UpdateNetworkCommand("aaaa", change));

        Assert.Equal(warns, reply.Warnings.Any(w => w.Contains("own IPAM driver", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Update_of_a_network_that_Docker_cannot_find_again_warns_that_a_removal_discards_it()
    {
        await CreateNetwork('a', "10.64.0.0/18");
        var change = new NetworkChange
        {
            Add = new() { Name = "", Ranges = ["10.64.1.0/24"] },
        };

        var reply = await Node.AssertSuccess<NetworkUpdatedReply>(new UpdateNetworkCommand("aaaa", change));
        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('a'));

        Assert.Contains("discard this update", Assert.Single(reply.Warnings), StringComparison.Ordinal);
        Assert.Empty(Node.View.Networks);
    }

    [Fact]
    public async Task Driver_starts_when_Docker_is_installed_after_ipvland()
    {
        var root = Path.GetDirectoryName(Machine.Journal)!;
        var settings = new DockerSettings("auto", $"{root}/docker/plugins/ipvland.sock", Api: "", AutoCreate: false)
        {
            DataDirectory = $"{root}/lib-docker",
        };
        await using var docker = await DockerIntegration.Open(settings, root);
        await using var jobs = new JobRunner(Node.DaemonNode);
        docker!.Serve(Node.DaemonNode, jobs);
        Assert.False(Directory.Exists($"{root}/docker"));

        Directory.CreateDirectory($"{root}/docker");

        await Eventually.True(() => docker.Server is not null, "the plugin server is started");
        Assert.True(File.Exists(settings.Socket));
    }

    private Task<NetworkReply> Share(CreateNetworkCommand command, string user = "podman-h2-web") =>
        Node.AssertSuccess<NetworkReply>(command with { SharedAs = user });

    private async Task AssertDiffers(NetworkRequest request, string text)
    {
        var refusal = await Node.AssertRefused(new CreateNetworkCommand(request) { SharedAs = "podman-h2-other" });
        Assert.Equal(RefusalCodes.SubnetTaken, refusal.Code);
        Assert.Contains(text, refusal.Text, StringComparison.Ordinal);
        Assert.Empty(Assert.Single((await Node.Catalogue()).Networks).Value.Spec.Labels);
    }
}
