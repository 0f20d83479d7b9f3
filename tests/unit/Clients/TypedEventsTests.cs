using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Journal;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Checks the client's event types against the names and JSON of the journal's events.</summary>
public sealed class TypedEventsTests
{
    [Fact]
    public void Every_property_of_every_event_type_is_filled_from_a_journal_event()
    {
        var converted = EventSamples.All.Select(e => Convert(e, JournalJson.WriteLine(e))).ToLookup(e => e.GetType());
        var types = typeof(IpvlanEvent)
            .Assembly.GetTypes()
            .Where(t => t.IsSealed && t.IsSubclassOf(typeof(IpvlanEvent)));

        string[] emptyInSamples = ["NetworkUpdated.Subnets", "ConflictsChanged.UnlistedNetworkIds"];

        Assert.NotEmpty(types);
        Assert.All(types, type =>
            Assert.Contains(converted[type], typed =>
                type.GetProperties()
                    .Where(p => p.DeclaringType == type && !emptyInSamples.Contains($"{type.Name}.{p.Name}"))
                    .All(p => p.GetValue(typed) is not ("" or 0L or IReadOnlyList<string> { Count: 0 }))
            )
        );
        Assert.Equal(
            ["10.1.0.0/16", "2001:db8::/64"],
            ((NetworkCreated)converted[typeof(NetworkCreated)].First()).Subnets
        );
        Assert.Equal(
            ["sandboxGone", "fenced", "forgotten"],
            converted[typeof(EndpointLeft)].Cast<EndpointLeft>().Select(e => e.Reason)
        );
    }

    [Fact]
    public void Docker_container_is_joined_once_although_its_journal_event_is_repeated()
    {
        var join = EventSamples.All.OfType<Domain.Endpoints.EndpointHandedOver>().First();
        object[] stored =
        [
            join,
            join with
            {
                Published = Domain.Nat.PortList.None,
            },
            join with
            {
                Names = new() { Runtime = "docker", Container = "web" },
            },
        ];

        Assert.Collection(
            stored.Select(e => Convert(e, JournalJson.WriteLine(e))),
            e => Assert.Equal(join.Sandbox.Path, Assert.IsType<EndpointJoined>(e).Netns),
            e => Assert.IsType<EndpointEvent>(e),
            e => Assert.Equal("web", Assert.IsType<EndpointNamed>(e).Container)
        );
        Assert.IsType<EndpointEvent>(Convert(join, "")); // Only a repetition can be too large for a message.
    }

    /// <summary>A tombstone is never too large for a message.</summary>
    [Fact]
    public void Event_without_its_JSON_keeps_its_type() =>
        Assert.All(
            EventSamples.All.Where(e =>
                e is not (Domain.Endpoints.EndpointHandedOver or Domain.Registry.TombstoneRecorded)
            ),
            e => Assert.Equal(Convert(e, JournalJson.WriteLine(e)).GetType(), Convert(e, "").GetType())
        );

    private static IpvlanEvent Convert(object stored, string json)
    {
        var entry = new EventInfo { Name = JournalEvents.Manifest(stored), Json = json };
        return stored is Domain.Registry.RegistryEvent or Domain.Registry.NetworkEvent
            ? TypedEvents.FromRegistry(entry)
            : TypedEvents.FromHost(entry, new());
    }
}
