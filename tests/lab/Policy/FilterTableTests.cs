using System.Net;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;
using static IpvlanActors.Tests.Lab.Policy.Matrix;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests the nftables writer without a daemon. A veth pair stands in for the ipvlan link.</summary>
public sealed partial class FilterTableTests : IAsyncLifetime, IDisposable
{
    private static readonly EndpointId Endpoint = EndpointId.Parse(new string('e', 32));
    private static readonly string Table = $"ipvland_policy_{Endpoint}";

    private readonly Matrix _matrix = new();
    private Netns[] _spaces = [];
    private Party _inside = null!;
    private Party _outside = null!;
    private FilterTables _tables = null!;

    private Netns Container => _spaces[0];

    public async Task InitializeAsync()
    {
        if (new NatFactAttribute(needsIpvlan: false).Skip is not null)
            return;
        _spaces = await Netns.Create("container", "peer");
        await Container.Ip(
            $"link add eth0 type veth peer name eth0 netns {_spaces[1].Name}",
            $"link set eth0 alias {Ownership.SlaveAlias(KernelHost.Network, Endpoint)}"
        );
        foreach (var (index, space) in _spaces.Index())
        {
            await space.Ip(
                "link set eth0 up",
                $"addr add 10.1.0.{index + 1}/24 dev eth0",
                $"addr add fd01::{index + 1}/64 dev eth0 nodad"
            );
        }
        _inside = _matrix.Add(new("inside", "n", [IPAddress.Parse("10.1.0.1"), IPAddress.Parse("fd01::1")]), Container);
        _outside = _matrix.Add(
            new("outside", null, [IPAddress.Parse("10.1.0.2"), IPAddress.Parse("fd01::2")]),
            _spaces[1]
        );
        _tables = _spaces[1].Enter(() => new FilterTables());
    }

    public async Task DisposeAsync()
    {
        foreach (var space in _spaces)
            await space.DisposeAsync();
    }

    public void Dispose()
    {
        _matrix.Dispose();
        _tables?.Dispose();
    }

    [NatFact(needsIpvlan: false)]
    public async Task Probe_succeeds_and_leaves_no_table_in_the_callers_namespace()
    {
        Assert.Null(_spaces[1].Enter(_tables.Probe));
        Assert.Equal("", (await _spaces[1].Run("nft", "list", "tables")).EnsureSuccess().Out.Trim());
    }

    [NatFact(needsIpvlan: false)]
    public async Task Tables_filter_both_families_record_denials_and_can_be_listed_by_nft()
    {
        var result = Apply(Filter("80", "81-90/udp"));

        Assert.Equal(
            new(null)
            {
                HasSandbox = true,
                HasLink = true,
                WasMissing = true,
                HasChanged = true,
            },
            result
        );
        await AssertAllowed(f =>
            f.To == _inside ? (f.Protocol, f.Port) == ("tcp", 80) : f is { Protocol: "udp", Port: > 80 }
        );
        var denials = _tables
            .ReadDenials(Filter("80", "80"))
            .Select(d => $"{d.Source} {d.Destination} {d.Port} {d.Packets > 0}");
        Assert.Superset(
            new HashSet<string> { "10.1.0.2 10.1.0.1 81/tcp True", "fd01::1 fd01::2 80/udp True" },
            denials.ToHashSet()
        );
        var listing = (await Container.Run("nft", "list", "ruleset")).EnsureSuccess().Out;
        Assert.Contains("udp dport 81-90 ip daddr 10.1.0.2 return", listing, StringComparison.Ordinal);

        Assert.True(Apply(Filter("all", "icmp")).HasChanged);
        await AssertAllowed(f => f.To == _inside);
        Assert.True(await Container.CanReach("fd01::2"));
        Assert.True(Apply(Filter("all", "all") with { Filter = null }).HasChanged);
        Assert.Equal("", (await Container.Run("nft", "list", "ruleset")).Out);
    }

    [NatFact(needsIpvlan: false)]
    public async Task New_process_changes_nothing_but_restores_what_the_container_changed()
    {
        var filter = ForGroup("10.1.0.9");
        Apply(filter);
        _tables.Dispose();
        _tables = _spaces[1].Enter(() => new FilterTables());
        Assert.False(Apply(filter).HasChanged);
        Assert.False(Apply(filter, FilterMode.Verify).HasChanged);

        string[] changes =
        [
            "flush ruleset",
            $"flush table inet {Table}",
            $"flush table netdev {Table}",
            $"add table inet {Table} {{ flags dormant; }}",
            $"insert rule inet {Table} receive tcp dport {{ 81, 90 }} accept",
            $"add element inet {Table} members_{Group}_v4 {{ 10.1.0.2 }}",
        ];
        foreach (var change in changes)
        {
            (await Container.Run("nft", change)).EnsureSuccess();
            Assert.True(Apply(filter, FilterMode.Verify).HasChanged, change);
            Assert.False(Apply(filter, FilterMode.Verify).HasChanged, change);
        }

        await AssertAllowed(_ => false);
        Apply(ForGroup("10.1.0.2"));
        await _matrix.AssertEventually([Tcp(_outside, _inside)], [Tcp(_outside, _inside, 81)]);
    }

    [NatFact(needsIpvlan: false)]
    public async Task Thousands_of_ports_are_written_in_one_transaction()
    {
        var ports = string.Join(' ', Enumerable.Range(0, 2500).Select(n => 80 + (2 * n)));
        var filter = Filter(ports, "icmp");

        Assert.Null(Apply(filter).Fault);
        Assert.False(Apply(filter, FilterMode.Verify).HasChanged);
        await AssertAllowed(f => f.To == _inside && f is { Protocol: "tcp", Port: not 81 });
        Assert.True(Apply(Filter("81", "icmp")).HasChanged);
        await AssertAllowed(f => f.To == _inside && f is { Protocol: "tcp", Port: 81 });
    }

    [NatFact(needsIpvlan: false)]
    public void Large_set_is_read_completely_while_the_kernel_resizes_it()
    {
        // The resize follows the write in the background, and only some of the reads overlap with it.
        for (var first = 0; first < 100; first++)
        {
            var filter = Filter(string.Join(' ', Enumerable.Range(first, 2500).Select(n => 2 + (2 * n))), "icmp");
            Apply(filter);
            _tables.Dispose();
            _tables = _spaces[1].Enter(() => new FilterTables());

            Assert.False(Apply(filter, FilterMode.Verify).HasChanged, $"round {first}");
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task Large_set_is_changed_in_place_and_a_removal_stops_its_connections()
    {
        string[] others = [.. Enumerable.Range(0, 100).Select(n => $"10.9.0.{2 * n}")];
        Apply(Admitting([.. others, "10.1.0.2"]));
        var name = await GetSetName();
        using var open = await Connect(_spaces[1], Container, "10.1.0.1", 8080);
        Assert.True(await open.Passes(isFromClient: true));

        Apply(Admitting(others));

        Assert.Equal(name, await GetSetName());
        Assert.False(await open.Passes(isFromClient: true));

        ContainerFilter Admitting(string[] peers) => Allowing(new Grant(Peers(peers), Ports("8080")) { Origin = "a" });

        async Task<string> GetSetName() =>
            (await ListRuleset()).Split('\n').Single(line => line.Contains("set addresses_", StringComparison.Ordinal));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Host_table_follows_its_endpoints_and_reports_its_deletion()
    {
        using var tables = Container.Enter(() => new FilterTables());
        var (first, deleted) = (Filter("80", "icmp").Filter!, false);
        var second = Filter("81", "icmp").Filter! with { Endpoint = EndpointId.Parse(new string('f', 32)) };

        Assert.Null(tables.Apply(new HostFilter([first], KeepsOthers: false), FilterMode.Update).Fault);
        await _matrix.AssertEventually([Tcp(_outside, _inside)], [Tcp(_outside, _inside, 81), Udp(_inside, _outside)]);
        Assert.False(tables.Apply(new HostFilter([], KeepsOthers: true), FilterMode.Verify).HasChanged);
        Assert.Null(tables.Apply(new HostFilter([second], KeepsOthers: false), FilterMode.Update).Fault);
        await _matrix.AssertEventually([Tcp(_outside, _inside, 81)], [Tcp(_outside, _inside)]);
        Assert.False(tables.Apply(new HostFilter([second], KeepsOthers: false), FilterMode.Verify).HasChanged);

        // The records would be gone if the update had replaced the table.
        Assert.Contains(tables.ReadDenials(null), d => d.Port == PortRange.Of(PortRange.Udp, 80));
        using var watch = tables.Watch(() => deleted = true);
        (await Container.Run("nft", "--json", "list", "ruleset")).EnsureSuccess();
        (await Container.Run("nft", "flush", "ruleset")).EnsureSuccess();
        await Eventually.IsTrue(() => deleted, "the deletion was not reported", seconds: 10);
    }

    [NatFact(needsIpvlan: false)]
    public async Task Host_table_stays_in_force_after_a_flush_and_a_saved_ruleset_loads()
    {
        using var tables = Container.Enter(() => new FilterTables());
        var others = Enumerable.Range(1, 20).Select(n => new Grant(Peers($"10.9.0.{n}"), Ports($"{80 + n}")));
        Grant[] grants =
        [
            .. others,
            new(Peers("10.8.0.1", "10.8.0.3", "10.8.1.0/24", "10.8.3.0/24"), Ports("1 3 5-6 8-9 8-9/udp icmp gre")),
            new(Peers("10.7.0.0/24") with { Excluded = Group }, Ports("1-2/sctp")),
            new(new(AddressSet.Empty, Group), Ports("80")),
        ];
        var closed = Allowing(grants).Filter!;
        var audited = Filter("icmp", "all").Filter!.Addresses[1] with { Inbound = new([], FilterVerdict.Audit) };
        var host = new HostFilter([closed with { Addresses = [.. closed.Addresses, audited] }], KeepsOthers: false)
        {
            Members = ForGroup("10.1.0.2").Members,
        };
        Assert.Null(tables.Apply(host, FilterMode.Update).Fault);
        var saved = await ListRuleset();

        (await Container.Run("nft", "flush", "ruleset")).EnsureSuccess();
        await AssertAllowed(f => !IsIpv4(f.Source) || (f.To == _inside && f is { Protocol: "tcp", Port: 80 }));

        (await Shell.Run("nsenter", [$"--net={Container.Path}", "nft", "-f", "-"], saved)).EnsureSuccess();
        await AssertAllowed(f => !IsIpv4(f.Source) || (f.To == _inside && f is { Protocol: "tcp", Port: 80 }));
        Assert.Null(tables.Apply(HostFilter.Empty, FilterMode.Verify).Fault);
        Assert.Equal("", await ListRuleset());
    }

    private Task AssertAllowed(Func<Flow, bool> isAllowed) =>
        _matrix.AssertEventually(Flow.Between(_matrix.Parties), isAllowed, "");

    private FilterResult Apply(ContainerFilter filter, FilterMode mode = FilterMode.Update)
    {
        var result = _tables.Apply(filter, mode);
        Assert.Null(result.Fault?.Text);
        return result;
    }

    /// <summary>Returns a closed filter that allows these ports, separated by spaces, to and from the peer.</summary>
    private ContainerFilter Filter(string inbound, string outbound)
    {
        var addresses = _inside.Addresses.Zip(_outside.Addresses, (own, peer) =>
            new AddressFilter(
                Prefix.Single(Ip.Parse(own.ToString())),
                Allow(Ip.Parse(peer.ToString()), inbound),
                Allow(Ip.Parse(peer.ToString()), outbound),
                PeerSet.Empty,
                PeerSet.Empty
            )
        );
        return new(
            KernelHost.Network,
            Endpoint,
            new(Container.Path, 0, ""),
            new(Endpoint, [.. addresses], IsClosed: true)
        );

        static DirectionFilter Allow(Ip peer, string ports) =>
            new([new(Peers($"{peer}"), Ports(ports))], FilterVerdict.Deny);
    }

    private static PeerSet Peers(params string[] ranges)
    {
        var all = ranges.Select(r => AddressRange.Parse(r) ?? AddressRange.FromAddress(Ip.Parse(r))).ToList();
        return new(AddressSet.Create(all[0].First.Family, all));
    }

    private static PortSet Ports(string ports) =>
        PortSet.Create(ports.Split(' ').Select(p => PortRange.Parse(p)!.Value));
}
