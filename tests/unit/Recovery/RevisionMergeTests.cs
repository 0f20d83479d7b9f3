using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Tests how the registry accepts updates, and recovers those that its journal has lost.</summary>
public sealed class RevisionMergeTests
{
    private static readonly RegistrySnapshot Registry = new[]
    {
        ('a', "10.1.0.0/24"),
        ('b', "10.2.0.0/24 10.3.0.0/24"),
    }.Aggregate(RegistrySnapshot.Empty.Apply(new HostRegistered(At(), HostA, "h1")), (registry, n) =>
        registry
            .Apply(new NetworkNameReserved(At(), Network(n.Item1), Revision(n.Item1, n.Item2, 0)))
            .Apply(Network(n.Item1), new NetworkCreated(At(), Network(n.Item1), Revision(n.Item1, n.Item2, 0)))
    );

    [Fact]
    public void Subnet_that_moved_between_networks_is_recovered_in_its_new_network()
    {
        var after = Merge(
            Registry,
            ('a', Revision('a', "10.1.0.0/24 10.3.0.0/24", 1), ""),
            ('b', Revision('b', "10.2.0.0/24", 1), "")
        );
        Assert.Equal(["a 1: 10.1.0.0/24 10.3.0.0/24", "b 1: 10.2.0.0/24"], Describe(after));
        Assert.Equal("a", after.State.FindOverlappingSubnet(P("10.3.0.0/24"))?.Network.Name);
    }

    [Fact]
    public void Subnet_in_use_is_kept_when_the_registry_has_made_a_different_update()
    {
        var own = Revision('a', "10.1.0.0/24 10.5.0.0/24", 1);
        var diverged = Registry
            .Apply(Network('a'), new NetworkUpdated(At(), own))
            .Apply(new NetworkRedefined(At(), Network('a'), own));
        var after = Merge(diverged, ('a', Revision('a', "10.1.0.0/24 10.4.0.0/24", 1), "10.4.0.9"));
        Assert.Equal("a 2: 10.1.0.0/24 10.5.0.0/24 10.4.0.0/24", Describe(after)[0]);
    }

    [Fact]
    public void Host_that_missed_the_removal_of_a_subnet_does_not_bring_it_back()
    {
        var own = Revision('b', "10.2.0.0/24", 1);
        var updated = Registry
            .Apply(Network('b'), new NetworkUpdated(At(), own))
            .Apply(new NetworkRedefined(At(), Network('b'), own));
        var after = Merge(updated, ('b', Revision('b', "10.2.0.0/24 10.3.0.0/24", 0), "10.3.0.9"));
        Assert.Equal("b 1: 10.2.0.0/24", Describe(after)[1]);
    }

    [Fact]
    public void Recovered_update_does_not_take_a_subnet_from_another_network() =>
        Assert.Equal(
            ["a 2: 10.1.0.0/24", "b 0: 10.2.0.0/24 10.3.0.0/24"],
            Describe(Merge(Registry, ('a', Revision('a', "10.1.0.0/24 10.3.0.0/24", 1), "")))
        );

    [Theory]
    [InlineData(2, 1, 1, 2, "a 3: 10.1.0.0/24 10.5.0.0/24")] // The replaced registry made more updates.
    [InlineData(2, 1, 1, 1, "a 2: 10.1.0.0/24 10.5.0.0/24")]
    [InlineData(1, 2, 2, 1, "a 3: 10.1.0.0/24 10.4.0.0/24")] // The journal is the replaced registry's.
    [InlineData(1, 1, 2, 1, "a 2: 10.1.0.0/24 10.4.0.0/24")]
    [InlineData(2, 1, 0, 2, "a 2: 10.1.0.0/24 10.4.0.0/24")] // Without a term, only the revision is known.
    [InlineData(0, 2, 2, 1, "a 2: 10.1.0.0/24 10.5.0.0/24")]
    public void Update_from_the_higher_term_wins_and_outnumbers_the_other(
        long ownTerm,
        long ownRevision,
        long term,
        long revision,
        string expected
    )
    {
        var own = Revision('a', "10.1.0.0/24 10.5.0.0/24", ownRevision) with { Term = ownTerm };
        var reported = Revision('a', "10.1.0.0/24 10.4.0.0/24", revision) with { Term = term };
        var diverged = Registry
            .Apply(Network('a'), new NetworkUpdated(At(), own))
            .Apply(new NetworkRedefined(At(), Network('a'), own));
        Assert.Equal(expected, Describe(Merge(diverged, ('a', reported, "")))[0]);
    }

    [Fact]
    public void Lost_update_of_a_network_without_subnets_is_recovered()
    {
        var created = Revision('c', "10.6.0.0/24", 0) with { Subnets = [] };
        var registry = Registry
            .Apply(new NetworkNameReserved(At(), Network('c'), created))
            .Apply(Network('c'), new NetworkCreated(At(), Network('c'), created));
        var updated = created with { Revision = 1, Labels = Texts(("team", "web")) };
        Assert.Equal(updated, Merge(registry, ('c', updated, "")).State.Networks[Network('c')]);
    }

    [Fact]
    public void Host_holds_back_a_catalogue_with_more_updates_from_an_older_term()
    {
        var current = Publish(Revision('a', "10.1.0.0/24", 1) with { Term = 2 });
        var next = Revision('a', "10.1.0.0/24 10.4.0.0/24", 2);
        Assert.False(CatalogueCheck.CanReplace(current, Publish(next with { Term = 1 }), HostView.Empty));
        Assert.True(CatalogueCheck.CanReplace(current, Publish(next with { Term = 2 }), HostView.Empty));

        static Catalogue Publish(NetworkSpec spec) =>
            Registry.State.ToCatalogue(
                1,
                Catalogue.Empty.Networks.Add(Network('a'), new(spec, Noon, PrefixMap<BlockOwner>.Empty))
            );
    }

    private static NetworkSpec Revision(char network, string subnets, long revision) =>
        Spec(subnets, name: $"{network}") with
        {
            Revision = revision,
        };

    /// <summary>Merges one host's report, and checks that merging it again changes no definition.</summary>
    private static RegistrySnapshot Merge(
        RegistrySnapshot registry,
        params (char Id, NetworkSpec Spec, string Used)[] held
    )
    {
        var holdings = held.ToSortedMap(
            h => Network(h.Id),
            h => new Holding(h.Spec, Noon, 0) { Used = h.Used.Length == 0 ? [] : [I(h.Used)] }
        );
        HostReport[] reports = [new(HostA, Catalogue.Empty, holdings)];
        var after = RegistryMerge.Run(At(), registry, reports, new([HostA])).After;
        Assert.Equal(Describe(after), Describe(RegistryMerge.Run(At(), after, reports, new([HostA])).After));
        Assert.All(after.Networks, n => Assert.Equal(n.Value.State.Spec, after.State.Networks[n.Key]));
        return after;
    }

    private static List<string> Describe(RegistrySnapshot registry) =>
        [
            .. registry.State.Networks.Values.Select(s =>
                $"{s.Name} {s.Revision}: {string.Join(' ', s.Subnets.Select(x => x.Prefix))}"
            ),
        ];
}
