using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.State;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Watching;
using Microsoft.Data.Sqlite;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a node that starts from a copied, moved or restored journal, or after a power cut.</summary>
public sealed class IdentityTests : IAsyncLifetime
{
    private static readonly (string, string)[] L3 = [("parent", "eth0"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        await _node.WaitUntilConsistent();
        _host.Container("c2");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Isolated_node_allocates_from_its_existing_blocks_after_a_power_cut()
    {
        _host.IsRegistryUnreachable = true;
        _node = await _host.Start();
        Assert.Null(_node.Context.ReadModels.Fence);
        Assert.Equal("10.1.0.3/24", Assert.Single((await _node.Join("web", "c2")).Addresses).ToString());
    }

    [Fact]
    public async Task Node_loads_the_cached_cluster_state_when_the_registry_is_unreachable()
    {
        var last = _node.Context.ReadModels.Catalogue.Current;
        await Eventually.True(() => ReadCachedCatalogue().Equals(last), "the catalogue is cached");
        _host.IsRegistryUnreachable = true;
        _node = await _host.Start();
        Assert.Equal(last, _node.Context.ReadModels.Catalogue.Current);
        Assert.Equal(1L, Scalar("SELECT COUNT(*) FROM snapshot"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Outdated_cache_lists_a_detached_network_only_if_it_was_not_removed(bool isRemoved)
    {
        var network = Assert.Single(_node.View.Networks.Keys);
        await Eventually.True(() => ReadCachedCatalogue().Networks.ContainsKey(network), "the network is cached");
        var outdated = Scalar("SELECT hex(payload) FROM snapshot");
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        if (isRemoved)
            await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("web"));
        else
            await _node.Networks.Ask<IpvlanActors.Runtime.Done>(new LeaveAll(), TimeSpan.FromSeconds(20));
        await _host.Stop();
        Scalar($"UPDATE snapshot SET payload = x'{outdated}'");

        _host.IsRegistryUnreachable = true;
        _node = await _host.Start();

        Assert.Empty(_node.View.Networks);
        Assert.Equal(!isRemoved, _node.Context.ReadModels.Catalogue.Current.Networks.ContainsKey(network));
    }

    [Fact]
    public async Task Corrupt_cache_of_the_cluster_state_does_not_prevent_startup()
    {
        await Eventually.True(() => ReadCachedCatalogue().Version > 0, "the catalogue is cached");
        await _host.Stop();
        Scalar("UPDATE snapshot SET payload = x'0a'");

        _node = await _host.Start();
        await _node.Join("web", "c2");
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Host_with_a_moved_journal_allocates_no_addresses_until_it_reaches_the_registry()
    {
        (_host.IsRegistryUnreachable, _host.Identity) = (true, "another file");
        _node = await _host.Start();
        var refusal = await _node.AssertRefusedWithoutChanges(TestNode.BuildJoin("web", "c2"));
        Refused(RefusalCodes.Fenced, refusal, "copied, moved or restored", "once the registry confirms");
        await _node.Join("web", "c1"); // already has an address
        Assert.IsType<EndpointReply>(await _node.Ask(new LeaveEndpointCommand("c1")));

        _node = await _host.Start();
        Assert.Equal(RefusalCodes.Fenced, (await _node.AssertRefused(TestNode.BuildJoin("web", "c2"))).Code);

        _host.IsRegistryUnreachable = false;
        _node = await _host.Start();
        await Eventually.True(() => _node.Context.ReadModels.Fence is null, "the registry has confirmed the journal");
        Assert.False(_node.View.Host.MustConfirm);
        Assert.Equal("10.1.0.3/24", Assert.Single((await _node.Join("web", "c2")).Addresses).ToString());
        await _node.WaitUntilConsistent();
    }

    /// <summary>
    /// A host with a duplicate ID may no longer own its address blocks, so it must hide their routes from programs that
    /// export its route list.
    /// </summary>
    [Fact]
    public async Task Host_with_a_duplicate_id_omits_its_own_routes_from_the_route_list()
    {
        var models = _node.Context.ReadModels;
        var follower = new Follower(new() { State = WatchCommand.Now, Kinds = [StateItemKind.Route] });
        await follower.PollUntil(_node, () => follower.State.Count == 1, "the route to this host's block");

        models.Writers.Cluster.Current = Self("10.0.0.2:4053");
        Assert.NotNull(models.Fence);
        Assert.Empty(models.OwnRoutes);
        Assert.Empty(RouteListBuilder.Build(_node.Context));
        await follower.PollUntil(_node, () => follower.State.Count == 0, "the route's removal");

        models.Writers.Cluster.Current = Self(null);
        Assert.Single(models.OwnRoutes);
        await follower.PollUntil(_node, () => follower.State.Count == 1, "the restored route");
    }

    [Fact]
    public void Refusal_to_allocate_on_a_duplicate_or_restored_host_states_the_cause_and_the_fix()
    {
        var confirmed = new HostState(HostA, 5, "boot");
        var noRegistration = new RegistrationReadModel(null, 0);
        Assert.Null(Fence.Evaluate(confirmed, ClusterReadModel.Empty, noRegistration));
        Assert.Null(Fence.Evaluate(confirmed, Self(null), noRegistration));
        Assert.Null(Fence.Evaluate(confirmed, Self(null), new(new(RefusalCodes.RegistryUnreachable, "it is down"), 0)));
        Assert.Null(Fence.Evaluate(confirmed, Self(null), new(null, 4)));

        Refused(
            RefusalCodes.Fenced,
            Fence.Evaluate(confirmed, Self("10.0.0.2:4053"), noRegistration),
            "cluster member at 10.0.0.2:4053",
            "the copy takes a new identity"
        );
        Refused(
            RefusalCodes.Fenced,
            Fence.Evaluate(confirmed, Self(null), new(new(RefusalCodes.Fenced, "it is a copy"), 0)),
            "it is a copy"
        );
        Refused(
            RefusalCodes.Fenced,
            Fence.Evaluate(confirmed, Self(null), new(null, 5)),
            "already recorded start 5",
            "its start count is 5"
        );
        Refused(
            RefusalCodes.Fenced,
            Fence.Evaluate(confirmed with { MustConfirm = true }, Self(null), noRegistration),
            "copied, moved or restored"
        );
        Refused(
            RefusalCodes.Fenced,
            Fence.Evaluate(
                confirmed with
                {
                    MustConfirm = true,
                },
                Self(null),
                new(new(RefusalCodes.RegistryUnreachable, "it is down"), 0)
            ),
            "Waiting for the registry: it is down"
        );
    }

    private Catalogue ReadCachedCatalogue() =>
        Scalar("SELECT payload FROM snapshot WHERE persistence_id = 'catalogue'") is byte[] bytes
            ? SnapshotSerializer.ReadCatalogue(bytes)
            : Catalogue.Empty;

    private object? Scalar(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={_host.Journal};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar();
    }

    private static ClusterReadModel Self(string? olderMember) =>
        new([new(HostA, "10.0.0.1:4053", "Up", true, false, IsSelf: true, olderMember)], null);
}
