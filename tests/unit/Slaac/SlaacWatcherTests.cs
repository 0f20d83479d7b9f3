using IpvlanActors.Daemon.Features.Slaac;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Slaac;
using IpvlanActors.Runtime.Slaac;
using Xunit;
using static IpvlanActors.Tests.Unit.Slaac.SlaacScene;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Slaac;

/// <summary>Tests the watcher with one simulated link and a simulated clock.</summary>
public sealed class SlaacWatcherTests
{
    private const int Nsid = 3;

    private static readonly ObservedIpv6 Global = Observed("fd01::1");

    private readonly FakeLinks _links = new();
    private readonly List<string> _warnings = [];
    private SlaacWatcher _watcher;
    private HostView _view = WithNetwork(HostView.Empty.With(HostDecider.Initial with { BootId = "boot" }), Lan);
    private TimeSpan _now;
    private int _writes;
    private bool _isJournalDown;

    public SlaacWatcherTests() => _watcher = new(_links, Record, _warnings.Add);

    private EndpointState State => _view.Endpoints[Endpoint('1')];

    private Domain.Addressing.Ip UsualSecret => SlaacRules.GetSettings(State, Lan)!.Secret;

    [Fact]
    public void Repeated_advertisements_cause_no_reads_or_writes()
    {
        Join(Joined(), LinkLocal, Global);
        Assert.Equal(Select(LinkLocal, Global), State.Slaac);
        for (var i = 0; i < 100; i++)
        {
            _watcher.OnChange(new(Nsid, Global, IsDeleted: false), _now);
            Run(10);
        }

        Assert.Equal((1, 1), (_links.Reads, _writes));
    }

    [Fact]
    public void Links_of_other_networks_and_earlier_boots_are_not_read()
    {
        Join(Joined() with { Sandbox = Netns with { BootId = "earlier" } }, LinkLocal);
        _view = WithNetwork(_view, Spec("10.1.0.0/24", "parent=eth0"));
        Join(Joined(), LinkLocal);
        Assert.Equal(0, _links.Reads);
    }

    [Fact]
    public void Flapping_address_is_written_at_a_limited_rate_and_its_last_state_is_recorded()
    {
        Join(Joined(), LinkLocal);
        for (var second = 0; second < 3600; second++)
        {
            Change(Observed($"fd00:{second}::1"));
            Run(1);
        }

        Assert.InRange(_writes, WriteBudget.Burst, WriteBudget.Burst + 12);
        Assert.Contains("change too often", Assert.Single(_warnings), StringComparison.Ordinal);
        Run(WriteBudget.RefillInterval.TotalSeconds);
        Assert.Equal(Select(LinkLocal, Observed("fd00:3599::1")), State.Slaac);
    }

    [Fact]
    public void Change_is_recorded_after_lost_notifications_and_a_failed_write()
    {
        Join(Joined(), LinkLocal);
        _links.Link = _links.Link! with { Addresses = [LinkLocal, Global] };
        _isJournalDown = true;
        _watcher.OnChangesLost(_now);
        Run(2);
        _isJournalDown = false;
        Run(SlaacWatcher.PollInterval.TotalSeconds);
        Assert.Equal(Select(LinkLocal, Global), State.Slaac);
    }

    [Fact]
    public void Link_is_polled_if_there_are_no_notifications()
    {
        _watcher = new(_links, Record, _warnings.Add) { MustPoll = true };
        Join(Joined(), LinkLocal, Global);
        _links.Link = _links.Link! with { Addresses = [] };
        Run(SlaacWatcher.PollInterval.TotalSeconds);
        Assert.Null(State.Slaac);
    }

    [Fact]
    public void Endpoint_that_has_left_is_no_longer_read()
    {
        Join(Joined(), LinkLocal);
        Apply(new EndpointLeft(At(), LeaveReason.Asked));
        Run(1);
        Change(Global);
        Run(60);
        Assert.Equal(1, _links.Reads);
    }

    [Fact]
    public void Docker_link_is_configured_once_it_is_up_and_its_name_is_known()
    {
        var handedOver = HandOver();
        Run(2);
        _links.Link = new(Nsid, []) { IsUp = true };
        Run(2);
        Assert.Empty(_links.Configured);

        Apply(
            handedOver with
            {
                Names = new() { Runtime = EndpointNames.Docker, Container = "web" },
            }
        );
        Run(60);
        Assert.Equal([(SlaacSettings.DeriveSecret("docker/web"), false)], _links.Configured);
    }

    [Fact]
    public void Docker_link_is_configured_without_a_name_after_a_timeout()
    {
        HandOver();
        _links.Link = new(Nsid, []) { IsUp = true };
        Run(2 * SlaacWatcher.NameTimeout.TotalSeconds);
        Assert.Single(_links.Configured);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Link_gets_a_unique_secret_if_it_has_carrier_but_no_link_local_address(bool isAdvertised)
    {
        _view = _view.With(Endpoint('1'), Joined());
        _links.Link = new(Nsid, isAdvertised ? [Global] : []) { IsUp = true, HasIpv6 = true };
        Run(600);
        Assert.Empty(_links.Configured);

        _links.Link = _links.Link with { HasCarrier = true };
        Run(600);
        Assert.Equal([(UsualSecret, true), (SlaacSettings.DeriveSecret(Endpoint('1').Value), true)], _links.Configured);
    }

    [Fact]
    public void Link_keeps_its_secret_if_its_predecessor_is_freed_after_the_join()
    {
        _view = _view.With(Endpoint('1'), Joined());
        _links.Link = new(Nsid, [])
        {
            IsUp = true,
            HasIpv6 = true,
            HasCarrier = true,
        };
        Run(3);
        _links.Link = _links.Link with { Addresses = [LinkLocal, Global] };
        Run(600);
        Assert.Equal([(UsualSecret, true)], _links.Configured);
        Assert.Equal(Select(LinkLocal, Global), State.Slaac);
        Assert.Empty(_warnings);
    }

    private static HostView WithNetwork(HostView view, NetworkSpec spec) =>
        view.With(Network('1'), HostNetworkDecider.Initial with { Network = Network('1'), Spec = spec });

    private void Join(EndpointState state, params ObservedIpv6[] addresses)
    {
        _view = _view.With(state.Endpoint, state);
        _links.Link = new(Nsid, [.. addresses]) { IsUp = true };
        Run(1);
    }

    [Fact]
    public void Docker_container_has_15_seconds_to_receive_a_prefix()
    {
        var endpoint = Replay(Created(), HandOver()) with { Slaac = Select(LinkLocal) };
        var view = _view.With(endpoint.Endpoint, endpoint);

        Assert.Empty(SlaacConditions.Evaluate(view, endpoint.Created.AddSeconds(14)));
        Assert.Single(SlaacConditions.Evaluate(view, endpoint.Created.AddSeconds(16)));
    }

    private EndpointHandedOver HandOver()
    {
        var handedOver = new EndpointHandedOver(At(), Netns with { Inode = 0 }, Link("iv-1"), true);
        _view = _view.With(Endpoint('1'), Replay(Created(Endpoint('1').Short), handedOver));
        _links.Link = new(Nsid, []);
        return handedOver;
    }

    private void Change(ObservedIpv6 address)
    {
        _links.Link = _links.Link! with { Addresses = [LinkLocal, address] };
        _watcher.OnChange(new(Nsid, address, IsDeleted: false), _now);
    }

    /// <summary>Advances the clock, and calls the watcher at the times that it requests.</summary>
    private void Run(double seconds)
    {
        var end = _now + TimeSpan.FromSeconds(seconds);
        while (_watcher.Update(_view, _now) is var delay && delay != Timeout.InfiniteTimeSpan && _now + delay <= end)
        {
            Assert.True(delay > TimeSpan.Zero);
            _now += delay;
        }

        _now = end;
    }

    private void Apply(EndpointEvent @event) =>
        _view = _view.With(Endpoint('1'), EndpointDecider.Evolve(State, @event));

    private bool Record(RecordSlaacCommand command)
    {
        if (_isJournalDown)
            return false;
        _writes++;
        Apply(new EndpointAutoconfigured(At(), command.Addresses));
        return true;
    }

    private sealed class FakeLinks : ISlaacLinks
    {
        public SlaacLink? Link { get; set; }

        public int Reads { get; private set; }

        public List<(Domain.Addressing.Ip Secret, bool Overwrite)> Configured { get; } = [];

        public SlaacLink? Read(Sandbox sandbox, string alias)
        {
            Reads++;
            return Link;
        }

        public void Configure(Sandbox sandbox, string alias, SlaacSettings settings, bool overwrite) =>
            Configured.Add((settings.Secret, overwrite));
    }
}
