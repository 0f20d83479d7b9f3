using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Generates host journals for benchmarks. The basic journal has one isolated network whose endpoints have all been
/// removed, so startup replays many events but makes few kernel changes.
/// </summary>
internal static class BenchJournalWriter
{
    private const int EventsPerEndpoint = 6;
    private static readonly HostId Host = new(new Guid(7, 7, 7, new byte[8]));
    private static readonly NetworkId Network = NetworkId.From(new Guid(8, 8, 8, new byte[8]));
    private static readonly Stamp At = new(DateTimeOffset.UnixEpoch.AddYears(56), Host);

    /// <returns>The number of events written.</returns>
    public static Task<int> WriteHistory(string folder, int events) => Write(folder, CreateHistoryEvents(events));

    /// <summary>
    /// Writes a journal in which network <c>pods</c> (10.9.0.0/16 on eth0) has the given number of endpoints that hold
    /// an address but have no link.
    /// </summary>
    public static Task<int> WriteLeases(string folder, int leases) => Write(folder, CreateLeaseEvents(leases));

    /// <summary>
    /// Writes the journal of a registry host that owns /32 address blocks in L3 networks without endpoints. A benchmark
    /// can then advertise all of a network's routes by adding one endpoint, and withdraw them by removing it.
    /// </summary>
    public static Task<int> WriteBlocks(
        string folder,
        string host,
        IEnumerable<(string Network, string Subnet, int Blocks)> networks
    ) => Write(folder, CreateBlockEvents(host, networks));

    private static async Task<int> Write(string folder, IEnumerable<(string Id, List<object> Events)> streams)
    {
        Directory.CreateDirectory(folder);
        var path = Path.Combine(folder, "journal.db");
        var system = ActorSystem.Create(
            "story",
            ConfigurationFactory
                .ParseString(
                    """
                    akka.loglevel = ERROR
                    akka.stdout-loglevel = OFF
                    akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
                    """
                )
                .WithFallback(SqlitePersistence.ConfigFor(path))
                .WithFallback(JournalSerializer.Config)
        );
        var count = 0;
        foreach (var (id, events) in streams)
        {
            count += events.Count;
            await system
                .ActorOf(Props.Create<EventWriterActor>(id))
                .Ask<Status.Success>(events, TimeSpan.FromMinutes(1));
        }

        await system.Terminate();
        await SqliteDatabase.WhenClosed(path);
        return count;
    }

    private static IEnumerable<(string Id, List<object> Events)> CreateHistoryEvents(int events)
    {
        var spec = NetworkSpecReader.Read(new() { Name = "story", Subnets = ["10.1.0.0/16"] }).Spec!;
        var parent = ParentLink.Dummy(Ownership.DummyName(Network));
        var block = GetFirstBlock(spec);
        var hostEvents = new List<object>
        {
            new NetworkAttached(At, Network, spec, parent, At.At),
            new ParentLinkCreated(At, parent),
            new BlockReceived(At, block, 1),
        };
        yield return (PersistenceIds.Host, [new HostBorn(At, Host), new HostStarted(At, 1, "boot")]);
        yield return (
            PersistenceIds.Registry,
            [new HostRegistered(At, Host, "story"), new NetworkNameReserved(At, Network, spec)]
        );
        yield return (
            PersistenceIds.Network(Network),
            [new NetworkCreated(At, Network, spec), new BlockClaimed(At, block, Host, 1)]
        );
        for (var n = 0; n < events / EventsPerEndpoint; n++)
        {
            var (endpoint, address) = (EndpointId.From(new Guid(n + 1, 0, 0, new byte[8])), block.First.Offset(2));
            hostEvents.Add(new AddressAllocated(At, address, endpoint, $"e{n}", AddressKind.Dynamic));
            hostEvents.Add(new AddressReleased(At, address, endpoint));
            yield return (
                PersistenceIds.Endpoint(endpoint),
                [
                    new EndpointCreated(At, endpoint, Network, $"e{n}", [new(address, 16)]),
                    new EndpointJoined(
                        At,
                        new($"/run/netns/e{n}", 4026531840 + (ulong)n, "boot"),
                        LinkName.Parse("eth0")
                    ),
                    new EndpointLeft(At, LeaveReason.Asked),
                    new EndpointRemoved(At),
                ]
            );
        }

        yield return (PersistenceIds.HostNetwork(Host, Network), hostEvents);
    }

    private static IEnumerable<(string Id, List<object> Events)> CreateLeaseEvents(int leases)
    {
        var spec = NetworkSpecReader
            .Read(
                new()
                {
                    Name = "pods",
                    Subnets = ["10.9.0.0/16"],
                    Options = new Dictionary<string, string>
                    {
                        ["parent"] = "eth0",
                        ["ipvlan_mode"] = "l2",
                    }.ToImmutableSortedDictionary(),
                }
            )
            .Spec!;
        var addresses = Enumerable.Range(2, leases).Select(n => spec.Subnets[0].Prefix.First.Offset((ulong)n)).ToList();
        var blocks = addresses.Select(a => Prefix.Create(a, 26)).Distinct().ToList();
        yield return (PersistenceIds.Host, [new HostBorn(At, Host), new HostStarted(At, 1, "boot")]);
        yield return (
            PersistenceIds.Registry,
            [new HostRegistered(At, Host, "story"), new NetworkNameReserved(At, Network, spec)]
        );
        yield return (
            PersistenceIds.Network(Network),
            [new NetworkCreated(At, Network, spec), .. blocks.Select((b, i) => new BlockClaimed(At, b, Host, i + 1))]
        );
        var hostEvents = new List<object>
        {
            new NetworkAttached(At, Network, spec, ParentLink.Given(LinkName.Parse("eth0")), At.At),
        };
        hostEvents.AddRange(blocks.Select((b, i) => new BlockReceived(At, b, i + 1)));
        foreach (var (n, address) in addresses.Index())
        {
            var endpoint = EndpointId.From(new Guid(n + 1, 0, 0, new byte[8]));
            hostEvents.Add(new AddressAllocated(At, address, endpoint, $"held{n}", AddressKind.Dynamic));
            yield return (
                PersistenceIds.Endpoint(endpoint),
                [
                    new EndpointCreated(At, endpoint, Network, $"held{n}", [new(address, 16)]),
                    new EndpointJoined(
                        At,
                        new($"/run/netns/held{n}", 4026531840 + (ulong)n, "boot"),
                        LinkName.Parse("eth0")
                    ),
                    new EndpointLeft(At, LeaveReason.Asked),
                ]
            );
        }

        yield return (PersistenceIds.HostNetwork(Host, Network), hostEvents);
    }

    private static IEnumerable<(string Id, List<object> Events)> CreateBlockEvents(
        string host,
        IEnumerable<(string Network, string Subnet, int Blocks)> networks
    )
    {
        var registry = new List<object> { new HostRegistered(At, Host, host) };
        foreach (var (number, (name, subnet, count)) in networks.Index())
        {
            var id = NetworkId.From(new Guid(9, 9, (short)number, new byte[8]));
            var spec = NetworkSpecReader
                .Read(
                    new()
                    {
                        Name = name,
                        Subnets = [subnet],
                        Options = new Dictionary<string, string>
                        {
                            ["parent"] = "eth0",
                            ["ipvlan_mode"] = "l3",
                            ["block_size"] = "32",
                        }.ToImmutableSortedDictionary(),
                    }
                )
                .Spec!;
            var blocks = Enumerable
                .Range(0, count)
                .Select(n => spec.Subnets[0].Prefix.GetSubnet(32, (ulong)n + 2))
                .ToList();
            registry.Add(new NetworkNameReserved(At, id, spec));
            yield return (
                PersistenceIds.Network(id),
                [new NetworkCreated(At, id, spec), .. blocks.Select((b, i) => new BlockClaimed(At, b, Host, i + 1))]
            );
            yield return (
                PersistenceIds.HostNetwork(Host, id),
                [
                    new NetworkAttached(At, id, spec, ParentLink.Given(LinkName.Parse("eth0")), At.At),
                    .. blocks.Select((b, i) => new BlockReceived(At, b, i + 1)),
                ]
            );
        }

        yield return (PersistenceIds.Host, [new HostBorn(At, Host), new HostStarted(At, 1, "boot")]);
        yield return (PersistenceIds.Registry, registry);
    }

    private static Prefix GetFirstBlock(NetworkSpec spec) => Prefix.Create(spec.Subnets[0].Prefix.First, 26);

    /// <summary>Persists a list of events and replies once they are durable.</summary>
    private sealed class EventWriterActor(string id) : UntypedPersistentActor
    {
        public override string PersistenceId => id;

        protected override void OnCommand(object message)
        {
            var (replyTo, remaining) = (Sender, ((List<object>)message).Count);
            PersistAll((List<object>)message, _ =>
            {
                if (--remaining == 0)
                    replyTo.Tell(new Status.Success(null), Self);
            });
        }

        protected override void OnRecover(object message) { }
    }
}
