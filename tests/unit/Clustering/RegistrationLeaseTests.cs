using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class RegistrationLeaseTests
{
    private const int Leader = 1;

    private static readonly HostId Self = new(Guid.NewGuid());
    private static readonly TimeSpan Ahead = TimeSpan.FromSeconds(30);
    private static readonly HostKnown Known = new(Self, 7) { Cluster = Guid.NewGuid(), Term = 2 };
    private static readonly Peer Agent = CreatePeer(2, MemberRoles.Host(Self)) with { IsAgent = true };

    private readonly FakeTimeProvider _clock = new();
    private readonly RegistrationLease _lease;
    private HostState _host = HostDecider.Initial with { Incarnation = 3 };
    private Peer[] _peers = [CreatePeer(Leader, MemberRoles.Registry), Agent];
    private Catalogue _catalogue = Catalogue.Empty with
    {
        Version = 7,
        Cluster = Known.Cluster,
        Term = 2,
        Hosts = Catalogue.Empty.Hosts.SetItem(Self, new("h2", 3)),
    };

    public RegistrationLeaseTests()
    {
        _lease = new(_clock);
        Accept();
        Accept();
        Relay(Leader, Ahead);
    }

    private static Dictionary<string, Action<RegistrationLeaseTests>> Doubts =>
        new()
        {
            ["refused"] = t => t._lease.OnRefused(),
            ["the uplink was refused, or is older"] = t => t._lease.OnRelayed(null),
            ["the uplinks are silent"] = t => t._clock.Advance(RegistrationLease.ReportLifetime * 1.1),
            ["the uplink has another registry"] = t => t.Relay(9, Ahead),
            ["a clock has stepped"] = t => t.Relay(Leader, Ahead - (RegistrationLease.MaxDrift * 1.1)),
            ["accepted only once"] = t =>
            {
                t._lease.OnRefused();
                t.Accept();
            },
            ["a later start is recorded"] = t => t.Accept(Known with { LaterIncarnation = 4 }),
            ["the registry has moved"] = t => t._peers = [CreatePeer(9, MemberRoles.Registry), Agent],
            ["no registry"] = t => t._peers = [Agent],
            ["a member"] = t => t._peers = [t._peers[0], Agent with { IsAgent = false }],
            ["a twin"] = t => t._peers = [.. t._peers, CreatePeer(3, Agent.Roles) with { IsAgent = true }],
            ["another term"] = t => t._catalogue = t._catalogue with { Term = 3 },
            ["another cluster"] = t => t._catalogue = t._catalogue with { Cluster = Guid.NewGuid() },
            ["an older catalogue"] = t => t._catalogue = t._catalogue with { Version = 6 },
            ["forgotten"] = t => t._catalogue = t._catalogue with { Hosts = Catalogue.Empty.Hosts },
            ["a copy has started"] = t => t._host = t._host with { Incarnation = 2 },
        };

    public static TheoryData<string> DoubtNames => [.. Doubts.Keys];

    [Theory]
    [MemberData(nameof(DoubtNames))]
    public void Agent_registers_again_in_any_doubt(string doubt)
    {
        Assert.Equal(Known, Renew()?.Reply);

        Doubts[doubt](this);

        Assert.Null(Renew());
    }

    [Fact]
    public void Small_drift_is_reported_with_its_uncertainty()
    {
        var drift = TimeSpan.FromMilliseconds(300);
        Relay(Leader, Ahead + drift);

        Assert.Equal(new(Ahead + drift, 2 * drift), Renew()?.Offset);
    }

    [Fact]
    public void Member_reports_the_registrys_time_until_it_is_refused()
    {
        Assert.Equal(new(Leader, _clock.GetUtcNow() + Ahead), _lease.GetStanding());
        _lease.OnRefused();
        Assert.Null(_lease.GetStanding());
    }

    private static Peer CreatePeer(int uid, string roles) =>
        new(new(new Address("akka.tcp", "ipvland", $"10.0.0.{uid}", 4053), uid), roles, uid);

    private void Accept(HostKnown? known = null) =>
        _lease.OnAccepted(known ?? Known, Leader, new(Ahead, TimeSpan.Zero));

    private void Relay(int registry, TimeSpan ahead) => _lease.OnRelayed(new(registry, _clock.GetUtcNow() + ahead));

    private (HostKnown Reply, ClockOffset Offset)? Renew() => _lease.Renew(_host, new(_peers, Agent.Id), _catalogue);
}
