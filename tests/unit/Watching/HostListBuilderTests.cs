using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.State;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Watching;

/// <summary>Tests the route state and reason shown to operators for each host.</summary>
public class HostListBuilderTests
{
    private readonly ReadModels _models = new(new HostViewStore(HostView.Empty));

    public HostListBuilderTests()
    {
        var hosts = SortedMap<HostId, KnownHost>.Empty.Add(HostB, new("h2", 1)).Add(Host('c'), new("h3", 1));
        _models.Writers.Catalogue.Current = new(7, hosts, Catalogue.Empty.Networks);
        SetMembership(reachable: true);
    }

    [Fact]
    public void Reachable_host_is_live_with_an_empty_reason() => Assert.Equal(("live", ""), GetStateAndReason("h2"));

    [Fact]
    public void Suspect_and_stale_hosts_are_listed_with_the_time_they_became_unreachable()
    {
        SetMembership(reachable: false);
        SetPeerState(PeerState.Suspect);
        Assert.Equal(
            ("suspect", "unreachable since 2026-11-25 12:00:00Z; its routes are kept while its next hops respond"),
            GetStateAndReason("h2")
        );
        SetPeerState(PeerState.Stale);
        Assert.Equal(
            ("stale", "unreachable since 2026-11-25 12:00:00Z; its routes are kept while its next hops respond"),
            GetStateAndReason("h2")
        );
    }

    [Fact]
    public void Routes_are_shown_as_withdrawn_when_the_next_hop_of_a_reachable_host_is_dead()
    {
        var route = Route.ToPeer(P("10.9.0.0/26"), I("10.0.0.2"), Link("eth0"));
        var advertised = new[] { route }.ToHashMap(r => r.Destination, r => new RouteVerdict(Network('9'), r, null));
        _models.Writers.Routes.Current = RouteReadModel.Empty with
        {
            Peers = RouteReadModel.Empty.Peers.Add(HostB, advertised),
        };
        _models.Writers.Peers.Current = _models.Peers.Current with { Dead = [Hop.FromRoute(route)!.Value] };
        Assert.Equal(
            (
                "withdrawn",
                "neither its daemon nor its kernel responds at 10.0.0.2 on eth0; 1 of its routes withdrawn until "
                    + "either responds"
            ),
            GetStateAndReason("h2")
        );
    }

    [Fact]
    public void Registered_host_missing_from_the_cluster_is_listed_as_gone()
    {
        var gone = HostListBuilder.Build(_models).Single(h => h.Host == "h3");
        Assert.Equal(("gone", "stale", Host('c').ToString()), (gone.Status, gone.State, StateItem.From(gone).Key));
        Assert.Equal(
            "not a cluster member since this node started; its routes are kept while its next hops respond",
            gone.Why
        );
    }

    [Fact]
    public void Host_without_a_cached_catalogue_lists_the_hosts_in_its_journal()
    {
        var journaled = HostView.Empty.Host with
        {
            Id = HostA,
            Cluster = new(Guid.NewGuid(), 1, [new(HostA, "h1", "10.0.0.1:4053"), new(HostB, "h2", "10.0.0.2:4053")]),
        };
        var models = new ReadModels(new HostViewStore(HostView.Empty with { Host = journaled }));

        Assert.Equal(
            [("h1", "waiting"), ("h2", "gone")],
            HostListBuilder.Build(models).Select(h => (h.Host, h.Status))
        );
    }

    private void SetMembership(bool reachable)
    {
        _models.Writers.Cluster.Current = new(
            [
                new(HostA, "10.0.0.1:4053", "Up", true, true, IsSelf: true),
                new(HostB, "10.0.0.2:4053", "Up", reachable, false, IsSelf: false),
            ],
            null
        );
        SetPeerState(PeerState.Live);
    }

    private void SetPeerState(PeerState state) =>
        _models.Writers.Peers.Current = PeerReadModel.Empty with
        {
            Peers = ImmutableDictionary<HostId, PeerHealth>.Empty.Add(
                HostB,
                new(state, new(2026, 11, 25, 12, 0, 0, TimeSpan.Zero))
            ),
        };

    private (string State, string Why) GetStateAndReason(string name) =>
        HostListBuilder.Build(_models).Where(h => h.Host == name).Select(h => (h.State, h.Why)).Single();
}
