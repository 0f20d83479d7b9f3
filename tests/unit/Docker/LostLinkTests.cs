using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests Docker containers that lose their link while they run.</summary>
public sealed class LostLinkTests : DockerPluginTestBase
{
    private const string Container = "/run/docker/netns/b";

    private static readonly Route Default = Route.Default(IpFamily.V4, I("10.1.0.1"), Link("eth0"));

    private EndpointSummary Shown =>
        (EndpointSummary)Assert.Single(EndpointListBuilder.Build(Node.Context.ReadModels)).Row;

    private ObservedSandbox Observed =>
        Machine.Kernel.Observe([Machine.Kernel.ResolveSandbox(Container).Sandbox!]).Sandboxes[0];

    [Fact]
    public async Task Link_is_recreated_when_the_vlan_of_another_program_is_deleted()
    {
        await RunContainer();
        Machine.Kernel.RemoveLink("eth0.50");
        await Eventually.True(() => !Observed.Slaves.IsEmpty, "the link is re-created");
        AssertConfigured();
        await Node.Reconcile();
        Assert.Equal("joined", Shown.State);
    }

    [Fact]
    public async Task Endpoint_whose_link_was_deleted_is_degraded_until_it_is_repaired()
    {
        await RunContainer();
        Machine.Kernel.RemoveSandboxLink(Container, "eth0");
        await Restart();
        Assert.Equal("degraded", Shown.State);
        Assert.Empty(Observed.Slaves);

        await Node.AssertSuccess<EndpointReply>(new RepairEndpointCommand(Shown.Name));
        AssertConfigured();
        Assert.Equal("joined", Shown.State);
    }

    [Fact]
    public async Task Repair_restores_the_default_route_of_an_existing_link()
    {
        await RunContainer();
        await Node.AssertSuccess<EndpointReply>(new RepairEndpointCommand(Shown.Name));
        AssertConfigured();
    }

    /// <summary>Starts a container whose link has its address but no routes.</summary>
    private async Task RunContainer()
    {
        Machine.Kernel.Apply([new CreateVlan(Link("eth0.50"), Link("eth0"), Vlan(50), "")]);
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0.50"));
        var join = await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        await Node.Reconcile();
        Machine.Kernel.AddSandbox(Container);
        var link = Text(join["InterfaceName"]!.AsObject(), "SrcName");
        Machine.Kernel.MoveLinkToSandbox(link, Container, "eth0", "10.1.0.2/24");
    }

    private void AssertConfigured()
    {
        var slave = Assert.Single(Observed.Slaves);
        Assert.Equal(("eth0", "10.1.0.2/24"), (slave.Link.Name.Value, Assert.Single(slave.Addresses).ToString()));
        Assert.Equal(Default, Assert.Single(slave.Routes));
    }
}
