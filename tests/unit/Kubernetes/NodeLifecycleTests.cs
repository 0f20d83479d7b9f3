using System.Collections.Immutable;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Runtime;
using Xunit;
using static IpvlanActors.Daemon.Runtimes.Kubernetes.LifecycleStep;

namespace IpvlanActors.Tests.Unit.Kubernetes;

public sealed class NodeLifecycleTests
{
    private const string Pin = "ca";

    /// <summary>Four members. The registry ran on the first, and the first three vote.</summary>
    private static readonly ClusterRecord Cluster = ClusterRecord.Empty with
    {
        Authority = Pin,
        Registry = Id(1),
        Hosts =
        [
            .. Enumerable
                .Range(1, 4)
                .Select(n => new RecordedHost(Id(n), $"n{n}", $"uid{n}", $"a{n}", HostStanding.Member)),
        ],
    };

    [Fact]
    public void Only_the_node_whose_claim_is_recorded_founds_the_cluster()
    {
        var claimed = Updated(New(ClusterRecord.Empty, 1));
        Assert.IsType<Found>(New(claimed, 1).Decide());
        Assert.IsType<Wait>(New(claimed, 2).Decide());

        var recorded = Updated(New(claimed, 1) with { Authority = Pin, Address = "a1" });
        Assert.Equal((Pin, true), (recorded.Authority, recorded.IsAutomatic));
        var join = Assert.IsType<Join>(New(Updated(New(recorded, 2)), 2).Decide());
        Assert.Equal("a1", Assert.Single(join.Contacts).Address);
    }

    [Fact]
    public void Founder_that_times_out_is_replaced_and_sets_its_late_cluster_aside()
    {
        var claimed = Updated(New(ClusterRecord.Empty, 1));
        var taken = Updated(New(claimed, 2) with { RecordAge = NodeLifecycle.FoundingTimeout });
        Assert.IsType<Found>(New(taken, 2).Decide());
        var recorded = Updated(New(taken, 2) with { Authority = Pin });
        Assert.Equal(new End(IdentityEnd.Foreign), (New(recorded, 1) with { Authority = "late" }).Decide());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Cluster_recorded_during_another_nodes_claim_is_automatic_only_if_a_founder_created_it(bool hasFounded)
    {
        var claimed = Updated(New(ClusterRecord.Empty, 1));
        var recorded = Updated(New(claimed, 2) with { Authority = Pin, HasFounded = hasFounded });
        Assert.Equal((Pin, hasFounded), (recorded.Authority, recorded.IsAutomatic));
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    [InlineData(false, false, false)]
    public void Data_that_names_no_Node_is_recorded_only_with_evidence_that_it_belongs_here(
        bool hasContainers,
        bool hasPeerNode,
        bool isRecorded
    )
    {
        var host = Member(ClusterRecord.Empty with { Founder = "uid5", IsAutomatic = true }, 1) with
        {
            AcceptedNode = null,
            HasContainers = hasContainers,
            HasPeerNode = hasPeerNode,
        };
        if (isRecorded)
            Assert.Equal((Pin, false), (Updated(host).Authority, Updated(host).IsAutomatic));
        else
            Assert.Equal(new End(IdentityEnd.Foreign), host.Decide());
    }

    [Fact]
    public void Data_of_another_cluster_is_set_aside_once_its_containers_are_gone()
    {
        var host = Member(Cluster, 5) with { Authority = "other" };
        Assert.IsType<Wait>((host with { HasContainers = true }).Decide());
        Assert.Equal(new End(IdentityEnd.Foreign), host.Decide());
        Assert.Equal(new End(IdentityEnd.Foreign), (host with { Authority = null }).Decide());
    }

    [Fact]
    public void Data_of_another_Node_does_not_fill_an_empty_record() =>
        Assert.Equal(new End(IdentityEnd.Foreign), (Member(ClusterRecord.Empty, 1) with { Node = "new" }).Decide());

    [Fact]
    public void Unreachable_hosts_keep_everything_while_their_Nodes_exist()
    {
        Assert.Null((Registry(Cluster) with { Reachable = [Id(1)] }).Decide());
        Assert.All([1, 2, 3, 4], n => Assert.Null(Cut(Cluster, n).Decide()));
    }

    [Fact]
    public void Deleted_Node_is_recorded_then_forgotten_then_dropped()
    {
        var host = Registry(Cluster) with { DeletedNodes = ["uid4"] };
        Assert.Null(host.Decide()); // It is still running.

        host = host with { Reachable = host.Reachable.Remove(Id(4)) };
        host = host with { Record = Updated(host) };
        Assert.Equal(Id(4), Assert.Single(Assert.IsType<Forget>(host.Decide()).Hosts).Id);
        Assert.Null(Updated(host with { Registered = host.Reachable }).Find(Id(4)));
    }

    [Fact]
    public void Node_that_registers_again_keeps_its_host_only_if_the_removal_is_not_recorded()
    {
        var host = Member(Cluster, 2) with { Node = "new" };
        Assert.IsType<Accept>((host with { Record = Updated(host) }).Decide());

        var retire = new End(IdentityEnd.Retired);
        Assert.Equal(retire, (host with { Record = Remove(2) }).Decide());
        Assert.Equal(retire, (host with { Record = Cluster with { Hosts = Cluster.Hosts.RemoveAt(1) } }).Decide());
    }

    [Theory]
    [InlineData("uid2", false)]
    [InlineData("new", true)]
    public void New_host_with_a_known_name_removes_its_predecessor_only_on_a_new_Node(string node, bool isRemoved)
    {
        var record = Updated(new(Cluster, Id(9), "n2", node));
        var registry = Registry(record) with { Reachable = [Id(1), Id(3), Id(4)] };
        Assert.Equal(isRemoved, registry.Decide() is Forget);
    }

    [Fact]
    public void Registry_is_not_forced_while_most_voters_may_return() =>
        Assert.All([2, 3, 4], n => Assert.IsType<Forget>(Cut(Remove(1), n).Decide()));

    [Fact]
    public void Surviving_voter_alone_replaces_a_registry_that_lost_its_majority()
    {
        Assert.Null((Cut(Remove(1, 2), 3) with { RegistryOutage = TimeSpan.Zero }).Decide());
        Assert.IsType<Forget>(Cut(Remove(1, 2), 4).Decide());
        Assert.IsType<Promote>(Cut(Updated(Cut(Remove(1, 2), 3)), 3).Decide());
    }

    [Fact]
    public void Host_that_has_followed_the_voters_replaces_the_registry_sooner()
    {
        var host = Cut(Remove(1, 2), 3) with { RegistryOutage = NodeLifecycle.HandOverTimeout };
        Assert.Null(host.Decide());
        Assert.True(Updated(host with { HasSeenRegistry = true }).IsPromoting);
    }

    [Fact]
    public void Promoted_host_skips_the_search_only_if_every_other_Node_is_deleted()
    {
        Assert.Equal(new Promote(IsAlone: false), Cut(Updated(Cut(Remove(1, 2), 3)), 3).Decide());
        Assert.Equal(new Promote(IsAlone: true), Cut(Updated(Cut(Remove(1, 2, 4), 3)), 3).Decide());
    }

    [Fact]
    public void Only_the_first_claimant_replaces_a_registry_without_surviving_voters()
    {
        var lost = Remove(1);
        var claimed = Updated(Cut(lost, 4) with { Voters = [] });
        Assert.IsType<Promote>((Cut(claimed, 4) with { Voters = [] }).Decide());
        Assert.IsType<Forget>((Cut(claimed, 2) with { Voters = [] }).Decide());
    }

    [Fact]
    public void Host_whose_peers_were_all_replaced_contacts_the_recorded_registry() =>
        Assert.Equal(new Reconnect("a1"), (Cut(Cluster, 4) with { KnownAddresses = ["gone"] }).Decide());

    [Fact]
    public void New_node_starts_over_only_when_every_member_is_deleted()
    {
        var node = New(Updated(New(Remove(1, 2, 3), 5)), 5) with { FailedContacts = [Id(4)] };
        Assert.IsType<Join>(node.Decide());

        node = node with { DeletedNodes = ["uid4"] };
        node = node with { Record = Updated(node) };
        Assert.IsType<Found>((node with { Record = Updated(node) }).Decide());
    }

    private static Guid Id(int number) => new(number, 0, 0, new byte[8]);

    private static ClusterRecord Updated(NodeLifecycle host) => Assert.IsType<Update>(host.Decide()).Record;

    private static ClusterRecord Remove(params int[] numbers) =>
        numbers.Aggregate(Cluster, (record, n) =>
            record.With(record.Find(Id(n))! with { Standing = HostStanding.Removed })
        );

    private static NodeLifecycle New(ClusterRecord record, int number) =>
        new(record, Id(number), $"n{number}", $"uid{number}");

    private static NodeLifecycle Member(ClusterRecord record, int number)
    {
        ImmutableHashSet<Guid> all = [.. Cluster.Hosts.Select(h => h.Id)];
        return New(record, number) with
        {
            Authority = Pin,
            AcceptedNode = $"uid{number}",
            MayAllocate = true,
            Address = $"a{number}",
            Peers = all.Remove(Id(number)),
            KnownAddresses = [.. Cluster.Hosts.Select(h => h.Address)],
            Registered = all,
            Reachable = all,
            Voters = [Id(1), Id(2), Id(3)],
            IsConfirmed = true,
        };
    }

    private static NodeLifecycle Registry(ClusterRecord record) => Member(record, 1) with { IsRegistryHere = true };

    /// <summary>A host that has been searching for its cluster for a long time.</summary>
    private static NodeLifecycle Cut(ClusterRecord record, int number) =>
        Member(record, number) with
        {
            Reachable = [],
            IsConfirmed = false,
            RegistryOutage = TimeSpan.FromDays(1),
        };
}
