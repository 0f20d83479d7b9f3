using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests the registry and its network actors with simulated hosts.</summary>
public sealed partial class RegistryActorTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly HostId One = HostId.Parse(new string('1', 32));
    private static readonly HostId Two = HostId.Parse(new string('2', 32));
    private static readonly Prefix Subnet = Prefix.Parse("10.1.0.0/24");
    private readonly Hosts _hosts = new();
    private readonly NodeContext _node;
    private IActorRef _registry = ActorRefs.Nobody;
    private TestProbe _published = null!;
    private string _crashAt = "";
    private Exception _crash = new ActorKilledException("crash");

    public RegistryActorTests()
        : base(GateJournal.Config)
    {
        _node = new(
            One,
            "h1",
            "boot",
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            OnCrashPoint
        );
        Start();
    }

    [Fact]
    public async Task Requests_wait_until_the_journal_of_every_network_is_replayed()
    {
        var network = Id('a');
        await Create(network, "web");
        await Stop();
        var held = new TaskCompletionSource();
        Gate.Of(Sys).BeforeReplay = id =>
            id == PersistenceIds.Network(network) ? held.Task.WaitAsync(WaitTimeout) : Task.CompletedTask;
        Start();
        var claim = Claim(One, network);
        var create = Ask(BuildCreate(Id('b'), "web2", "10.2.0.0/24"));
        var catalogue = Catalogue();
        await _registry.Ask<ActorIdentity>(new Identify(null), WaitTimeout);
        Assert.False(claim.IsCompleted || create.IsCompleted || catalogue.IsCompleted);

        held.SetResult();

        Assert.IsType<BlockGranted>(await claim);
        Assert.IsType<NetworkGranted>(await create);
        Assert.Contains(network, (await catalogue).Networks.Keys);
    }

    [Fact]
    public async Task Nothing_is_published_before_every_network_is_recovered()
    {
        await Create(Id('a'), "web");
        _crashAt = "network-create.reserved";
        Watch(_registry);
        _registry.Tell(BuildCreate(Id('b'), "half", "10.2.0.0/24"));
        await ExpectTerminatedAsync(_registry, WaitTimeout);
        _crashAt = "";
        var held = new TaskCompletionSource();
        Gate.Of(Sys).BeforeReplay = id =>
            id == PersistenceIds.Network(Id('a')) ? held.Task.WaitAsync(WaitTimeout) : Task.CompletedTask;
        Start();
        await Eventually.True(
            () => Gate.Of(Sys).Writes.Any(w => w.Any(e => e is NetworkNameFreed)),
            "the name of the partially created network is freed"
        );
        await _published.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));

        held.SetResult();

        Assert.Equal(
            [Id('a')],
            (await _published.ExpectMsgAsync<PublishCatalogue>(WaitTimeout)).Catalogue.Networks.Keys
        );
    }

    [Fact]
    public async Task Name_is_freed_after_an_interrupted_network_creation()
    {
        _crashAt = "network-create.reserved";
        Watch(_registry);
        _registry.Tell(BuildCreate(Id('a'), "web"));
        await ExpectTerminatedAsync(_registry, WaitTimeout);
        _crashAt = "";
        Start();
        Assert.Empty((await Catalogue()).Networks);
        Assert.Equal(Id('b'), (await Create(Id('b'), "web")).Network);
    }

    [Fact]
    public async Task Create_is_idempotent_and_a_duplicate_name_is_refused()
    {
        var first = await Create(Id('a'), "web");
        Assert.Equal(first, await Create(Id('a'), "web"));
        Assert.Equal(
            RefusalCodes.NetworkExists,
            Assert.IsType<RegistryRefused>(await Ask(BuildCreate(Id('b'), "web", "10.2.0.0/24"))).Reason.Code
        );
        Assert.Equal(first.Version, (await Catalogue()).Version);
    }

    [Fact]
    public async Task Hosts_get_distinct_blocks_and_a_retry_after_a_lost_reply_gets_the_same_block()
    {
        await Create(Id('a'), "web");
        var granted = new List<BlockGranted>();
        foreach (var host in new[] { One, Two, One })
            granted.Add(Assert.IsType<BlockGranted>(await Claim(host, Id('a'), seen: granted.Count / 2)));
        Assert.Equal(3, granted.Select(g => g.Block).Distinct().Count());
        Assert.Equal([1, 2, 3], granted.Select(g => g.Epoch));
        Assert.Equal(granted[2] with { Epoch = 4 }, await Claim(One, Id('a'), seen: 1));
        await Stop();
        Start();
        Assert.Equal(granted[2] with { Epoch = 5 }, await Claim(One, Id('a'), seen: 1));
        Assert.Equal(granted[1] with { Epoch = 6 }, await Claim(Two, Id('a')));
    }

    [Fact]
    public async Task Network_is_removed_once_every_owner_has_surrendered_its_blocks()
    {
        await Create(Id('a'), "web");
        var (one, two) = (CreateTestProbe(), CreateTestProbe());
        (_hosts.Known[One], _hosts.Known[Two]) = (one, two);
        await Claim(One, Id('a'));
        await Claim(Two, Id('a'));

        var refused = Ask(new RemoveNetworkRequest(At(One), Id('a')));
        await one.ExpectMsgAsync<SurrenderRequest>(WaitTimeout);
        one.Reply(new BlocksSurrendered(Id('a'), One, null) { Claims = [new(Prefix.Parse("10.1.0.0/28"), 1)] });
        await two.ExpectMsgAsync<SurrenderRequest>(WaitTimeout);
        Assert.Equal(
            RefusalCodes.NetworkRemoving,
            Assert.IsType<RegistryRefused>(await Claim(One, Id('a'))).Reason.Code
        );
        two.Reply(new BlocksSurrendered(Id('a'), Two, new(RefusalCodes.NetworkInUse, "an endpoint is there")));
        Assert.Equal(RefusalCodes.NetworkInUse, Assert.IsType<RegistryRefused>(await refused).Reason.Code);
        Assert.Equal(Two, Assert.Single((await Catalogue()).Networks[Id('a')].Blocks).Value.Host);

        var gone = Ask(new RemoveNetworkRequest(At(One), Id('a')));
        await two.ExpectMsgAsync<SurrenderRequest>(WaitTimeout);
        two.Reply(new BlocksSurrendered(Id('a'), Two, null));
        Assert.Equal(new NetworkGone(Id('a')), await gone);
        await one.ExpectNoMsgAsync(TimeSpan.Zero);
        Assert.Equal(new NetworkGone(Id('a')), await Ask(new RemoveNetworkRequest(At(One), Id('a'))));
        Assert.Equal(
            RefusalCodes.NetworkUnknown,
            Assert.IsType<RegistryRefused>(await Claim(One, Id('a'))).Reason.Code
        );
    }

    [Fact]
    public async Task Unreachable_block_owner_prevents_network_removal()
    {
        await Create(Id('a'), "web");
        await Claim(Two, Id('a'));
        var refusal = Assert.IsType<RegistryRefused>(await Ask(new RemoveNetworkRequest(At(One), Id('a')))).Reason;
        Assert.Equal(RefusalCodes.HostUnreachable, refusal.Code);
        Assert.Contains(Two.ToString(), refusal.Text, StringComparison.Ordinal);
        Assert.IsType<BlockGranted>(await Claim(One, Id('a')));
    }

    [Fact]
    public async Task Registration_is_refused_when_another_member_has_the_same_host_id()
    {
        var elsewhere = Address.Parse("akka.tcp://ipvland@10.0.0.9:4053");
        _hosts.Others[Two] = (elsewhere, OnlyUnconfirmed: true);
        Assert.IsType<HostKnown>(await Ask(new RegisterHostRequest(At(Two), "h2", 1)));
        var refusal = Assert
            .IsType<RegistryRefused>(await Ask(new RegisterHostRequest(At(Two), "h2", 9, MustConfirm: true)))
            .Reason;
        Assert.Equal(RefusalCodes.Fenced, refusal.Code);
        Assert.Contains("10.0.0.9:4053", refusal.Text, StringComparison.Ordinal);
        _hosts.Others[Two] = (elsewhere, OnlyUnconfirmed: false);
        Assert.IsType<RegistryRefused>(await Ask(new RegisterHostRequest(At(Two), "h2", 9)));
        Assert.Equal(new KnownHost("h2", 1), (await Catalogue()).Hosts[Two]);
    }

    [Fact]
    public async Task Outdated_registry_refuses_changes_until_it_has_merged_the_state_of_every_host()
    {
        var (one, two) = (CreateTestProbe(), CreateTestProbe());
        (_hosts.Known[One], _hosts.Known[Two]) = (one, two);
        await Create(Id('c'), "old");
        var spec = BuildCreate(Id('a'), "web", "10.9.0.0/24").Spec;
        var (first, second) = (Prefix.Parse("10.9.0.0/28"), Prefix.Parse("10.9.0.16/28"));
        var owners = PrefixMap<BlockOwner>.Empty.Add(first, new(Two, 4));
        var seen = new Catalogue(
            20,
            Domain.Registry.Catalogue.Empty.Hosts.Add(One, new("h1", 3)).Add(Two, new("h2", 1)),
            Domain.Registry.Catalogue.Empty.Networks.Add(Id('a'), new(spec, DateTimeOffset.UnixEpoch, owners, 6))
        );

        AssertRefused("Waiting for h1, h2", await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 20)));
        await two.ExpectMsgAsync<HostReportRequest>(WaitTimeout);
        AssertRefused("accepts no changes", await Ask(BuildCreate(Id('b'), "new")));
        two.Reply(SplitReport(Two, seen).Single());
        await Eventually.True(
            async () =>
                await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 20))
                    is RegistryRefused { Reason.Text: var t }
                && t.Contains("Waiting for h1.", StringComparison.Ordinal),
            "the registry is waiting only for h1's report"
        );

        AssertRefused("Waiting for h1", await Ask(new RegisterHostRequest(At(One), "h1", 4, SeenVersion: 19)));
        await one.ExpectMsgAsync<HostReportRequest>(WaitTimeout);
        one.Reply(
            SplitReport(
                    One,
                    seen with
                    {
                        Version = 19,
                        Networks = seen.Networks.SetItem(
                            Id('a'),
                            new(spec, DateTimeOffset.UnixEpoch, owners.Add(second, new(One, 7)), 7)
                        ),
                    }
                )
                .Single()
        );

        await Eventually.True(
            async () => await Ask(new RegisterHostRequest(At(One), "h1", 4, SeenVersion: 20)) is HostKnown,
            "the registry has recovered"
        );
        var catalogue = await Catalogue();
        Assert.True(catalogue.Version > 20);
        Assert.Equal([Id('a'), Id('c')], catalogue.Networks.Keys); // no host recorded a removal of "old"
        var entry = catalogue.Networks[Id('a')];
        Assert.Equal((DateTimeOffset.UnixEpoch, 7L), (entry.Created, entry.LastEpoch));
        Assert.Equal(
            [(first, new(Two, 4)), (second, new BlockOwner(One, 7))],
            entry.Blocks.Select(b => (b.Key, b.Value))
        );
        var granted = Assert.IsType<BlockGranted>(
            await Ask(new ClaimBlockRequest(At(Two), Id('a'), spec.Subnets[0].Prefix, null, SeenEpoch: 4))
        );
        Assert.Equal(8, granted.Epoch);

        await Stop();
        Start();
        Assert.True((await Catalogue()).Version > catalogue.Version);
    }

    private static void AssertRefused(string expectedText, IClusterMessage reply) =>
        Assert.Contains(expectedText, Assert.IsType<RegistryRefused>(reply).Reason.Text, StringComparison.Ordinal);

    [Fact]
    public async Task Published_state_version_increases_with_each_change_and_survives_a_restart()
    {
        // A host's first registration as a known member records its roles, which must not happen at a restart.
        _hosts.Known[Two] = Sys.ActorOf(Props.Create<CooperativeHost>(Two));
        await Ask(new RegisterHostRequest(At(Two), "h2"));
        var last = (await Catalogue()).Version;
        foreach (var (name, digit) in new[] { ("one", 'a'), ("two", 'b'), ("three", 'c') })
        {
            await AssertVersionIncreases(() => Ask(new RegisterHostRequest(At(One), "name before " + name)));
            await AssertVersionIncreases(() => Create(Id(digit), name));
            await AssertVersionIncreases(() => Claim(Two, Id(digit)));
            await AssertVersionIncreases(() => Ask(new RemoveNetworkRequest(At(One), Id(digit))));
            await Stop();
            Start("name before " + name);
            Assert.Equal(last, (await Catalogue()).Version);
        }

        async Task AssertVersionIncreases<T>(Func<Task<T>> change)
        {
            await change();
            var version = (await Catalogue()).Version;
            Assert.True(version > last, $"expected a catalogue version above {last}, got {version}");
            last = version;
        }
    }

    [Fact]
    public async Task Host_that_registers_before_it_is_a_known_member_is_asked_for_its_report()
    {
        await Create(Id('a'), "web");
        var registration = Ask(new RegisterHostRequest(At(Two), "h2") { NeedsMerge = true });
        await Ask(new RegisterHostRequest(At(One), "h1"));
        Assert.False(registration.IsCompleted);

        _hosts.Known[Two] = Sys.ActorOf(Props.Create<CooperativeHost>(Two));

        Assert.IsType<HostKnown>(await registration);
    }

    private static NetworkId Id(char digit) => NetworkId.Parse(new string(digit, 32));

    private static Stamp At(HostId host) => new(DateTimeOffset.UnixEpoch, host);

    private static CreateNetworkRequest BuildCreate(NetworkId id, string name, string subnet = "10.1.0.0/24") =>
        new(At(One), id, NetworkSpecReader.Read(new() { Name = name, Subnets = [subnet] }).Spec!, []);

    private void Start(string name = "h1")
    {
        _published = CreateTestProbe();
        _registry = Sys.ActorOf(Props.Create<RegistryActor>(_node, _hosts, _published.Ref));
        foreach (var (host, hostName) in new[] { (One, name), (Two, "h2") })
            _registry.Tell(new RegisterHostRequest(At(host), hostName), CreateTestProbe());
    }

    private async Task Stop()
    {
        Watch(_registry);
        _registry.Tell(new RegistryActor.Stop());
        await ExpectTerminatedAsync(_registry, WaitTimeout);
    }

    private Task<IClusterMessage> Ask(IRegistryRequest request) => _registry.Ask<IClusterMessage>(request, WaitTimeout);

    private async Task<string> GetRefusalCode(IRegistryRequest request) =>
        Assert.IsType<RegistryRefused>(await Ask(request)).Reason.Code;

    private async Task<NetworkGranted> Create(NetworkId id, string name) =>
        Assert.IsType<NetworkGranted>(await Ask(BuildCreate(id, name)));

    private Task<IClusterMessage> Claim(HostId host, NetworkId network, long seen = 0) =>
        Ask(new ClaimBlockRequest(At(host), network, Subnet, null, seen));

    private async Task<Catalogue> Catalogue() =>
        (await _registry.Ask<CatalogueUpdate>(new CatalogueRequest(), WaitTimeout)).Catalogue;

    private void OnCrashPoint(string point)
    {
        if (point != _crashAt)
            return;
        if (_crash is not ActorKilledException)
            _crashAt = ""; // inject the exception only once
        throw _crash;
    }

    private sealed class Hosts : IHostDirectory
    {
        public Dictionary<HostId, ICanTell> Known { get; } = [];

        public ICanTell? Find(HostId host) => Known.GetValueOrDefault(host);

        /// <summary>
        /// Simulated duplicate host IDs, each with the address of the other member that uses it. With OnlyUnconfirmed,
        /// the duplicate is reported only for registrations that set MustConfirm.
        /// </summary>
        public Dictionary<HostId, (Address At, bool OnlyUnconfirmed)> Others { get; } = [];

        public Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm) =>
            Others.TryGetValue(host, out var other) && (mustConfirm || !other.OnlyUnconfirmed) ? other.At : null;

        /// <summary>Records each call to mark a host as down: the host, and the member address to exempt.</summary>
        public List<(HostId Host, Address? But)> Downed { get; } = [];

        public bool DownUnreachable(HostId host, Address? except = null)
        {
            Downed.Add((host, except));
            return false;
        }
    }

    /// <summary>A fake host that always agrees to give up its blocks and reports no networks or hosts.</summary>
    private sealed class CooperativeHost(HostId self) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is SurrenderRequest request)
                Sender.Tell(new BlocksSurrendered(request.Network, self, null));
            else if (message is HostReportRequest)
                Sender.Tell(SplitReport(self, Domain.Registry.Catalogue.Empty).Single());
        }
    }
}
