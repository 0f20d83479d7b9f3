using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Measures how per-host cost grows with cluster size by simulating one host of a very large cluster. Uses the real
/// replication code (feeds), route table and serializer, without actors or network I/O.
/// </summary>
internal static class ScaleBench
{
    private static readonly NetworkId Network = NetworkId.From(new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]));
    private static readonly NetworkSpec Spec = NetworkSpecReader
        .Read(
            new()
            {
                Name = "bench",
                Subnets = ["10.0.0.0/8"],
                Options = ImmutableSortedDictionary<string, string>
                    .Empty.Add("parent", "eth0")
                    .Add("ipvlan_mode", "l3"),
            }
        )
        .Spec!;

    public static async Task<int> Run()
    {
        using var system = ActorSystem.Create(
            "scale",
            ConfigurationFactory.ParseString("akka.loggers = []\nakka.stdout-loglevel = OFF")
        );
        var serializer = new ClusterSerializer((ExtendedActorSystem)system);
        foreach (var (hosts, blocks) in new[] { (200, 10), (1_000, 5), (2_000, 5) })
            Measure(hosts, blocks, serializer);
        await system.Terminate();
        return 0;
    }

    private static void Measure(int hosts, int blocks, ClusterSerializer serializer)
    {
        var ids = Enumerable
            .Range(0, hosts)
            .Select(n => new HostId(new Guid(n, 0, 1, [1, 2, 3, 4, 5, 6, 7, 8])))
            .ToArray();
        var writer = Feed.Start(new(0, 1), CatalogueItems.Diff(Catalogue.Empty, CreateCatalogue(ids, blocks)));
        Console.Out.WriteLine($"{hosts} hosts x {blocks} blocks:");

        var before = GC.GetTotalMemory(forceFullCollection: true);
        var localHost = new SimulatedHost(ids, writer, blocks);
        var bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        Console.Out.WriteLine(
            $"  memory on each host: {bytes / 1024.0 / 1024:0.0} MiB, {bytes / (hosts * blocks)} bytes per route "
                + $"(catalogue feed replica, catalogue, table of {localHost.Table.Desired.Count} routes)"
        );

        var (next, claim) = Claim(writer, ids[1], GetBlock(hosts * blocks));
        var message = serializer
            .ToBinary(new FeedUpdate(FeedPart.Split(FeedId.Catalogue, next.Digest, claim)[0]))
            .Length;
        var digest = serializer.ToBinary(new GossipedDigest(next.Digest)).Length;
        var hop = Feed.Start(new(1, 1), []).Advance(2, [HopItems.Put(CreateHop(1))]);
        var advertisementBytes = serializer
            .ToBinary(new FeedUpdate(FeedPart.Split(FeedId.Routes(ids[1]), hop.Next.Digest, hop.Delta)[0]))
            .Length;
        Console.Out.WriteLine(
            $"  block claim (one route): {message} bytes to each host, {message * (hosts - 1L)} in total; "
                + $"digest {digest} bytes; next-hop advertisement per network {advertisementBytes} bytes"
        );
        Console.Out.WriteLine(
            $"  time per host to apply a claim: {Median(localHost.Claims(writer, ids[1], hosts * blocks)):0.0} us; "
                + $"to apply a next-hop advertisement: {Median(() => localHost.ToggleAdvertisement(ids[1])):0.0} us"
        );

        var partialLossRounds = CountGossipRounds(hosts, next, writer, loss: 0.1);
        var totalLossRounds = CountGossipRounds(hosts, next, writer, loss: 1);
        Console.Out.WriteLine(
            $"  gossip rounds until all hosts have a claim: {partialLossRounds} if 10% of the initial updates are "
                + $"lost, {totalLossRounds} if all are lost"
        );
    }

    private static (Feed Next, FeedDelta Delta) Claim(Feed writer, HostId host, Prefix block)
    {
        var entry = new CatalogueEntry(Spec, DateTimeOffset.UnixEpoch, PrefixMap<BlockOwner>.Empty);
        var empty = Catalogue.Empty with { Networks = Catalogue.Empty.Networks.Add(Network, entry) };
        var claimed = empty with
        {
            Networks = empty.Networks.SetItem(Network, entry with { Blocks = entry.Blocks.Add(block, new(host, 2)) }),
        };
        return writer.Advance(writer.Mark.Version + 1, CatalogueItems.Diff(empty, claimed));
    }

    /// <summary>The state of one simulated host and its handling of updates replicated from other hosts.</summary>
    private sealed class SimulatedHost
    {
        private FeedReader _reader = FeedReader.Create(1_000_000);
        private Catalogue _catalogue = Catalogue.Empty;
        private bool _isAdvertised = true;

        public SimulatedHost(HostId[] ids, Feed writer, int blocks)
        {
            var kernel = new ObservedKernel(
                [new(2, LinkName.Parse("eth0"), "", "", 0, 1500, true, true, null, null, null)],
                [new(2, InterfaceAddress.Parse("172.16.0.1/12"))],
                [],
                []
            );
            var stamp = new Stamp(DateTimeOffset.UnixEpoch, ids[0]);
            var view = HostView
                .Empty.Apply(PersistenceIds.Host, new HostBorn(stamp, ids[0]))
                .Apply(
                    PersistenceIds.HostNetwork(ids[0], Network),
                    new NetworkAttached(stamp, Network, Spec, ParentLink.Given(LinkName.Parse("eth0")), stamp.At)
                );
            Table = new(new(Catalogue.Empty, view, kernel));
            ApplyDelta(writer.GetDeltaSince(FeedMark.None), writer.Digest);
            for (var n = 1; n < ids.Length; n++)
                Table.ApplyPeerUpdate(ids[n], isFullUpdate: true, [CreateHop(n)], []);
            if (Table.Desired.Count != (ids.Length - 1) * blocks)
                throw new InvalidOperationException("some routes were rejected");
        }

        public RouteTable Table { get; }

        public void ApplyDelta(FeedDelta delta, FeedDigest digest)
        {
            (_reader, _, var changes) = _reader.Apply(delta, digest, fromWriter: true);
            _catalogue = CatalogueItems.Apply(_catalogue, _reader.Replica.Mark.Version, changes);
            Table.Rebase(Table.Basis with { Catalogue = _catalogue });
        }

        /// <summary>
        /// Yields actions to time, each applying one block assignment received from a peer. Building the update is not
        /// timed.
        /// </summary>
        public IEnumerable<Action> Claims(Feed writer, HostId host, int first)
        {
            for (var n = first; ; n++)
            {
                (writer, var delta) = Claim(writer, host, GetBlock(n));
                var digest = writer.Digest;
                yield return () => ApplyDelta(delta, digest);
            }
        }

        public void ToggleAdvertisement(HostId host)
        {
            Table.ApplyPeerUpdate(host, isFullUpdate: true, _isAdvertised ? [] : [CreateHop(1)], []);
            _isAdvertised = !_isAdvertised;
        }
    }

    /// <summary>
    /// Counts gossip rounds until convergence. In each round, every host compares digests with a random peer and
    /// fetches missing data from the host that published it.
    /// </summary>
    private static int CountGossipRounds(int hosts, Feed writer, Feed before, double loss)
    {
        var random = new Random(1);
        var (old, _, _) = FeedReader
            .Create(100_000)
            .Apply(before.GetDeltaSince(FeedMark.None), before.Digest, fromWriter: true);
        var readers = Enumerable.Repeat(old, hosts).ToArray();
        for (var n = 0; n < hosts; n++)
        {
            if (n == 0 || random.NextDouble() >= loss)
                readers[n] = readers[n].Apply(writer.GetDeltaSince(before.Mark), writer.Digest, fromWriter: true).Next;
        }

        for (var round = 0; ; round++)
        {
            if (readers.All(h => h.Replica.Digest == writer.Digest))
                return round;
            for (var n = 0; n < hosts; n++)
            {
                var other = random.Next(hosts);
                (readers[n], readers[other]) = (
                    readers[n].WithDigest(readers[other].LatestDigest),
                    readers[other].WithDigest(readers[n].LatestDigest)
                );
            }

            for (var n = 0; n < hosts; n++)
            {
                if (readers[n].RequestFrom is { } mark)
                    readers[n] = readers[n].Apply(writer.GetDeltaSince(mark), writer.Digest, fromWriter: true).Next;
            }
        }
    }

    private static double Median(Action work) => Median(Enumerable.Repeat(work, int.MaxValue));

    private static double Median(IEnumerable<Action> actions)
    {
        var times = new List<double>();
        foreach (var work in actions.Take(201))
        {
            var start = Stopwatch.GetTimestamp();
            work();
            times.Add(Stopwatch.GetElapsedTime(start).TotalMicroseconds);
        }

        times.Sort();
        return times[times.Count / 2];
    }

    private static Catalogue CreateCatalogue(HostId[] ids, int blocks)
    {
        var owners = Enumerable
            .Range(0, ids.Length * blocks)
            .ToPrefixMap(GetBlock, n => new BlockOwner(ids[n / blocks], 1));
        return Catalogue.Empty with
        {
            Version = 1,
            Networks = Catalogue.Empty.Networks.Add(Network, new(Spec, DateTimeOffset.UnixEpoch, owners)),
        };
    }

    private static HopAdvertisement CreateHop(int host) =>
        new(Network, IpFamily.V4, Ip.Parse("172.16.0.0").Offset((ulong)(host + 2)));

    private static Prefix GetBlock(int n) => Spec.Subnets[0].Prefix.GetSubnet(26, (ulong)n);
}
