using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Testing;
using IpvlanActors.Tests.Unit.Clients.Contract;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Runs the client contract against the test kit, and tests the faults that only the kit can inject.</summary>
[Trait("run", "ci")]
public sealed class TestKitTests(TestKitTests.Fixture fixture)
    : ClientContract(fixture),
        IClassFixture<TestKitTests.Fixture>
{
    private readonly IpvlanTestCluster _cluster = fixture.Cluster;
    private readonly IpvlanClient _client = fixture.Client;

    [Fact]
    public async Task Queued_refusals_apply_once_each_to_their_command_and_change_nothing()
    {
        _cluster.RefuseNext<JoinEndpoint>("address-in-use", "taken.");
        _cluster.RefuseNext<JoinEndpoint>("forbidden");
        await _client.CreateNetwork(new("queued") { Subnets = ["10.101.0.0/16"], Internal = true });
        var join = new JoinEndpoint("queued", _cluster["h2"].AddContainer("queued")) { Host = "h2" };

        Assert.Equal([new("address-in-use", "taken.")], (await AssertRefused(_client.JoinEndpoint(join))).Reasons);
        Assert.Equal("forbidden", (await AssertRefused(_client.JoinEndpoint(join))).Code);
        Assert.Empty(_cluster["h2"].GetAddresses("queued"));
        Assert.Equal((await _client.JoinEndpoint(join)).Addresses, _cluster["h2"].GetAddresses("queued"));
    }

    [Fact]
    public async Task Lasting_refusal_applies_on_every_host_until_it_is_disposed()
    {
        using (_cluster.Refuse<RemoveNetwork>("registry-unreachable"))
        {
            foreach (var host in _cluster.Hosts)
            {
                Assert.Equal(
                    "registry-unreachable",
                    (await AssertRefused(_client.On(host.Name).RemoveNetwork("x"))).Code
                );
            }
        }

        Assert.Equal("network-unknown", (await AssertRefused(_client.RemoveNetwork("x"))).Code);
    }

    [Fact]
    public async Task Injected_revocation_refuses_requests_and_pauses_subscriptions_until_it_is_disposed()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await using var feed = _client
            .ReadSubscription<NetworkCreated>(null, deadline.Token)
            .GetAsyncEnumerator(deadline.Token);
        await feed.MoveNextAsync();

        using (_cluster.Revoke())
        {
            Assert.Equal("unauthorized", (await AssertRefused(_client.Networks())).Code);
            while (feed.Current is not SubscriptionPaused)
                await feed.MoveNextAsync();
        }

        await _client.CreateNetwork(new("allowed") { Subnets = ["10.102.0.0/16"], Internal = true });
        while (feed.Current is not NetworkCreated { Name: "allowed" })
            await feed.MoveNextAsync();
    }

    [Fact]
    public async Task Progress_cursor_survives_a_compaction_that_an_older_cursor_reports_as_a_gap()
    {
        await using var cluster = await IpvlanTestCluster.Start(hosts: 1);
        await using var client = IpvlanClient.Connect(new() { Contacts = cluster.Contacts });
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var old = await client.GetEventCursor();
        await client.CreateNetwork(new("web") { Subnets = ["10.1.0.0/16"], Internal = true });
        await client.JoinEndpoint(new("web", cluster["h1"].AddContainer("db")) { Name = "db" });
        await client.JoinEndpoint(new("web", cluster["h1"].AddContainer("job")) { Name = "job" });
        await client.RemoveEndpoint("job");
        var progress = await client
            .ReadSubscription<LeaseLost>(old, deadline.Token)
            .OfType<CursorAdvanced>()
            .FirstAsync();

        await cluster.Compact();
        await client.JoinEndpoint(new("web", cluster["h1"].AddContainer("new")) { Name = "new" });

        Assert.Equal(["new"], await Read(progress.Cursor));
        Assert.Equal(["db", "new"], await Read(EventCursor.Beginning));
        Assert.Equal(["history-compacted", "new"], await Read(old));

        async Task<List<string>> Read(EventCursor from)
        {
            var seen = new List<string>();
            await foreach (var created in client.ReadEvents<EndpointCreated>(from, Record, deadline.Token))
            {
                seen.Add(created.Name);
                if (created.Name == "new")
                    break;
            }

            return seen;

            void Record(EventsMissed missed) => seen.Add(missed.Reason.Code);
        }
    }

    [Fact]
    public async Task Client_uses_a_DNS_name_after_contacts_that_it_cannot_reach()
    {
        var port = _cluster["h2"].Contact.Split(':')[1];
        string[] contacts = [$"[fe80::1]:{port}", $"localhost:{port}"];
        await using var client = IpvlanClient.Connect(new() { Contacts = contacts, InsecureRemoting = true });

        Assert.Equal(3, (await client.Cluster()).Hosts.Count);
    }

    [Fact]
    public void Every_command_can_be_refused()
    {
        _cluster.Refuse<CreateNetwork>("forbidden").Dispose();
        _cluster.Refuse<UpdateNetwork>("forbidden").Dispose();
        _cluster.Refuse<ApplyNetworks>("forbidden").Dispose();
        _cluster.Refuse<LeaveEndpoint>("forbidden").Dispose();
        _cluster.Refuse<RepairEndpoint>("forbidden").Dispose();
        _cluster.Refuse<RemoveEndpoint>("forbidden").Dispose();
    }

    [Fact]
    public async Task Invalid_arguments_are_rejected_with_their_value()
    {
        _cluster["h1"].AddContainer("twice");

        AssertRejected("'adress-in-use'", () => _cluster.RefuseNext<JoinEndpoint>("adress-in-use"));
        AssertRejected("GetCluster", () => _cluster.RefuseNext<GetCluster>("forbidden"));
        AssertRejected("'h4'", () => _ = _cluster["h4"]);
        AssertRejected("'twice'", () => _cluster["h1"].AddContainer("twice"));
        AssertRejected("'twice'", () => _cluster["h2"].GetAddresses("twice"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => IpvlanTestCluster.Start(hosts: 0));

        static void AssertRejected(string value, Action call) =>
            Assert.Contains(value, Assert.Throws<ArgumentException>(call).Message, StringComparison.Ordinal);
    }

    private static Task<IpvlanRefusedException> AssertRefused(Task request) =>
        Assert.ThrowsAsync<IpvlanRefusedException>(() => request);

    public sealed class Fixture : IContractCluster, IAsyncLifetime
    {
        private int _containers;

        public IpvlanTestCluster Cluster { get; private set; } = null!;

        public IpvlanClient Client { get; private set; } = null!;

        public TimeSpan Timeout => TimeSpan.FromSeconds(60);

        public async Task InitializeAsync()
        {
            Cluster = await IpvlanTestCluster.Start();
            Client = IpvlanClient.Connect(new() { Contacts = Cluster.Contacts });
        }

        public async Task DisposeAsync()
        {
            await Client.DisposeAsync();
            await Cluster.DisposeAsync();
        }

        public Task<string> AddContainer(string host) =>
            Task.FromResult(Cluster[host].AddContainer($"c{++_containers}"));

        public Task<IEnumerable<string>> GetAddresses(string host, string netns) =>
            Task.FromResult<IEnumerable<string>>(Cluster[host].GetAddresses(Path.GetFileName(netns)));

        public async Task Kill(string host)
        {
            await Cluster[host].Kill();
            await Cluster.WaitUntilReady();
        }

        public async Task Restart(string host)
        {
            await Cluster[host].Restart();
            await Cluster.WaitUntilReady();
        }
    }
}
