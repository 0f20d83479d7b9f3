using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Endpoints;

/// <summary>Tests endpoints whose link is moved, renamed and configured by the container runtime.</summary>
public class HandOverTests
{
    private static readonly Sandbox DockerSandbox = new("/run/docker/netns/fa4d20c213b4", 0, "boot");
    private static readonly ImmutableArray<InterfaceAddress> Addresses = [InterfaceAddress.Parse("10.1.0.2/16")];
    private EndpointState _state = EndpointDecider.Initial;

    [Fact]
    public void Creating_an_endpoint_and_handing_it_to_the_container_runtime_are_each_idempotent()
    {
        Assert.Equal(
            [new EndpointCreated(At(), Endpoint('1'), Network('1'), "web", Addresses) { BringsDefault = false }],
            Execute(Create() with { Spec = new() { BringsDefault = false } })
        );
        Assert.True(_state is { IsJoined: false, IsOfRuntime: true, Spec.BringsDefault: false });
        Assert.Empty(Execute(Create()));
        Assert.Equal([new EndpointHandedOver(At(), DockerSandbox, Link("iv-1"), true)], Execute(HandOver()));
        Assert.True(_state is { IsJoined: true, IsHandedOver: true, HasDefault: true, IsOfRuntime: true });
        Assert.Equal((DockerSandbox, Link("iv-1")), (_state.Sandbox, _state.Interface));
        Assert.Empty(Execute(HandOver()));
    }

    [Fact]
    public void Naming_repeats_the_hand_over_once_and_changes_only_the_names()
    {
        var name = new NameEndpoint(At(), DirectoryScene.AllNames);
        Execute(Create());
        Assert.Empty(Execute(name));
        Execute(HandOver());
        var before = _state;
        Assert.Equal(EndpointNames.Docker, before.Names.Runtime);

        Assert.IsType<EndpointHandedOver>(Assert.Single(Execute(name)));
        Assert.Equal(before with { Names = name.Names }, _state);
        Assert.Empty(Execute(name));
        Execute(new RemoveEndpoint(At(), LeaveReason.Asked));
        Assert.Empty(Execute(name with { Names = new() { Container = "late" } }));
        Assert.Equal(name.Names, _state.Names);
    }

    [Fact]
    public void Endpoint_can_be_handed_over_to_another_sandbox()
    {
        Execute(Create());
        Execute(HandOver());
        Assert.Single(Execute(HandOver() with { Sandbox = DockerSandbox with { Path = "/run/docker/netns/other" } }));
    }

    [Fact]
    public void Unknown_or_removed_endpoint_cannot_be_handed_to_the_container_runtime()
    {
        Refused(RefusalCodes.EndpointUnknown, Decide(HandOver()), "was removed or never created");
        Execute(Create());
        Execute(new RemoveEndpoint(At(), LeaveReason.Forgotten));
        Refused(RefusalCodes.EndpointUnknown, Decide(HandOver()), "was removed");
        Refused(RefusalCodes.EndpointUnknown, Decide(Create()), "was removed");
    }

    [Fact]
    public void Endpoint_already_joined_by_the_daemon_cannot_be_handed_to_the_container_runtime()
    {
        Execute(
            new JoinEndpoint(
                At(),
                Endpoint('1'),
                Network('1'),
                "web",
                Addresses,
                DockerSandbox with
                {
                    Inode = 7,
                },
                Link("eth0")
            )
        );
        Assert.False(_state.IsOfRuntime);
        Refused(
            RefusalCodes.EndpointExists,
            Decide(HandOver()),
            "is already joined to /run/docker/netns/fa4d20c213b4 as eth0",
            "Remove the endpoint first"
        );
    }

    [Theory]
    [InlineData("l2", null, "", true)]
    [InlineData("l3", null, "", true)]
    [InlineData("l2", null, "l2", true)] // the runtime picks one of the gateways
    [InlineData("l2", null, "l3", false)]
    [InlineData("l3", null, "l2", false)]
    [InlineData("l3", null, "l3", false)]
    [InlineData("l3", true, "l3", false)] // the kernel rejects a second default route, even if requested
    [InlineData("l3", false, "", false)]
    [InlineData("l3 no", null, "", false)]
    [InlineData("l3 no", true, "", true)]
    public void Only_one_of_several_networks_provides_the_default_route(
        string mode,
        bool? requested,
        string other,
        bool expected
    )
    {
        var parts = mode.Split(' ');
        var spec = Spec(
            "10.1.0.0/16",
            $"parent=eth0 ipvlan_mode={parts[0]} default_route={parts.ElementAtOrDefault(1) ?? "yes"}"
        );
        NetworkSpec[] others = other.Length == 0 ? [] : [Spec("10.2.0.0/16", $"parent=eth1 ipvlan_mode={other}")];
        Assert.Equal(expected, ContainerRoutes.CanProvideDefaultRoute(spec, requested, others));
    }

    [Fact]
    public void Isolated_network_never_provides_the_default_route() =>
        Assert.False(ContainerRoutes.CanProvideDefaultRoute(Spec("10.1.0.0/16", "ipvlan_mode=l3"), true, []));

    [Theory]
    [InlineData("l3", "10.2.0.0/16 dev eth0 proto 3")]
    [InlineData("l2", "10.2.0.0/16 via 10.1.0.1 dev eth0 proto 3")]
    public void Network_without_the_default_route_adds_routes_to_its_other_subnets(string mode, string routes)
    {
        var spec = Spec("10.1.0.0/16 10.2.0.0/16", $"parent=eth0 ipvlan_mode={mode}");
        Assert.Equal(routes, string.Join("; ", ContainerRoutes.For(spec, Addresses, Link("eth0"), withDefault: false)));
    }

    private static CreateEndpoint Create() => new(At(), Endpoint('1'), Network('1'), "web", Addresses);

    private static HandOverEndpoint HandOver() => new(At(), DockerSandbox, Link("iv-1"), HasDefault: true);

    private Decision<EndpointEvent> Decide(EndpointCommand command) => EndpointDecider.Decide(command, _state);

    private EndpointEvent[] Execute(EndpointCommand command)
    {
        var events = Accepted(Decide(command));
        _state = events.Aggregate(_state, EndpointDecider.Evolve);
        return events;
    }
}
