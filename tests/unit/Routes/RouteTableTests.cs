using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

public class RouteTableTests
{
    private static readonly Route PeerRoute = Route.ToPeer(RouteScene.PeerBlock, I("10.0.0.2"), Link("eth0"));
    private readonly RouteScene _scene = new();

    [Fact]
    public void Route_to_a_block_is_added_as_soon_as_the_block_is_assigned_to_a_peer()
    {
        var table = CreateTable();
        Assert.Equal(
            PeerRoute,
            Assert.Single(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Ad], []).Adds)
        );
        var next = P("10.1.0.128/26");
        _scene.SetOwner(next, HostB, 5);
        Assert.Equal(PeerRoute with { Destination = next }, Assert.Single(table.Rebase(_scene.Basis).Adds));
        _scene.SetOwner(next, Host('c'), 6); // host C has advertised no hops
        Assert.Equal(next, Assert.Single(table.Rebase(_scene.Basis).Removes).Destination);
        Assert.Equal([PeerRoute], table.Desired.Values);
    }

    [Fact]
    public void Replacement_network_takes_over_the_routes_of_its_predecessor()
    {
        var table = CreateTable();
        table.ApplyPeerUpdate(
            HostB,
            isFullUpdate: true,
            [
                RouteScene.Ad,
                RouteScene.Ad with
                {
                    Network = Network('0'),
                    NextHop = I("10.0.0.3"),
                },
                RouteScene.Ad with
                {
                    Network = Network('2'),
                    NextHop = I("10.0.0.3"),
                },
            ],
            []
        );
        foreach (var (removed, added) in new[] { (Network('1'), Network('2')), (Network('2'), Network('0')) })
        {
            var catalogue = _scene.Catalogue with
            {
                Version = 99,
                Networks = _scene
                    .Catalogue.Networks.Remove(Network('1'))
                    .Add(added, _scene.Catalogue.Networks[Network('1')]),
            };
            var view = _scene.View.Apply(
                PersistenceIds.HostNetwork(HostA, added),
                new NetworkAttached(At(), added, _scene.Spec, ParentLink.Given(Link("eth0")), Noon)
            );
            table.Rebase(new(catalogue, view, _scene.Kernel.Observe([])));
            Assert.Equal([PeerRoute with { NextHop = I("10.0.0.3") }], table.Desired.Values);
            Assert.DoesNotContain(removed, table.Verdicts[HostB].Values.Select(v => v.Network));
        }
    }

    [Fact]
    public void Existing_routes_are_kept_until_the_peer_sends_an_update()
    {
        _scene.Kernel.AddRoute(PeerRoute);
        var table = CreateTable();
        Assert.Equal([PeerRoute], table.Desired.Values);
        Assert.Equal([PeerRoute], table.RetainedRoutes);
    }

    [Fact]
    public void Route_is_removed_when_a_full_peer_update_omits_it()
    {
        _scene.Kernel.AddRoute(PeerRoute);
        var table = CreateTable();
        Assert.False(table.ApplyPeerUpdate(Host('c'), isFullUpdate: true, [], []).AffectKernel);
        Assert.Equal(PeerRoute, Assert.Single(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [], []).Removes));
        Assert.Empty(table.Desired);
        Assert.Empty(table.RetainedRoutes);
    }

    [Fact]
    public void Route_to_an_unowned_or_local_block_is_removed()
    {
        _scene.Kernel.AddRoute(PeerRoute with { Destination = P("10.1.0.128/26") });
        Assert.Empty(CreateTable().Desired);

        var scene = new RouteScene();
        scene.Kernel.AddRoute(PeerRoute);
        var table = new RouteTable(new(Catalogue.Empty, scene.View, scene.Kernel.Observe([])));
        table.Rebase(scene.Basis);
        Assert.Equal([PeerRoute], table.Desired.Values);
        scene.SetOwner(RouteScene.PeerBlock, HostA, 9);
        Assert.Equal(PeerRoute, Assert.Single(table.Rebase(scene.Basis).Removes));
    }

    /// <summary>On a busy machine, the first scan of kernel routes can finish before the RouteTable exists.</summary>
    [Fact]
    public void Table_created_after_the_first_kernel_scan_keeps_existing_routes()
    {
        _scene.Kernel.AddRoute(PeerRoute);
        var cached = new RouteBasis(Catalogue.Empty with { Version = 1 }, _scene.View, _scene.Kernel.Observe([]))
        {
            IsCatalogueCached = true,
        };
        var table = new RouteTable(cached);
        Assert.Empty(table.Rebase(cached).Removes);
        Assert.Equal([PeerRoute], table.Desired.Values);
    }

    [Fact]
    public void Route_to_an_unknown_block_is_kept_until_the_cached_owner_list_is_confirmed()
    {
        _scene.Kernel.AddRoute(PeerRoute);
        var (old, kernel) = (Catalogue.Empty with { Version = 1 }, _scene.Kernel.Observe([]));
        var table = new RouteTable(new(Catalogue.Empty, _scene.View, kernel));
        var cached = new RouteBasis(old, _scene.View, kernel) { IsCatalogueCached = true };
        table.Rebase(cached);
        Assert.Equal([PeerRoute], table.Desired.Values);
        Assert.Equal(PeerRoute, Assert.Single(table.Rebase(cached with { IsCatalogueCached = false }).Removes));
    }

    /// <summary>
    /// An address block changed owner after the owner list was cached. The kernel already routes to the new owner.
    /// </summary>
    [Fact]
    public void Cached_list_of_block_owners_does_not_revert_a_route_to_the_previous_owner()
    {
        var later = PeerRoute with { NextHop = I("10.0.0.3") };
        _scene.Kernel.AddRoute(later);
        var table = new RouteTable(_scene.Basis with { IsCatalogueCached = true });
        table.Rebase(table.Basis);
        table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Ad], []);
        Assert.Equal([later], table.Desired.Values);
        _scene.SetOwner(RouteScene.PeerBlock, Host('c'), 9);
        table.ApplyPeerUpdate(Host('c'), isFullUpdate: true, [RouteScene.Hop("10.0.0.3")], []);
        Assert.False(table.Rebase(_scene.Basis).AffectKernel);
        Assert.Equal([later], table.Desired.Values);
        Assert.Empty(table.RetainedRoutes);
    }

    [Fact]
    public void Advertised_route_replaces_the_existing_route()
    {
        var old = PeerRoute with { NextHop = I("10.0.0.9") };
        _scene.Kernel.AddRoute(old);
        var changes = CreateTable().ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Ad], []);
        Assert.Equal((old, PeerRoute), (Assert.Single(changes.Removes), Assert.Single(changes.Adds)));
    }

    [Fact]
    public void Unreachable_routes_are_not_treated_as_peer_routes()
    {
        _scene.Kernel.AddRoute(Route.Unreachable(RouteScene.PeerBlock, Ownership.BlockUnreachableMetric));
        Assert.Empty(CreateTable().Desired);
    }

    [Fact]
    public void Repeated_advertisement_changes_nothing()
    {
        var table = CreateTable();
        Assert.True(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Ad], []).AffectKernel);
        Assert.False(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Ad], []).AffectKernel);
        Assert.False(table.Rebase(_scene.Basis).AffectKernel);
        Assert.Equal(
            PeerRoute,
            Assert.Single(table.ApplyPeerUpdate(HostB, isFullUpdate: false, [], [RouteScene.Ad.Key]).Removes)
        );
        Assert.All(table.Verdicts[HostB].Values, v => Assert.False(v.IsAdvertised));
    }

    [Fact]
    public void Rejection_is_reported_once_per_reason()
    {
        var table = CreateTable();
        Assert.Equal(
            RejectCodes.NextHop,
            Assert
                .Single(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Hop("10.9.0.2")], []).Rejected)
                .Why.Code
        );
        Assert.Empty(table.ApplyPeerUpdate(HostB, isFullUpdate: true, [RouteScene.Hop("10.9.0.2")], []).Rejected);
        _scene.Kernel.AddLink("eth1", "10.7.0.1/24"); // forces revalidation of all routes
        Assert.Empty(table.Rebase(_scene.Basis).Rejected);
        _scene.ApplyEvents(new BlockReceived(At(), RouteScene.PeerBlock, 1));
        table.Rebase(_scene.Basis);
        Assert.Equal(
            RejectCodes.OwnBlock,
            Assert.Single(table.ApplyPeerUpdate(HostB, isFullUpdate: false, [RouteScene.Ad], []).Rejected).Why.Code
        );
        _scene.ApplyEvents(new BlockSurrendered(At(), RouteScene.PeerBlock, 1));
        Assert.Empty(table.Rebase(_scene.Basis).Rejected);
        Assert.Equal([PeerRoute], table.Desired.Values);
    }

    [Fact]
    public void Incrementally_updated_route_table_equals_one_rebuilt_from_scratch()
    {
        var block = OneOf(
            RouteScene.OwnBlock,
            RouteScene.PeerBlock,
            P("10.1.0.128/26"),
            P("10.1.0.70/32"),
            P("10.1.0.9/32"),
            RouteScene.PeerBlock6
        );
        var ad = Gen.Select(
            OneOf(Network('1'), Network('2')),
            OneOf("10.0.0.2", "10.0.0.3", "2001:db8:1::2", "10.9.0.1"),
            (n, hop) => RouteScene.Hop(hop) with { Network = n }
        );
        var step = Gen.Select(Gen.Int[0, 11], OneOf(HostA, HostB, Host('c')), ad.Array[0, 4], block, Gen.Long[1, 3]);
        step.Array[0, 25]
            .Seeded()
            .Sample(
                steps =>
                {
                    var scene = new RouteScene();
                    var (table, advertised) = (
                        new RouteTable(scene.Basis),
                        new Dictionary<HostId, Dictionary<HopKey, HopAdvertisement>>()
                    );
                    var kernel = new HashSet<Route>();
                    foreach (var (action, host, ads, prefix, epoch) in steps)
                        ApplyChanges(kernel, Step(scene, table, advertised, (action, host, ads, prefix, epoch)));
                    ApplyChanges(kernel, table.Rebase(scene.Basis));

                    var rebuilt = new RouteTable(scene.Basis);
                    foreach (var (host, ads) in advertised)
                        rebuilt.ApplyPeerUpdate(host, isFullUpdate: true, ads.Values, []);
                    rebuilt.Rebase(scene.Basis);
                    Assert.Equal(rebuilt.Desired.OrderBy(d => d.Key), table.Desired.OrderBy(d => d.Key));
                    Assert.True(kernel.SetEquals(table.Desired.Values));
                    Assert.Equal(rebuilt.Verdicts.Keys, table.Verdicts.Keys);
                    foreach (var (host, verdicts) in rebuilt.Verdicts)
                        Assert.Equal(verdicts.OrderBy(v => v.Key), table.Verdicts[host].OrderBy(v => v.Key));
                    Assert.All(table.Desired.Keys, p =>
                        Assert.False(scene.View.Networks[Network('1')].Blocks.ContainsKey(p))
                    );
                },
                iter: 1_000
            );
    }

    private static RouteChanges Step(
        RouteScene scene,
        RouteTable table,
        Dictionary<HostId, Dictionary<HopKey, HopAdvertisement>> advertised,
        (int What, HostId Host, HopAdvertisement[] Ads, Prefix Block, long Epoch) step
    )
    {
        var peerHops = advertised.TryGetValue(step.Host, out var ads) ? ads : advertised[step.Host] = [];
        switch (step.What)
        {
            case 0 or 1 or 2:
                foreach (var ad in step.Ads)
                    peerHops[ad.Key] = ad;
                return table.ApplyPeerUpdate(step.Host, isFullUpdate: false, step.Ads, []);
            case 3:
                peerHops.Clear();
                foreach (var ad in step.Ads)
                    peerHops[ad.Key] = ad;
                return table.ApplyPeerUpdate(step.Host, isFullUpdate: true, step.Ads, []);
            case 4:
                foreach (var ad in step.Ads)
                    peerHops.Remove(ad.Key);
                return table.ApplyPeerUpdate(step.Host, isFullUpdate: false, [], [.. step.Ads.Select(a => a.Key)]);
            case 5 or 6:
                scene.SetOwner(step.Block, step.Host, step.Epoch, isOffered: step.Epoch == 3);
                break;
            case 7:
                scene.ApplyEvents(new BlockReceived(At(), step.Block, step.Epoch));
                break;
            case 8:
                scene.ApplyEvents(new BlockSurrendered(At(), step.Block, step.Epoch));
                break;
            case 9:
                scene.Free(step.Block);
                break;
            case 10:
                scene.ApplyEvents(new AddressLentOut(At(), step.Block.First, step.Host, step.Epoch));
                break;
            default:
                scene.Kernel.SetLink("eth0", up: step.Epoch != 1);
                break;
        }

        return table.Rebase(scene.Basis);
    }

    private static void ApplyChanges(HashSet<Route> kernel, RouteChanges changes)
    {
        Assert.All(changes.Removes, r => Assert.True(kernel.Remove(r)));
        Assert.All(changes.Adds, a => Assert.True(kernel.Add(a)));
        Assert.Equal(kernel.Count, kernel.Select(r => r.Destination).Distinct().Count());
    }

    private RouteTable CreateTable()
    {
        var table = new RouteTable(new(Catalogue.Empty, _scene.View, _scene.Kernel.Observe([])));
        table.Rebase(_scene.Basis);
        return table;
    }
}
