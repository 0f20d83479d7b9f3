using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Flows;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Flows;

/// <summary>Tests how the views of both ends and the denials become named rows.</summary>
public sealed class FlowListTests : IAsyncLifetime
{
    private const string Web1 = "10.1.0.2",
        Web2 = "10.1.0.3",
        Db = "10.1.0.4",
        Job = "10.2.0.2";

    private readonly TestHost _host = new();
    private PolicyInput _input = null!;
    private NetworkId _batch;

    public async Task InitializeAsync()
    {
        var node = await _host.Start();
        var shop = await node.Create("shop", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        _batch = await node.Create("batch", "10.2.0.0/16", ("parent", "eth0"), ("nat", "on"));
        _input = node.Context.ReadModels.Policy.GetInput() with
        {
            Endpoints =
            [
                Entry(
                    shop,
                    Web1,
                    new()
                    {
                        Container = "store-web-1",
                        Service = "web",
                        Project = "store",
                    }
                ),
                Entry(
                    shop,
                    Web2,
                    new()
                    {
                        Container = "store-web-2",
                        Service = "web",
                        Project = "store",
                    }
                ),
                Entry(shop, Db, new() { Container = "db" }),
                Entry(_batch, Job, new() { Pod = "job", Namespace = "nightly" }),
            ],
        };
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public void Both_ends_count_once_and_replicas_are_summed()
    {
        SeenFlow[] flows =
        [
            Flow(Web1, Db, 2, 100),
            Flow(Web1, Db, 2, 90) with
            {
                IsFromServer = true,
            },
            Flow(Web2, Db, 1, null),
            Flow(Web2, Db, 1, 5) with
            {
                IsFromServer = true,
            },
            Flow(Job, "10.0.0.2", 1, null) with
            {
                IsAnswered = false,
            },
        ];

        Assert.Equal(
            [
                new("shop/web", "shop/db", "80/tcp", "shop", "answered", 3) { Bytes = 105 },
                new FlowDetail("batch/nightly/job", "h2 (host)", "80/tcp", "batch", "unanswered", 1),
            ],
            Build(flows, tracked: [Web1, Web2, Db])
        );
    }

    [Fact]
    public void Flow_that_the_present_holder_does_not_know_keeps_its_address()
    {
        SeenFlow[] flows =
        [
            Flow(Web1, Db, 1, 3) with
            {
                IsFromServer = true,
            },
            Flow(Job, Db, 1, 2) with
            {
                IsFromServer = true,
            },
            Flow(Web2, Db, 1, 1) with
            {
                IsAnswered = false,
            },
        ];

        Assert.Equal(
            [$"{Web1} shop/db", "batch/nightly/job shop/db", "shop/web shop/db"],
            Describe(Build(flows, tracked: [Web1, Web2, Db]))
        );
    }

    [Fact]
    public void Denial_comes_first_with_the_attempts_of_its_client_unless_a_rule_allows_it_by_now()
    {
        SeenFlow[] flows = [Flow(Job, Db, 1, 9000), Flow(Web1, Db, 2, 120) with { IsAnswered = false }];
        DenialDetail[] denials =
        [
            Denial("shop/web", Web1),
            Denial("shop/web", Web2),
            Denial("shop/former", Web2),
            Denial("192.0.2.9", "192.0.2.9") with
            {
                Destination = "255.255.255.255",
            },
            Denial("shop/web", Web1) with
            {
                To = "10.1.255.255",
                Destination = "10.1.255.255",
            },
            Denial("batch/nightly/job", Job) with
            {
                Allowed = true,
            },
        ];

        Assert.Equal(
            [("shop/web", "denied", 2, 6), ("shop/former", "denied", 0, 3), ("batch/nightly/job", "answered", 1L, 0L)],
            Build(flows, denials: denials).Select(f => (f.From, f.State, f.Connections, f.DeniedPackets))
        );
        Assert.Equal(["shop/former shop/db"], Describe(Build(flows, new("former", "", null), denials: denials)));
    }

    [Theory]
    [InlineData("web", "", 3)]
    [InlineData("STORE/web", "db", 3)]
    [InlineData("shop/web", "shop", 3)]
    [InlineData("store", "", 3)]
    [InlineData("store-web-2", "", 2)]
    [InlineData("10.1.0.2/32", "", 1)]
    [InlineData("nightly", "", 12)]
    [InlineData("", "h2", 8)]
    [InlineData("any@internet", "web", 16)]
    [InlineData("h1", "any", 15)]
    [InlineData("db", "", 0)]
    public void Filter_selects_by_any_name(string from, string to, long connections)
    {
        SeenFlow[] flows =
        [
            Flow(Web1, Db, 1, 0),
            Flow(Web2, Db, 2, 0),
            Flow(Job, Db, 4, 0),
            Flow(Job, "10.0.0.2", 8, 0),
            Flow("203.0.113.9", Web1, 16, 0),
        ];

        Assert.Equal(connections, Build(flows, new(from, to, null)).Sum(f => f.Connections));
        Assert.Equal(12, Build(flows, new("", "", _batch)).Sum(f => f.Connections));
    }

    [Fact]
    public void Gateway_of_a_private_network_is_marked() =>
        Assert.Equal(["10.2.0.1 (gateway) batch/nightly/job"], Describe(Build([Flow("10.2.0.1", Job, 1, 1)])));

    [Fact]
    public void Unknown_name_is_refused()
    {
        var (_, refusal) = CreateBuilder().Build([], new HashSet<Ip>(), [], new("web", "bd", null));

        Assert.StartsWith("to: no container", refusal?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Many_outside_addresses_are_summarised_unless_a_filter_selects_few()
    {
        var flows = Enumerable
            .Range(1, FlowListBuilder.MaxOutside + 1)
            .SelectMany(n => new[] { Flow($"203.0.113.{n}", Web1, 1, 2), Flow(Job, $"192.168.7.{n}", 1, 1) })
            .ToArray();

        Assert.Equal(
            [("any@internet", "shop/web", 17L), ("batch/nightly/job", "any@outside", 17L)],
            Build(flows).Select(f => (f.From, f.To, f.Connections))
        );
        Assert.Equal(2 * FlowListBuilder.MaxOutside, Build(flows[2..]).Count);
        Assert.Equal(["203.0.113.1 shop/web"], Describe(Build(flows, new("203.0.113.0/31", "", null))));
    }

    private static DirectoryEntry Entry(NetworkId network, string address, EndpointNames names) =>
        new(default, default, network, $"e{address[^1]}", names, [new(I(address), 16)], IsJoined: true);

    private static SeenFlow Flow(string client, string server, long connections, long? bytes) =>
        new(I(client), I(server), PortRange.Of(PortRange.Tcp, 80), true, connections, bytes, IsFromServer: false);

    private static DenialDetail Denial(string from, string source) =>
        new("denied", from, "shop/db", "80/tcp", source, Db, 3, DateTimeOffset.UnixEpoch, "h1");

    private static IEnumerable<string> Describe(List<FlowDetail> flows) => flows.Select(f => $"{f.From} {f.To}");

    private FlowListBuilder CreateBuilder() =>
        new(
            new(_input),
            address => _input.Endpoints.FirstOrDefault(e => e.Addresses[0].Address == address),
            new Dictionary<Ip, HostId> { [I("10.0.0.2")] = new(Guid.AllBitsSet) },
            host => host == default ? "h1" : "h2"
        );

    private List<FlowDetail> Build(
        SeenFlow[] flows,
        FlowFilter? filter = null,
        string[]? tracked = null,
        DenialDetail[]? denials = null
    )
    {
        var (rows, refusal) = CreateBuilder()
            .Build(flows, (tracked ?? []).Select(I).ToHashSet(), denials ?? [], filter ?? new("", "", null));
        Assert.Null(refusal);
        return rows;
    }
}
