using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests containers that keep running while the journal is lost or replaced by an older copy.</summary>
public sealed class AdoptionTests : IAsyncLifetime
{
    private static readonly (string, string)[] Vlan = [("parent", "eth0.10"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("web", "10.1.0.0/24", Vlan);
        await _node.Join("web", _host.Container("c1"));
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public void Link_that_was_adopted_during_a_scan_for_orphans_is_not_missing()
    {
        var scanned = _host.Kernel.Observe([_node.View.Endpoints.Values.Single().Sandbox!]).Sandboxes;

        Assert.Single(OrphanScanner.ExcludeKnownLinks(scanned, _node.View).Single().Slaves);
    }

    [Fact]
    public async Task Containers_joined_after_a_backup_are_adopted_when_it_is_restored()
    {
        var backup = _host.Backup();
        var later = new[]
        {
            await _node.Join("web", _host.Container("c2")),
            await _node.Join("web", _host.Container("c3"), ip: "10.1.0.200"),
        };
        await _host.Restore(backup);
        var before = _host.Kernel.ToString();

        _node = await _host.Start();

        await Eventually.True(
            () => later.All(e => _node.View.Endpoints.GetValueOrDefault(e.Endpoint) is { IsJoined: true }),
            "both containers are adopted"
        );
        foreach (var (original, now) in later.Select(e => (e, _node.View.Endpoints[e.Endpoint])))
        {
            Assert.Equal(
                (original.Name, original.Network, original.Sandbox, original.Interface, EndpointStage.Joined),
                (now.Name, now.Network, now.Sandbox, now.Interface, now.Stage)
            );
            Assert.Equal(original.Addresses.AsEnumerable(), now.Addresses);
        }

        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
        await Eventually.True(
            () => NodeHealth.Evaluate(_node.Context.ReadModels).All(c => c.Code != HealthCodes.ContainerUnknown),
            "no unknown container is reported"
        );
        Assert.Equal(
            "10.1.0.4/24",
            Assert.Single((await _node.Join("web", _host.Container("c4"))).Addresses).ToString()
        );
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c2"));
        await _node.WaitUntilConsistent();
    }

    /// <summary>The kernel reuses the inode number of a destroyed namespace.</summary>
    [Fact]
    public async Task Container_found_after_a_restore_is_not_mistaken_for_an_old_one_with_the_same_netns_inode()
    {
        var backup = _host.Backup();
        var inode = _node.View.Endpoints.Values.Single().Sandbox!.Inode;
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        _host.EndContainer("c1");
        var later = await _node.Join("web", _host.Container("c2", inode));
        await _host.Restore(backup);

        _node = await _host.Start();

        await Eventually.True(
            () =>
                _node
                    .View.Endpoints.Values.Select(e => (e.Endpoint, e.IsJoined))
                    .SequenceEqual([(later.Endpoint, true)]),
            "only c2 remains"
        );
        var now = _node.View.Endpoints[later.Endpoint];
        Assert.Equal(("c2", later.Sandbox), (now.Name, now.Sandbox));
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Adopted_container_in_two_networks_keeps_its_routes()
    {
        await _node.Create("db", "10.2.0.0/24", ("parent", "eth0"));
        var backup = _host.Backup();
        await _node.Join("web", _host.Container("c2"));
        await _node.AssertSuccess<EndpointReply>(new JoinEndpointCommand("db", "c2", "c2", null, null, "eth1"));
        await _host.Restore(backup);
        var before = _host.Kernel.ToString();

        _node = await _host.Start();

        await Eventually.True(() => _node.View.Endpoints.Values.Count(e => e.IsJoined) == 3, "both links are adopted");
        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
    }

    /// <summary>This host also stores the registry, so losing its journal loses the network's definition.</summary>
    [Fact]
    public async Task Container_of_a_lost_network_keeps_its_link_and_its_address_is_not_reallocated()
    {
        var link = _host.Kernel.Observe(_host.Sandboxes).Sandboxes[0].Slaves.Single().Link;
        await _host.LoseJournal();

        _node = await _host.Start();
        await _node.Create("web", "10.1.0.0/24", Vlan);

        Assert.Equal(
            "10.1.0.3/24",
            Assert.Single((await _node.Join("web", _host.Container("c2"))).Addresses).ToString()
        );
        _host.Container("c3");
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("web", "c3", ip: "10.1.0.2"));
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);
        Assert.Contains("/run/netns/c1", refusal.Text, StringComparison.Ordinal);
        Assert.Equal(link, _host.Kernel.Observe(_host.Sandboxes).Sandboxes[0].Slaves.Single().Link);
        var problem = Assert.Single(NodeProblems.List(_node.Context.ReadModels), p =>
            p.Contains("/run/netns/c1", StringComparison.Ordinal)
        );
        Assert.Contains("nsenter --net=/run/netns/c1 ip link del eth0", problem, StringComparison.Ordinal);

        _host.EndContainer("c1");
        await _node.Reconcile();
        Assert.Equal(
            "10.1.0.2/24",
            Assert.Single((await _node.Join("web", "c3", ip: "10.1.0.2")).Addresses).ToString()
        );
    }

    /// <summary>A killed node can leave behind the link of an endpoint whose removal is already journaled.</summary>
    [Fact]
    public async Task Leftover_link_of_a_removed_endpoint_is_deleted()
    {
        var slave = DesiredKernel.From(_node.View, []).Slaves.Single();
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        await _host.Stop();
        Assert.Null(_host.Kernel.Apply([new PlugSlave(slave)])[0]);

        _node = await _host.Start();

        Assert.Empty(_host.Kernel.Observe(_host.Sandboxes).Sandboxes[0].Slaves);
        await _node.WaitUntilConsistent();
        Assert.Empty(_node.View.Endpoints);
    }
}
