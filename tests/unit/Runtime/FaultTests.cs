using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Runtimes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Injects an actor exception at each step of a command while the node keeps running. The reply must be accurate, also
/// after a restart, existing state must survive, and a retry must succeed.
/// </summary>
public sealed class FaultTests : IAsyncLifetime
{
    private const string Subnet = "10.1.0.0/24";
    private static readonly EndpointId Endpoint = EndpointId.Parse(new string('e', 32));
    private readonly TestHost _host = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("network-create.reserved")]
    [InlineData("network-create.created")]
    [InlineData("network-create.stands")]
    [InlineData("network-create.granted")]
    [InlineData("network-create.attached")]
    [InlineData("network-create.linked")]
    public Task Network_creation_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(point, BuildCreate(), HasWeb, RefusalCodes.NetworkExists);

    [Theory]
    [InlineData("network-update.reserved")]
    [InlineData("network-update.journaled")]
    [InlineData("network-create.attached")]
    public Task Network_update_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new UpdateNetworkCommand(
                "web",
                new()
                {
                    Add = new() { Name = "", Subnets = ["10.2.0.0/24"] },
                }
            ),
            node => node.View.Networks.Values.Any(n => n.Spec!.Subnets.Length == 2),
            "",
            BuildCreate()
        );

    [Theory]
    [InlineData("block-claim.journaled")]
    [InlineData("endpoint-join.granted")]
    [InlineData("endpoint-join.allocated")]
    [InlineData("endpoint-join.journaled")]
    [InlineData("kernel-link.handled")]
    [InlineData("endpoint-join.plugged")]
    public Task Endpoint_join_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(point, BuildJoin(), node => IsJoined(node) == true, "", BuildCreate());

    [Theory]
    [InlineData("kernel-link.handled")]
    [InlineData("endpoint-leave.unplugged")]
    [InlineData("endpoint-leave.journaled")]
    public Task Endpoint_leave_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new LeaveEndpointCommand("c1"),
            node => IsJoined(node) == false,
            "",
            BuildCreate(),
            BuildJoin()
        );

    [Theory]
    [InlineData("kernel-link.handled")]
    [InlineData("endpoint-leave.unplugged")]
    [InlineData("endpoint-rm.journaled")]
    [InlineData("endpoint-rm.released")]
    public Task Endpoint_removal_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new RemoveEndpointCommand("c1"),
            node => IsJoined(node) is null,
            RefusalCodes.EndpointUnknown,
            BuildCreate(),
            BuildJoin()
        );

    [Theory]
    [InlineData("network-rm.surrendered")]
    [InlineData("network-rm.removed")]
    [InlineData("network-rm.freed")]
    [InlineData("network-rm.detached")]
    [InlineData("network-rm.unlinked")]
    public Task Network_removal_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new RemoveNetworkCommand("web"),
            node => !HasWeb(node),
            RefusalCodes.NetworkUnknown,
            BuildCreate(),
            BuildJoin(),
            new RemoveEndpointCommand("c1")
        );

    [Theory]
    [InlineData("network-bind.journaled")]
    public Task Binding_a_network_to_Docker_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new BindNetworkCommand(
                "web",
                "docker-1",
                IsCreator: false,
                new([], ImmutableSortedDictionary<string, string>.Empty, Internal: false)
            ),
            node => node.View.Networks.Values.Any(n => n.Binding?.Key == "docker-1"),
            "",
            BuildCreate()
        );

    [Theory]
    [InlineData("endpoint-join.allocated")]
    [InlineData("endpoint-create.journaled")]
    public Task Endpoint_creation_for_a_container_runtime_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            BuildCreateEndpoint(),
            node => node.View.Endpoints.ContainsKey(Endpoint),
            "",
            BuildCreate()
        );

    [Theory]
    [InlineData("endpoint-handover.journaled")]
    [InlineData("kernel-link.handled")]
    [InlineData("endpoint-handover.made")]
    public Task Handing_a_link_to_a_container_runtime_recovers_from_a_fault(string point) =>
        AssertRecoversFromFault(
            point,
            new HandOverEndpointCommand(Endpoint, "/run/netns/c1"),
            node => node.View.Endpoints.GetValueOrDefault(Endpoint)?.IsJoined == true,
            "",
            BuildCreate(),
            BuildCreateEndpoint()
        );

    /// <summary>
    /// The fault occurs while other requests are still queued in the registry, its network actors and the journal.
    /// </summary>
    [Theory]
    [InlineData("network-create.reserved", 1)]
    [InlineData("network-create.reserved", 20)]
    [InlineData("network-create.created", 10)]
    [InlineData("network-create.stands", 10)]
    public async Task Fault_during_concurrent_creation_loses_no_acknowledged_network(string point, int occurrence)
    {
        var node = await _host.Start();
        var earlier = await node.Create("earlier", "10.101.0.0/24", ("parent", "eth0"));
        node.FailAt(point, occurrence);

        var replies = await CreateMany();

        Assert.True(node.HasFailed);
        var created = replies.OfType<NetworkReply>().ToList();
        Assert.All(replies.OfType<Refused>(), r =>
            Assert.Contains(
                r.Reasons[0].Code,
                (string[])[RefusalCodes.JournalFailed, RefusalCodes.OutcomeUnknown, RefusalCodes.RegistryUnreachable]
            )
        );
        for (var restarts = 0; restarts < 2; restarts++)
        {
            Assert.Empty(created.Select(n => n.Network).Append(earlier).Except((await node.Catalogue()).Networks.Keys));
            await node.WaitUntilConsistent();
            await node.Create($"later{restarts}", $"10.100.{restarts}.0/24", ("parent", "eth0"));
            node = await _host.Start();
        }

        Assert.All((await CreateMany()).OfType<Refused>(), r =>
            Assert.Equal(RefusalCodes.NetworkExists, r.Reasons[0].Code)
        );
        Assert.Equal(63, (await node.Catalogue()).Networks.Count);
        await AssertJournalValid();

        Task<object[]> CreateMany() =>
            Task.WhenAll(
                Enumerable
                    .Range(1, 60)
                    .Select(n => node.Ask(TestNode.BuildCreate($"n{n}", $"10.{n}.0.0/24", ("parent", "eth0"))))
            );
    }

    private static CreateNetworkCommand BuildCreate() =>
        TestNode.BuildCreate("web", Subnet, ("parent", "eth0.10"), ("ipvlan_mode", "l3"));

    private static JoinEndpointCommand BuildJoin() => TestNode.BuildJoin("web", "c1");

    private static CreateEndpointCommand BuildCreateEndpoint() => new("web", Endpoint, "10.1.0.9", null);

    private static bool HasWeb(TestNode node) => node.View.Networks.Values.Any(n => n.Spec?.Name == "web");

    /// <returns>Whether the endpoint is joined, or null if it does not exist.</returns>
    private static bool? IsJoined(TestNode node) =>
        node.View.Endpoints.Values.FirstOrDefault(e => e.Name == "c1")?.IsJoined;

    /// <param name="repeatErrorCode">
    /// The refusal code for repeating a completed command, or empty if repeating it succeeds.
    /// </param>
    /// <param name="before">Setup commands, which must succeed.</param>
    private async Task AssertRecoversFromFault(
        string point,
        INodeCommand command,
        Func<TestNode, bool> isDone,
        string repeatErrorCode,
        params INodeCommand[] before
    )
    {
        var node = await _host.Start();
        await node.Create("old", "10.9.0.0/24", ("parent", "eth0"));
        var kept = await node.Join("old", _host.Container("c0"));
        _host.Container("c1");
        foreach (var step in before)
            Assert.IsNotType<Refused>(await node.Ask(step));
        Assert.False(isDone(node));
        node.FailAt(point);

        var reply = await node.Ask(command);

        Assert.True(node.HasFailed, $"fault point {point} was not reached");
        var isKnown =
            reply is not Refused { Reasons: [{ Code: RefusalCodes.JournalFailed or RefusalCodes.OutcomeUnknown }] };
        for (var restarts = 0; restarts < 2; restarts++)
        {
            await node.WaitUntilConsistent();
            if (isKnown)
            {
                Assert.True(
                    isDone(node) == reply is not Refused,
                    $"after {restarts} restarts: got {reply}, but the command was {(isDone(node) ? "" : "not ")}applied"
                );
            }

            Assert.Equal(
                (true, kept.Addresses.Single()),
                (node.View.Endpoints[kept.Endpoint].IsJoined, node.View.Endpoints[kept.Endpoint].Addresses.Single())
            );
            if (restarts == 0)
                node = await _host.Start();
        }

        if (await node.Ask(command) is Refused refused)
            Assert.Equal(repeatErrorCode, refused.Reasons[0].Code);
        Assert.True(isDone(node));
        await node.WaitUntilConsistent();
        await AssertJournalValid();
    }

    private async Task AssertJournalValid()
    {
        await _host.Stop();
        Assert.Empty(JournalCheck.Run(_host.Journal).Checks.SelectMany(c => c.Problems));
    }
}
