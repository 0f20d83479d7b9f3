using System.Runtime.Serialization;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public class CatalogueItemsTests
{
    private static readonly Prefix Subnet = Prefix.Parse("10.0.0.0/8");

    [Fact]
    public void Catalogue_round_trips_through_its_replicated_key_value_items() =>
        Assert.Equal(
            ClusterSamples.FullCatalogue,
            Apply(Catalogue.Empty, 42, CatalogueItems.Diff(Catalogue.Empty, ClusterSamples.FullCatalogue))
        );

    [Fact]
    public void Computed_changes_transform_any_catalogue_into_any_other()
    {
        var host = Gen.Int[0, 3].Select(n => new HostId(new Guid(n, 2, 3, [1, 2, 3, 4, 5, 6, 7, 8])));
        var blocks = Gen.Dictionary(
            Gen.Int[0, 20],
            Gen.Select(host, Gen.Long[0, 3]).Select((h, e) => new BlockOwner(h, e, IsOffered: e == 3))
        )[0, 8];
        var networks = Gen.Dictionary(Gen.Int[0, 3], Gen.Select(Gen.Bool, blocks))[0, 4];
        var catalogue = Gen.Select(Gen.Long[0, 99], Gen.Dictionary(host, Gen.String)[0, 4], networks).Select(Build);
        Gen.Select(catalogue, catalogue)
            .Seeded()
            .Sample(
                (from, to) =>
                {
                    var changes = CatalogueItems.Diff(from, to);
                    var next = Apply(from, to.Version, changes);
                    Assert.Equal(to, next);
                    Assert.Empty(CatalogueItems.Diff(to, next));
                },
                iter: 2_000
            );
    }

    [Fact]
    public void Assigning_a_block_produces_one_small_change_and_reuses_unchanged_entries()
    {
        var before = ClusterSamples.FullCatalogue;
        var entry = before.Networks[ClusterSamples.Network];
        var claimed = entry with
        {
            Blocks = entry.Blocks.SetItem(Prefix.Parse("10.1.9.0/26"), new(ClusterSamples.Host, 9)),
        };
        var after = before with { Version = 43, Networks = before.Networks.SetItem(ClusterSamples.Network, claimed) };
        var change = Assert.Single(CatalogueItems.Diff(before, after));
        Assert.InRange(change.Bytes, 1, 45);
        var next = Apply(before, 43, [change]);
        Assert.Same(before.Networks[ClusterSamples.OtherNetwork], next.Networks[ClusterSamples.OtherNetwork]);
        Assert.Same(entry.Spec, next.Networks[ClusterSamples.Network].Spec);
    }

    [Fact]
    public void Malformed_items_throw_instead_of_producing_a_partial_catalogue()
    {
        var changes = CatalogueItems.Diff(Catalogue.Empty, ClusterSamples.FullCatalogue);
        foreach (var broken in changes)
        {
            FeedChange[] altered =
            [
                .. changes.Where(c => c != broken),
                broken with
                {
                    Value = Octets.CopyFrom([0x0A, 0xFF, 0x01]),
                },
            ];
            Assert.Throws<SerializationException>(() =>
            {
                Apply(Catalogue.Empty, 1, altered);
            });
        }

        Assert.Throws<SerializationException>(() =>
        {
            Apply(Catalogue.Empty, 1, changes.Where(c => c.Key.Span[0] == (byte)'b'));
        });
        Assert.Equal(
            ClusterSamples.FullCatalogue,
            Apply(
                Catalogue.Empty,
                42,
                changes.Add(new(Octets.CopyFrom("x what a newer version says"u8), Octets.CopyFrom([1])))
            )
        );
    }

    private static Catalogue Apply(Catalogue from, long version, IEnumerable<FeedChange> changes) =>
        CatalogueItems.Apply(from, version, changes);

    private static Catalogue Build(
        long version,
        Dictionary<HostId, string> hosts,
        Dictionary<int, (bool, Dictionary<int, BlockOwner>)> networks
    ) =>
        new(
            version,
            hosts.ToSortedMap(h => h.Key, h => new KnownHost(h.Value, 1)),
            networks.ToSortedMap(
                n => NetworkId.From(new Guid(n.Key, 2, 3, [1, 2, 3, 4, 5, 6, 7, 8])),
                n => new CatalogueEntry(
                    ClusterSamples.MinimalSpec with
                    {
                        Internal = n.Value.Item1,
                    },
                    ClusterSamples.Time,
                    n.Value.Item2.ToPrefixMap(b => Subnet.GetSubnet(26, (ulong)b.Key), b => b.Value)
                )
            )
        );
}
