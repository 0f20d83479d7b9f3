using System.Collections;
using System.Collections.Immutable;
using Akka.Serialization;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using Wire = IpvlanActors.Runtime.Clustering.Protocol.Wire;

namespace IpvlanActors.Tests.Unit.Clustering;

public class ClusterSerializerTests() : ActorTestBase(ClusterSerializer.Config)
{
    private static readonly Gen<HostId> AnyHost = Gen.Int[0, 5]
        .Select(n => new HostId(new Guid(n * 0x01020304, 2, 3, [1, 2, 3, 4, 5, 6, 7, (byte)n])));
    private static readonly Gen<NetworkId> AnyNetwork = Gen.Int[0, 3]
        .Select(n => NetworkId.From(new Guid(n, 2, 3, [1, 2, 3, 4, 5, 6, 7, 8])));
    private static readonly Gen<Ip> AnyAddress = Gen.OneOf(
        Gen.Byte.Array[4].Select(b => Ip.FromNetworkBytes(b)),
        Gen.Byte.Array[16].Select(b => Ip.FromNetworkBytes(b))
    );
    private static readonly Gen<Prefix> AnyPrefix = Gen.Select(AnyAddress, Gen.Int[0, 128])
        .Select((ip, length) => Prefix.Create(ip, Math.Min(length, ip.BitWidth)));
    private static readonly Gen<long> AnyCount = Gen.Long[0, long.MaxValue];

    public static TheoryData<int> Samples => [.. Enumerable.Range(0, ClusterSamples.All.Length)];

    [Theory]
    [MemberData(nameof(Samples))]
    public void Every_message_round_trips(int sample)
    {
        var message = ClusterSamples.All[sample];
        var serializer = (SerializerWithStringManifest)Sys.Serialization.FindSerializerFor(message);
        Assert.IsType<ClusterSerializer>(serializer);
        Assert.Equal(7202, serializer.Identifier);
        AssertEquivalent(
            message,
            Sys.Serialization.Deserialize(serializer.ToBinary(message), 7202, serializer.Manifest(message))
        );
    }

    /// <summary>
    /// Pins the bytes and type tags (manifests) used by earlier versions, which must interoperate with this one. Add
    /// sample lines, but never change existing ones.
    /// </summary>
    [Theory]
    [MemberData(nameof(Samples))]
    public void Wire_format_matches_earlier_versions_in_both_directions(int sample)
    {
        var message = ClusterSamples.All[sample];
        var actualLine =
            $"{Serializer().Manifest(message)} {Convert.ToHexStringLower(Serializer().ToBinary(message))}".TrimEnd();
        Assert.True(sample < ClusterSamples.Lines.Length, $"Add this line to ClusterSamples.Lines:\n{actualLine}");
        var line = ClusterSamples.Lines[sample].Split(' ');
        AssertEquivalent(
            message,
            Serializer().FromBinary(Convert.FromHexString(line.Length > 1 ? line[1] : ""), line[0])
        );
        Assert.Equal(ClusterSamples.Lines[sample], actualLine);
    }

    [Fact]
    public void Trace_reply_carries_full_conntrack_tables() =>
        AssertRoundTrips(new TraceStateReply(new() { IsContainerTableFull = true, IsHostTableFull = true }));

    [Fact]
    public void Trace_reply_carries_the_gateway_link_and_the_dropping_rule() =>
        AssertRoundTrips(new TraceStateReply(new() { GatewayLink = "ipvnat-1", DroppedBy = "a rule" }));

    [Fact]
    public void Trace_messages_carry_the_measurement_of_packet_loss()
    {
        var query = Tracing.TraceSamples.Messages.OfType<TraceSourceQuery>().Single();
        AssertRoundTrips(query with { Plan = query.Plan with { MeasuresLoss = true } });
        AssertRoundTrips(
            new TraceStateReply(
                new()
                {
                    Probe = new(3, null) { SeriesSent = 30, SeriesLost = 10 },
                }
            )
        );
    }

    [Fact]
    public void History_replies_carry_restores_and_the_end_of_a_voter_s_copy()
    {
        var time = DateTimeOffset.FromUnixTimeSeconds(7);
        AssertRoundTrips(new WhoisReply(new([]) { RestoredAt = time, HasClockStep = true }));
        AssertRoundTrips(new PastEndpointsReply(new([]) { RestoredAt = time, HasClockStep = true }));
        AssertRoundTrips(new EventsReply(new([], 0, false) { RestoredAt = time }));
        AssertRoundTrips(new PastRegistryReply(new() { HasLaterEvents = true, HasClockStep = true }));
    }

    [Fact]
    public void Every_message_has_a_sample()
    {
        var types = typeof(IClusterMessage)
            .Assembly.GetTypes()
            .Where(t => t is { IsClass: true, IsAbstract: false } && t.IsAssignableTo(typeof(IClusterMessage)))
            .Concat([typeof(GossipedDigest), typeof(GossipedDigestKey)])
            .ToList();
        Assert.All(types, t => Assert.True(t.IsSealed));
        Assert.Empty(types.Except(ClusterSamples.All.Select(m => m.GetType())));
        Assert.Equal(types.Count, ClusterSamples.All.Select(m => Serializer().Manifest(m)).Distinct().Count());
        Assert.Equal(ClusterSamples.All.Length, ClusterSamples.Lines.Length);
    }

    [Fact]
    public void Wire_enum_values_match_the_domain_enums()
    {
        Assert.Equal(Numbers<IpvlanMode>(), Numbers<Wire.IpvlanMode>().Where(n => n.Number != 0));
        Assert.Equal(Numbers<IpvlanFlag>(), Numbers<Wire.IpvlanFlag>().Where(n => n.Number != 0));
    }

    [Fact]
    public void Serialization_does_not_depend_on_insertion_order()
    {
        var catalogue = ClusterSamples.FullCatalogue;
        var other = catalogue with
        {
            Hosts = catalogue.Hosts.Reverse().ToSortedMap(),
            Networks = catalogue.Networks.Reverse().ToSortedMap(n => n.Key, n => Reversed(n.Value)),
        };
        Assert.Equal(
            Serializer().ToBinary(new CatalogueUpdate(catalogue)),
            Serializer().ToBinary(new CatalogueUpdate(other))
        );
    }

    [Fact]
    public void Random_cluster_states_round_trip_with_identical_bytes()
    {
        var blocks = Gen.Dictionary(
            AnyPrefix,
            Gen.Select(AnyHost, AnyCount).Select((h, e) => new BlockOwner(h, e, IsOffered: e % 5 == 0))
        )[0, 20];
        var networks = Gen.Dictionary(AnyNetwork, blocks)[0, 4];
        Gen.Select(
                AnyCount,
                Gen.Dictionary(AnyHost, Gen.Select(Gen.String, AnyCount).Select((n, i) => new KnownHost(n, i)))[0, 5],
                networks
            )
            .Seeded()
            .Sample(
                (version, hosts, all) =>
                {
                    var entries = all.ToSortedMap(
                        n => n.Key,
                        n => new CatalogueEntry(ClusterSamples.MinimalSpec, ClusterSamples.Time, n.Value.ToPrefixMap())
                    );
                    AssertRoundTrips(new CatalogueUpdate(new(version, hosts.ToSortedMap(), entries)));
                },
                iter: 1_000
            );
    }

    private ClusterSerializer Serializer() =>
        (ClusterSerializer)Sys.Serialization.FindSerializerForType(typeof(IClusterMessage));

    private void AssertRoundTrips(object message)
    {
        var bytes = Serializer().ToBinary(message);
        var back = Serializer().FromBinary(bytes, Serializer().Manifest(message));
        AssertEquivalent(message, back);
        Assert.Equal(bytes, Serializer().ToBinary(back));
    }

    /// <summary>Compares property by property, because record equality compares arrays by reference.</summary>
    private static void AssertEquivalent(object expected, object actual)
    {
        Assert.IsType(expected.GetType(), actual);
        foreach (var property in expected.GetType().GetProperties().Where(p => p.GetMethod is { IsStatic: false }))
        {
            var (want, have) = (property.GetValue(expected), property.GetValue(actual));
            if (want is IEnumerable and not string)
                Assert.Equal(((IEnumerable)want).Cast<object>(), ((IEnumerable)have!).Cast<object>());
            else
                Assert.True(Equals(want, have), $"{property.Name}: expected {want}, got {have}");
        }
    }

    private static CatalogueEntry Reversed(CatalogueEntry entry) =>
        entry with
        {
            Blocks = entry.Blocks.Reverse().ToPrefixMap(),
            Spec = Reversed(entry.Spec),
        };

    private static NetworkSpec Reversed(NetworkSpec spec) =>
        spec with
        {
            Options = Reversed(spec.Options),
            Labels = Reversed(spec.Labels),
            Parents = spec.Parents with { ByHost = Reversed(spec.Parents.ByHost) },
            Subnets = [.. spec.Subnets.Select(s => s with { Reserved = Reversed(s.Reserved) })],
        };

    private static ImmutableSortedDictionary<TKey, TValue> Reversed<TKey, TValue>(
        ImmutableSortedDictionary<TKey, TValue> pairs
    )
        where TKey : notnull =>
        pairs.WithComparers(Comparer<TKey>.Create((a, b) => Comparer<TKey>.Default.Compare(b, a)));

    private static IEnumerable<(string Name, int Number)> Numbers<T>()
        where T : struct, Enum => Enum.GetValues<T>().Select(v => (v.ToString(), Convert.ToInt32(v, null)));
}
