using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Endpoints;

public class EndpointDeciderTests
{
    private static readonly Sandbox Web = new("/run/netns/web", 7, "boot");
    private static readonly ImmutableArray<InterfaceAddress> Addresses = [InterfaceAddress.Parse("10.1.0.2/16")];
    private EndpointState _state = EndpointDecider.Initial;

    [Fact]
    public void Join_creates_the_endpoint_and_is_idempotent()
    {
        Assert.Equal(
            [
                new EndpointCreated(At(), Endpoint('1'), Network('1'), "web", Addresses),
                new EndpointJoined(At(), Web, Link("eth0")),
            ],
            Execute(Join())
        );
        Assert.True(_state is { Exists: true, IsJoined: true });
        Assert.Equal(
            (Endpoint('1'), Network('1'), "web", Web, Link("eth0"), Noon),
            (_state.Endpoint, _state.Network, _state.Name, _state.Sandbox, _state.Interface, _state.Created)
        );
        Assert.Empty(Execute(Join(9)));
    }

    [Fact]
    public void Connecting_a_connected_endpoint_with_another_namespace_or_interface_is_refused()
    {
        Execute(Join());
        Refused(
            RefusalCodes.EndpointExists,
            Decide(Join() with { Sandbox = Web with { Inode = 8 } }),
            "endpoint web",
            "joined to /run/netns/web as eth0",
            "Remove the endpoint first"
        );
        Refused(RefusalCodes.EndpointExists, Decide(Join() with { Interface = Link("eth1") }), "use a different name");
    }

    [Fact]
    public void Explicit_routes_are_stored_and_connecting_again_with_different_routes_is_refused()
    {
        var routes = new GivenRoutes([new(P("10.9.0.0/16"), null)]);
        Assert.Equal(
            routes,
            Assert.IsType<EndpointJoined>(Execute(Join() with { Spec = new() { Routes = routes } })[1]).Spec.Routes
        );
        Assert.Equal(routes, _state.Spec.Routes);
        Assert.Empty(Execute(Join() with { Spec = new() { Routes = new([new(P("10.9.0.0/16"), null)]) } }));
        Refused(RefusalCodes.EndpointExists, Decide(Join()), "current: routes 10.9.0.0/16; requested: none");
        Execute(new LeaveEndpoint(At(), LeaveReason.Asked));
        Execute(Join());
        Assert.Null(_state.Spec.Routes);
    }

    [Fact]
    public void Bandwidth_limits_are_stored_and_connecting_again_with_different_limits_is_refused()
    {
        var limits = new Bandwidth(new(100_000_000, 10_000_000), null);
        Assert.Equal(
            limits,
            Assert
                .IsType<EndpointJoined>(Execute(Join() with { Spec = new() { Bandwidth = limits } })[1])
                .Spec.Bandwidth
        );
        Assert.Equal(limits, _state.Spec.Bandwidth);
        Assert.Empty(Execute(Join() with { Spec = new() { Bandwidth = new(new(100_000_000, 10_000_000), null) } }));
        Refused(
            RefusalCodes.EndpointExists,
            Decide(Join()),
            "current: limited to ingress 100mbit",
            "ipvlanctl endpoint leave"
        );
        Execute(new LeaveEndpoint(At(), LeaveReason.Asked));
        Execute(Join());
        Assert.Null(_state.Spec.Bandwidth);
    }

    [Fact]
    public void IPv6_route_is_refused_for_an_endpoint_without_an_IPv6_address()
    {
        var join = Join() with
        {
            Spec = new() { Routes = new([new(P("10.9.0.0/16"), null), new(P("2001:db8::/64"), null)]) },
        };
        Refused(RefusalCodes.RouteInvalid, Decide(join), "route 2001:db8::/64", "has no IPv6 source address");
        Assert.NotEmpty(Accepted(Decide(join with { Spec = new() { Routes = new([new(P("10.9.0.0/16"), null)]) } })));
    }

    [Fact]
    public void Endpoint_that_left_its_namespace_can_join_another_one()
    {
        Execute(Join());
        Assert.Equal(
            [new EndpointLeft(At(), LeaveReason.SandboxGone)],
            Execute(new LeaveEndpoint(At(), LeaveReason.SandboxGone))
        );
        Assert.True(_state is { Exists: true, IsJoined: false });
        Assert.Empty(Execute(new LeaveEndpoint(At(), LeaveReason.Asked)));
        var elsewhere = Join() with { Sandbox = Web with { Inode = 8 } };
        Assert.Equal([new EndpointJoined(At(), elsewhere.Sandbox, Link("eth0"))], Execute(elsewhere));
    }

    [Fact]
    public void Join_failure_reason_is_kept_until_a_join_succeeds()
    {
        Execute(Join());
        Assert.Equal([new EndpointJoinFailed(At(), "File exists")], Execute(new FailJoin(At(), "File exists")));
        Assert.Equal((EndpointStage.Failed, "File exists", true), (_state.Stage, _state.Reason, _state.Exists));
        Assert.Empty(Execute(new FailJoin(At(), "again")));
        Assert.Single(Execute(Join()));
        Assert.Equal((EndpointStage.Joined, ""), (_state.Stage, _state.Reason));
    }

    [Fact]
    public void Removing_a_joined_endpoint_emits_EndpointLeft_and_then_EndpointRemoved()
    {
        Execute(Join());
        Assert.Equal(
            [new EndpointLeft(At(), LeaveReason.Asked), new EndpointRemoved(At())],
            Execute(new RemoveEndpoint(At(), LeaveReason.Asked))
        );
        Assert.False(_state.Exists);
        Assert.Empty(Execute(new RemoveEndpoint(At(), LeaveReason.Asked)));
        Refused(RefusalCodes.EndpointUnknown, Decide(Join()), "has been removed");
    }

    [Theory]
    [InlineData(EndpointStage.Created)]
    [InlineData(EndpointStage.Left)]
    [InlineData(EndpointStage.Failed)]
    public void Unjoined_endpoint_is_removed_without_a_leave_event(EndpointStage stage)
    {
        Execute(Join());
        _state = _state with { Stage = stage };
        Assert.Equal([new EndpointRemoved(At())], Execute(new RemoveEndpoint(At(), LeaveReason.Asked)));
    }

    [Fact]
    public void Commands_for_a_nonexistent_endpoint_produce_no_events()
    {
        foreach (
            var command in new EndpointCommand[]
            {
                new FailJoin(At(), ""),
                new LeaveEndpoint(At(), LeaveReason.Asked),
                new RemoveEndpoint(At(), LeaveReason.Asked),
            }
        )
        {
            Assert.Empty(Execute(command));
        }

        Assert.Equal(EndpointDecider.Initial, _state);
    }

    private static JoinEndpoint Join(double at = 0) =>
        new(At(at), Endpoint('1'), Network('1'), "web", Addresses, Web, Link("eth0"));

    private Decision<EndpointEvent> Decide(EndpointCommand command) => EndpointDecider.Decide(command, _state);

    private EndpointEvent[] Execute(EndpointCommand command)
    {
        var events = Accepted(Decide(command));
        _state = events.Aggregate(_state, EndpointDecider.Evolve);
        return events;
    }
}
