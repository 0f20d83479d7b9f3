using IpvlanActors.Daemon.Features.Encryption;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Encryption;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Encryption;

/// <summary>Tests the decisions of encryption, on a node with a fake kernel.</summary>
public sealed class EncryptionTests : IAsyncLifetime
{
    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);
    private static readonly Prefix Block = P("10.1.0.64/26");

    private HttpNode _api = null!;

    private TestNode Node => _api.Node;

    public async Task InitializeAsync()
    {
        _api = await HttpNode.Start();
        await Node.Create("shop", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"), ("encrypted", "on"));
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData(1500, 1408)]
    [InlineData(1450, 1360)]
    [InlineData(9000, 8912)]
    [InlineData(1300, 1280)]
    public void Mtu_leaves_room_for_headers_and_padding(int parent, int expected) =>
        Assert.Equal(expected, EncryptionOption.GetMtu(parent));

    [Theory]
    [InlineData("l2", "bridge", "eth0", "routed network")]
    [InlineData("l3", "vepa", "eth0", "to the switch")]
    [InlineData("l3", "bridge", "", "isolated network")]
    public async Task Networks_that_cannot_be_encrypted_are_refused(
        string mode,
        string flag,
        string parent,
        string reason
    )
    {
        var create = TestNode.BuildCreate(
            "other",
            "10.2.0.0/24",
            ("parent", parent),
            ("ipvlan_mode", mode),
            ("ipvlan_flag", flag),
            ("encrypted", "on")
        );

        Refused(RefusalCodes.OptionInvalid, await Node.AssertRefused(create), reason);
    }

    [Fact]
    public async Task Update_is_refused_on_a_host_without_WireGuard()
    {
        await Node.Create("plain", "10.2.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        _api.Host.Kernel.LacksWireGuard = true;
        var add = TestNode.BuildCreate("plain", "", ("encrypted", "on")).Request;

        var refusal = await Node.AssertRefused(new UpdateNetworkCommand("plain", new() { Add = add }));

        Refused(RefusalCodes.KernelLacks, refusal, "lacks WireGuard");
    }

    [Fact]
    public async Task Routes_keep_the_lower_MTU_unless_the_link_has_an_even_lower_one()
    {
        var web = await Node.Join("shop", _api.Host.Container("web"));
        Assert.Equal((1500, 1408), ReadMtus());

        _api.Host.Kernel.Apply([new LimitRoutes(web.Network, web.Endpoint, web.Sandbox!, 0)]);
        await Node.Reconcile();
        Assert.Equal((1500, 1408), ReadMtus());
        Assert.Equal(0, (await Node.Reconcile()).Writes);

        _api.Host.Kernel.SetSandboxMtu(web.Sandbox!.Path, "eth0", 1300);
        await Node.Reconcile();
        Assert.Equal((1300, 0), ReadMtus());

        (int Link, int Routes) ReadMtus()
        {
            var link = _api.Host.Kernel.Observe([web.Sandbox!]).Sandboxes.Single().Slaves.Single();
            return (link.Link.Mtu, link.RouteMtus.Single());
        }
    }

    [Fact]
    public async Task No_link_is_created_while_encryption_is_broken()
    {
        var web = await Node.Join("shop", _api.Host.Container("web"));
        for (var attempt = 0; attempt < 1000; attempt++)
        {
            _api.Host.Kernel.FailNext(
                op => op is SetEncryption(not null),
                new(FaultClass.Unsupported, 0, "no WireGuard")
            );
        }

        _api.Host.Kernel.Apply([new SetEncryption(null), new UnplugSlave(web.Network, web.Endpoint, web.Sandbox!)]);
        await Node.Reconcile();

        var refusal = await Node.AssertRefused(TestNode.BuildJoin("shop", _api.Host.Container("db")));

        Refused(RefusalCodes.KernelLacks, refusal, "no WireGuard");
        Assert.All(_api.Host.Kernel.Observe(_api.Host.Sandboxes).Sandboxes, s => Assert.Empty(s.Slaves));
    }

    [Fact]
    public async Task Internal_NAT_network_can_be_encrypted()
    {
        var create = TestNode.BuildCreate(
            "inner",
            "10.2.0.0/24",
            ("parent", "eth0"),
            ("nat", "on"),
            ("encrypted", "on")
        );
        await Node.AssertSuccess<NetworkReply>(create with { Request = create.Request with { Internal = true } });
        await Node.Reconcile();

        Assert.NotNull(_api.Host.Kernel.Observe([]).Encryption!.FindSubnet(I("10.2.0.9")));
    }

    [Fact]
    public void Only_a_NAT_subnet_stays_protected_while_its_parent_is_missing()
    {
        EncryptedSubnet nat = new(P("10.2.0.0/24"), Link("eth9"), HasNat: true);
        var desired = new DesiredWireGuard(new(4056, [nat, new(Block, Link("eth9"), HasNat: false)], []));

        var op = Assert.Single(desired.Diff(ObservedKernel.Empty, new HashSet<LinkName>()).BeforeRoutes);

        Assert.Equal(nat with { Parent = null }, Assert.Single(((SetEncryption)op).Encryption!.Subnets));
    }

    [Fact]
    public void Silent_host_keeps_its_key_but_never_gets_that_of_a_blocks_previous_owner()
    {
        var installed = Peer(HostB, key: 1);

        Assert.Equal([installed], GetPeers([installed], isCurrent: true, new EncryptedHost(HostB, [Block], null)));
        Assert.Empty(GetPeers([installed], isCurrent: true, new EncryptedHost(Host('c'), [Block], null)));
    }

    [Fact]
    public void Advertisements_replace_or_withdraw_a_key()
    {
        var (installed, host) = (Peer(HostB, key: 1), new EncryptedHost(HostB, [Block], Key(2)) { IsKnown = true });

        Assert.Equal([Peer(HostB, key: 2)], GetPeers([installed], isCurrent: true, host));
        Assert.Empty(GetPeers([installed], isCurrent: true, host with { Key = null }));
    }

    [Fact]
    public void Only_a_current_catalogue_removes_a_peer()
    {
        var installed = Peer(HostB, key: 1);

        Assert.Equal([installed], GetPeers([installed], isCurrent: false));
        Assert.Empty(GetPeers([installed], isCurrent: true));
    }

    [Theory]
    [InlineData(6, false, true, false)]
    [InlineData(8, false, false, false)]
    [InlineData(8, false, true, true)]
    [InlineData(1, true, false, false)]
    [InlineData(1, true, true, true)]
    public void Key_is_rotated_after_a_week_or_a_clock_step_if_every_peer_can_learn_it(
        int days,
        bool isClockSetBack,
        bool canRotate,
        bool isRotated
    )
    {
        var installed = new HostEncryption(4056, [], [])
        {
            PublicKey = Key(1).PublicKey,
            KeyCreated = Now.AddDays(-days),
            IsClockSetBack = isClockSetBack,
        };

        var desired = new DesiredEncryption(4056, EncryptedHosts.Unknown, Now, canRotate).Create(
            Node.Context.View.Current,
            installed,
            hasOrphans: false
        );

        Assert.Equal(isRotated ? Now : installed.KeyCreated, desired!.KeyCreated);
    }

    [Fact]
    public void Missing_handshake_becomes_a_condition_only_if_it_lasts()
    {
        var link = new HostEncryption(4056, [], [Peer(HostB, key: 1) with { LastHandshake = Now.AddMinutes(-4) }]);
        var results = EncryptionChecks.Evaluate([("h2", new(HostB, [Block], Key(1)))], link, Now).ToList();
        var checks = new EncryptionChecks();

        Assert.Empty(checks.SelectLasting(results, Now));
        Assert.Contains(
            "Allow UDP port 4056 on h2",
            checks.SelectLasting(results, Now.AddMinutes(1)).Single().Advice,
            StringComparison.Ordinal
        );
    }

    /// <param name="step">The hours by which the clock is set after the first reading.</param>
    /// <param name="later">The seconds between the two readings.</param>
    /// <param name="isRenewed">Whether there is another handshake just before the step.</param>
    [Theory]
    [InlineData(2, 5, false, true)]
    [InlineData(2, 170, false, false)]
    [InlineData(2, 150, true, true)]
    [InlineData(-2, 5, false, true)]
    [InlineData(-2, 170, false, false)]
    [InlineData(-2, 150, true, true)]
    public void Step_of_the_clock_does_not_change_the_age_of_a_session(
        int step,
        int later,
        bool isRenewed,
        bool expected
    )
    {
        var clock = new OffsetClock();
        var (times, start) = (new HandshakeTimes(clock), clock.GetUtcNow());
        Read(start.AddSeconds(-60));

        clock.MonotonicOffset = TimeSpan.FromSeconds(later);
        clock.WallOffset = clock.MonotonicOffset + TimeSpan.FromHours(step);

        Assert.Equal(expected, Read(start.AddSeconds(isRenewed ? later : -60)).HasSession(clock.GetUtcNow()));

        EncryptedPeer Read(DateTimeOffset handshake) =>
            times.Correct(new(4056, [], [Peer(HostB, key: 1) with { LastHandshake = handshake }])).Peers[0];
    }

    /// <param name="steps">The seconds by which the clock is set before each further reading.</param>
    [Theory]
    [InlineData(false, -100)]
    [InlineData(false, 7200)]
    [InlineData(false, -7200, 7200)]
    [InlineData(true, -130)]
    [InlineData(true, -100, -100)]
    [InlineData(true, 7200, -7200, 0)]
    public void Clock_is_set_back_if_the_next_handshake_may_have_an_earlier_time(bool expected, params int[] steps)
    {
        var clock = new OffsetClock();
        var (times, link) = (new HandshakeTimes(clock), new HostEncryption(4056, [], []));
        var last = times.Correct(link);

        foreach (var step in steps)
        {
            clock.MonotonicOffset += TimeSpan.FromMinutes(1);
            clock.WallOffset += TimeSpan.FromMinutes(1) + TimeSpan.FromSeconds(step);
            last = times.Correct(link);
        }

        Assert.Equal(expected, last.IsClockSetBack);
        Assert.False(times.Correct(link with { PublicKey = Key(2).PublicKey }).IsClockSetBack);
    }

    [Theory]
    [InlineData(-30, false, "Allow UDP port")]
    [InlineData(30, true, "clock was set back")]
    public void Handshake_in_the_future_shows_a_step_before_the_start(int seconds, bool expected, string advice)
    {
        var clock = new OffsetClock();
        var peer = Peer(HostB, key: 1) with { LastHandshake = clock.GetUtcNow().AddSeconds(seconds) };

        var link = new HandshakeTimes(clock).Correct(new(4056, [], [peer]));

        Assert.Equal(expected, link.IsClockSetBack);
        var later = clock.GetUtcNow().AddMinutes(4);
        var condition = EncryptionChecks.Evaluate([("h2", new(HostB, [Block], Key(1)))], link, later).Single();
        Assert.Contains(advice, condition.Advice, StringComparison.Ordinal);
    }

    private static PeerKey Key(byte number) => new(Octets.Wrap([number, .. new byte[31]]), I("10.0.0.2"), 4056);

    private static EncryptedPeer Peer(HostId host, byte key) => new(Key(key), [Block, EncryptedPeer.GetMark(host)]);

    private List<EncryptedPeer> GetPeers(EncryptedPeer[] installed, bool isCurrent, params EncryptedHost[] hosts) =>
        [
            .. new DesiredEncryption(4056, new([.. hosts], isCurrent), Now, CanRotate: false)
                .Create(Node.Context.View.Current, new(4056, [], [.. installed]), hasOrphans: false)!
                .Peers,
        ];
}
