using System.Collections.Immutable;
using Akka.Actor;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Clustering.Mapping;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Indexes over all networks are updated incrementally. Verifies that they match a full scan and that no update needs
/// one. Cost is measured in visited entries, not time.
/// </summary>
public class ManyNetworksTests
{
    private const int Many = 5_000;

    /// <summary>The maximum number of entries that one change may visit. A single lookup visits a few dozen.</summary>
    private const int Few = 300;

    private static readonly string[] Options =
    [
        "parent=eth0",
        "parent=eth0 ipvlan_mode=l3",
        "parent=eth0.10",
        "parent=eth0 ipvlan_flag=vepa",
        "",
        "parent=eth1 parent_in=container",
    ];

    private static readonly Gen<(int Id, int Name, string Subnet, string Options)[]> AnyRequests = Gen.Select(
        Gen.Int[1, 12],
        Gen.Int[-3, 8],
        Gen.Int[0, 7].Select(n => n < 6 ? $"10.{n}.0.0/16" : $"10.{n - 6}.3.0/24"),
        OneOf(Options)
    ).Array[0, 30];

    [Fact]
    public void Registry_decisions_match_a_scan_of_all_networks() =>
        AnyRequests.Sample(
            requests =>
            {
                var state = RegistryDecider.Initial;
                foreach (var (id, name, subnet, options) in requests)
                {
                    var network = Id(id);
                    if (name < 0)
                    {
                        state = Follow(state, new FreeNetworkName(At(), network, 2));
                        Assert.False(state.Networks.ContainsKey(network));
                        continue;
                    }

                    var spec = Spec(subnet, options, name: $"n{name}");
                    var isFree =
                        state.Networks.ContainsKey(network)
                        || (
                            !state.RemovedNetworks.Contains(network)
                            && !state.Networks.Values.Any(n => Excludes(n, spec))
                        );
                    var decision = RegistryDecider.Decide(new ReserveNetwork(At(), network, spec, []), state);
                    Assert.Equal(isFree, decision is Decision<RegistryEvent>.Accepted);
                    if (decision is Decision<RegistryEvent>.Accepted accepted)
                        state = accepted.Events.Aggregate(state, RegistryDecider.Evolve);
                    Assert.All(state.Networks, n => Assert.Equal(n.Key, state.FindByName(n.Value.Name)));
                }
            },
            iter: 500
        );

    [Fact]
    public void Aggregated_network_reports_match_a_full_scan() =>
        Gen.Select(Gen.Int[1, 6], Gen.Int[0, 3], Gen.Int[1, 9])
            .Array[0, 30]
            .Sample(
                words =>
                {
                    var (told, plain) = (new ReportedNetworks(), new Dictionary<NetworkId, NetworkChanged>());
                    foreach (var (id, kind, events) in words)
                    {
                        var network = Id(id);
                        if (kind == 0)
                        {
                            told.Remove(network);
                            plain.Remove(network);
                            continue;
                        }

                        var created = NetworkDecider.Evolve(
                            NetworkDecider.Initial,
                            new NetworkCreated(At(), network, Spec($"10.{id}.0.0/16"))
                        );
                        var changed = new NetworkChanged(network, kind == 1 ? NetworkDecider.Initial : created, events);
                        if (kind == 1 && plain.ContainsKey(network))
                            continue; // a journal never becomes empty again
                        told.UpdateJournal(changed);
                        told.UpdateEntry(network);
                        plain[network] = changed;
                    }

                    Assert.Equal(plain.Values.Sum(n => n.EventCount), told.EventCount);
                    Assert.Equal(
                        plain.Values.Where(n => n.State.Exists).Select(n => n.Network).Order(),
                        told.Entries.Keys
                    );
                },
                iter: 300
            );

    [Fact]
    public void Parent_mode_conflicts_include_attaching_networks_and_exclude_detached_ones() =>
        Gen.Select(Gen.Int[1, 5], Gen.Int[0, 2], OneOf("parent=eth0", "parent=eth0 ipvlan_mode=l3", "parent=eth0.10"))
            .Array[0, 25]
            .Sample(
                steps =>
                {
                    var (view, plain) = (
                        HostView.Empty,
                        new Dictionary<NetworkId, (LinkName Parent, NetworkSpec Spec)>()
                    );
                    foreach (var (id, kind, options) in steps)
                    {
                        var (network, spec) = (Id(id), Spec($"10.{id}.0.0/16", options));
                        var parent = ParentLink.Given(Link(spec.Parents.Name));
                        if (kind == 1 && view.Networks.ContainsKey(network))
                            continue; // already attached
                        view = kind switch
                        {
                            0 => view.With(network, HostNetworkDecider.Initial),
                            1 => view.WithAttaching(network, spec, parent),
                            _ => view.With(
                                network,
                                HostNetworkDecider.Evolve(
                                    HostNetworkDecider.Initial,
                                    new NetworkAttached(At(), network, spec, parent, Noon)
                                )
                            ),
                        };
                        if (kind == 0)
                            plain.Remove(network);
                        else
                            plain[network] = (parent.Name, spec);
                        var wanted = Spec("10.99.0.0/16", "parent=eth0", name: "new");
                        var isTaken = plain.Values.Any(p => p.Parent == Link("eth0") && p.Spec.Mode != wanted.Mode);
                        Assert.Equal(
                            isTaken,
                            view.FindParentConflict(ParentLink.Given(Link("eth0")), Id(99), wanted) is not null
                        );
                    }
                },
                iter: 500
            );

    [Fact]
    public void Registry_adds_a_network_without_scanning_the_others()
    {
        var state = Enumerable.Range(1, Many).Aggregate(RegistryDecider.Initial, (s, n) => Follow(s, Reserve(n)));
        Assert.Equal(Many, state.Networks.Count);
        Costs(Few, () => state = Follow(state, Reserve(Many + 1)));
        Assert.Equal(Many + 1, state.Networks.Count);
        Costs(Few, () =>
            Refused(
                RefusalCodes.SubnetTaken,
                RegistryDecider.Decide(
                    new ReserveNetwork(At(), Id(Many + 2), Spec("10.0.1.0/25", name: "other"), []),
                    state
                ),
                "n1"
            )
        );
    }

    [Fact]
    public void Catalogue_consumers_add_a_network_without_scanning_the_others()
    {
        var kernel = new FakeKernel();
        kernel.AddLink("eth0", "192.168.0.1/24");
        var (told, view) = (new ReportedNetworks(), HostView.Empty);
        foreach (var n in Enumerable.Range(1, Many))
            (_, view) = (Create(told, n), view.With(Id(n), Attached(n)));
        var before = Catalogue.Empty with { Version = Many, Networks = told.Entries };
        var models = new ReadModels(new HostViewStore(view));
        models.Catalogue.Current = before;
        Assert.Equal(Id(7), Assert.Single(models.FindNetworksByName("n7")));
        var (table, hops) = (new RouteTable(new(before, view, kernel.Observe([]))), new LocalHopTracker());
        table.Rebase(table.Basis);
        hops.Update(view, table.Basis.Kernel);

        var after = before;
        Costs(Few, () => after = before with { Version = Many + 1, Networks = Create(told, Many + 1) });
        var changes = ImmutableArray<Domain.Feeds.FeedChange>.Empty;
        Costs(Few, () => changes = CatalogueItems.Diff(before, after));
        Assert.Single(changes);
        Costs(Few, () => Assert.Equal(Many + 1, CatalogueItems.Apply(before, Many + 1, changes).Networks.Count));
        Costs(Few, () =>
            Assert.Null(AttachRules.Check(Id(Many + 1), SpecOf(Many + 1), "h1", null, view, table.Basis.Kernel).Refusal)
        );
        Costs(Few, () => view = view.With(Id(Many + 1), Attached(Many + 1)));
        Costs(Few, () => table.Rebase(table.Basis with { Catalogue = after, View = view }));
        Costs(Few, () => hops.Update(view, table.Basis.Kernel));
        models.Catalogue.Current = after;
        Costs(Few, () => Assert.Equal((Id(Many + 1), null), ReferenceResolver.ResolveNetwork($"n{Many + 1}", models)));
    }

    [Fact]
    public void Default_route_is_queried_only_for_an_auto_parent()
    {
        var looks = 0;
        var nobody = ActorRefs.Nobody;
        var services = new NetworkServices(new(nobody, []), nobody, nobody, nobody, () =>
        {
            looks++;
            return Link("eth0");
        });
        Assert.Null(services.GetAutoParent(Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"), "h1"));
        Assert.Null(services.GetAutoParent(Spec("10.1.0.0/16"), "h1"));
        Assert.Equal(0, looks);
        Assert.Equal(Link("eth0"), services.GetAutoParent(Spec("10.1.0.0/16", "parent=auto"), "h1"));
    }

    private static SortedMap<NetworkId, CatalogueEntry> Create(ReportedNetworks told, int n)
    {
        told.UpdateJournal(
            new(Id(n), NetworkDecider.Evolve(NetworkDecider.Initial, new NetworkCreated(At(), Id(n), SpecOf(n))), 1)
        );
        told.UpdateEntry(Id(n));
        return told.Entries;
    }

    private static HostNetworkState Attached(int n) =>
        HostNetworkDecider.Evolve(
            HostNetworkDecider.Initial,
            new NetworkAttached(At(), Id(n), SpecOf(n), ParentLink.Given(Link("eth0")), Noon)
        );

    private static void Costs(int atMost, Action change)
    {
        var before = SortedMap.VisitedCount;
        change();
        Assert.InRange(SortedMap.VisitedCount - before, 0, atMost);
    }

    private static ReserveNetwork Reserve(int n) => new(At(), Id(n), SpecOf(n), []);

    private static NetworkSpec SpecOf(int n) =>
        Spec($"10.{n / 250}.{n % 250}.0/24", "parent=eth0 ipvlan_mode=l3", name: $"n{n}");

    private static RegistryState Follow(RegistryState state, RegistryCommand command) =>
        Accepted(RegistryDecider.Decide(command, state)).Aggregate(state, RegistryDecider.Evolve);

    private static bool Excludes(NetworkSpec there, NetworkSpec wanted) =>
        there.Name == wanted.Name
        || there.Subnets.Any(s => wanted.Subnets.Any(w => w.Prefix.Overlaps(s.Prefix)))
        || (
            IsOnHostLink(there)
            && IsOnHostLink(wanted)
            && there.Parents.Name == wanted.Parents.Name
            && (there.Mode, there.Flag) != (wanted.Mode, wanted.Flag)
        );

    private static bool IsOnHostLink(NetworkSpec spec) => spec is { IsIsolated: false, Parents.InContainer: false };

    private static NetworkId Id(int number) => NetworkId.From(new Guid(number, 0, 0, new byte[8]));
}
