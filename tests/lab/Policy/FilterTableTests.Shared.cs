using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Tests.Lab.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests the members that all containers share. They change without a write to any container.</summary>
public sealed partial class FilterTableTests
{
    private static readonly GroupId Shared = new(2, IsShareable: true);

    private readonly HostId _host = new(Guid.NewGuid());

    [KernelFact(Needs.SharedGroups)]
    public async Task Shared_member_is_admitted_in_both_directions_until_it_leaves()
    {
        var groups = _tables.OpenSharedGroups(_host, creates: true)!;
        Apply(Sharing(_ => new(AddressSet.Empty, Shared)));
        Update(groups, "10.1.0.3", "fd01::3", "a01:2::");
        await AssertAllowed(_ => false);

        Update(groups, "10.1.0.2", "fd01::2");
        await AssertAllowed(f => f is { Protocol: "tcp", Port: 80 });
        using var open = await Connect(_spaces[1], Container, "10.1.0.1", 8080);
        Assert.True(await open.Passes(isFromClient: true));
        Assert.True(await open.Passes(isFromClient: false));

        Update(groups, "fd01::2");
        Assert.False(await open.Passes(isFromClient: true));
        Assert.False(await open.Passes(isFromClient: false));
        await AssertAllowed(f => f is { Protocol: "tcp", Port: 80 } && !IsIpv4(f.Source));
        Assert.Contains("bpf", await ListRuleset(), StringComparison.Ordinal);
    }

    [KernelFact(Needs.SharedGroups)]
    public async Task Shared_members_outlive_the_process_and_its_successor_adopts_them()
    {
        Assert.Null(_tables.OpenSharedGroups(_host, creates: false));
        Update(_tables.OpenSharedGroups(_host, creates: true)!, "10.1.0.2");
        var others = Sharing(family =>
            Peers(family == IpFamily.V4 ? "10.1.0.0/24" : "fd01::/64") with
            {
                Excluded = Shared,
            }
        );
        Apply(others);

        _tables.Dispose();
        await AssertOnlyIpv6();
        _tables = _spaces[1].Enter(() => new FilterTables());
        var groups = _tables.OpenSharedGroups(_host, creates: false)!;
        Assert.False(Apply(others, FilterMode.Verify).HasChanged);
        Assert.Null(groups.Update(GroupMembers.None, keepsPeers: false, keepsOthers: true));
        Assert.Null(groups.Update(GetShared(), keepsPeers: true, keepsOthers: false));
        await AssertOnlyIpv6();

        Update(groups);
        await AssertAllowed(f => f is { Protocol: "tcp", Port: 80 });

        Task AssertOnlyIpv6() => AssertAllowed(f => f is { Protocol: "tcp", Port: 80 } && !IsIpv4(f.Source));
    }

    [KernelFact(Needs.SharedGroups)]
    public void Thousands_of_shared_members_are_added_in_one_update() =>
        Update(
            _tables.OpenSharedGroups(_host, creates: true)!,
            [.. Enumerable.Range(0, 5000).Select(n => $"10.2.{n / 256}.{n % 256}")]
        );

    private static void Update(ISharedGroups groups, params string[] members) =>
        Assert.Null(groups.Update(GetShared(members), keepsPeers: false, keepsOthers: false));

    private static GroupMembers GetShared(params string[] members) =>
        new(GroupMembers.None.Groups.Add(Shared, members.ToSortedMap(a => Ip.Parse(a), _ => true)));

    /// <summary>Returns a filter that allows the ports 80 and 8080 to and from some peers.</summary>
    private ContainerFilter Sharing(Func<IpFamily, PeerSet> getPeers)
    {
        var filter = Filter("icmp", "icmp");
        var addresses =
            from address in filter.Filter!.Addresses
            let both = new DirectionFilter([new(getPeers(address.Local.Family), Ports("80 8080"))], FilterVerdict.Deny)
            select address with
            {
                Inbound = both,
                Outbound = both,
            };
        return (
            filter with
            {
                Filter = filter.Filter with { Addresses = [.. addresses] },
                Members = GetShared(),
            }
        ).ToShared();
    }
}
