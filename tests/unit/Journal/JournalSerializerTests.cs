using Akka.Serialization;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using Schema = IpvlanActors.Journal.Schema;

namespace IpvlanActors.Tests.Unit.Journal;

public class JournalSerializerTests() : ActorTestBase(JournalSerializer.Config)
{
    public static TheoryData<int> Samples => [.. Enumerable.Range(0, EventSamples.All.Length)];

    [Theory]
    [MemberData(nameof(Samples))]
    public void Every_event_round_trips(int sample)
    {
        var @event = EventSamples.All[sample];
        var serializer = (SerializerWithStringManifest)Sys.Serialization.FindSerializerFor(@event);
        Assert.Equal(7201, serializer.Identifier);
        Assert.IsType<JournalSerializer>(serializer);
        AssertSameEvent(
            @event,
            Sys.Serialization.Deserialize(serializer.ToBinary(@event), 7201, serializer.Manifest(@event))
        );
    }

    /// <summary>
    /// Pins the bytes and event type names written by earlier versions. Add samples, but never change existing ones.
    /// </summary>
    [Theory]
    [MemberData(nameof(Samples))]
    public void Stored_format_matches_earlier_versions_in_both_directions(int sample)
    {
        var @event = EventSamples.All[sample];
        var actual = $"{JournalEvents.Manifest(@event)} {Convert.ToHexStringLower(JournalEvents.Write(@event))}";
        Assert.True(sample < EventSamples.Lines.Length, $"Add this line to EventSamples.Lines:\n{actual}");
        var line = EventSamples.Lines[sample].Split(' ');
        AssertSameEvent(@event, JournalEvents.Read(line[0], Convert.FromHexString(line[1])));
        Assert.Equal(EventSamples.Lines[sample], actual);
    }

    /// <summary>
    /// C# 14 cannot check a closed hierarchy for exhaustiveness, so this test fails if a new event has no sample.
    /// </summary>
    [Fact]
    public void Every_event_type_has_a_sample_and_a_stored_type_name()
    {
        var families = typeof(RegistryEvent)
            .Assembly.GetTypes()
            .Where(t =>
                t.IsAbstract && t.Name.EndsWith("Event", StringComparison.Ordinal) && t.GetProperty("Stamp") is not null
            )
            .ToList();
        Assert.Equal(families.OrderBy(t => t.Name), JournalSerializer.EventTypes.OrderBy(t => t.Name));

        var cases = families.SelectMany(f => f.Assembly.GetTypes().Where(t => t.BaseType == f)).ToList();
        Assert.All(cases, c => Assert.True(c.IsSealed));
        Assert.Empty(cases.Except(EventSamples.All.Select(e => e.GetType())));
        Assert.Empty(cases.Select(c => c.Name).Except(JournalEvents.Manifests));
        Assert.Equal(EventSamples.All.Length, EventSamples.Lines.Length);
    }

    [Fact]
    public void Serialized_network_does_not_depend_on_option_order()
    {
        var other = EventSamples.FullSpec with
        {
            Options = EventSamples
                .FullSpec.Options.Clear()
                .WithComparers(Comparer<string>.Create((a, b) => string.CompareOrdinal(b, a)))
                .AddRange(EventSamples.FullSpec.Options),
        };
        Assert.Equal(
            JournalEvents.Write(new NetworkCreated(EventSamples.At, EventSamples.Network, EventSamples.FullSpec)),
            JournalEvents.Write(new NetworkCreated(EventSamples.At, EventSamples.Network, other))
        );
    }

    [Fact]
    public void Stored_enum_values_match_the_domain_enums()
    {
        AssertSameValues<IpvlanMode, Schema.IpvlanMode>();
        AssertSameValues<IpvlanFlag, Schema.IpvlanFlag>();
        AssertSameValues<ParentKind, Schema.ParentKind>();
        AssertSameValues<AddressKind, Schema.AddressKind>();
        AssertSameValues<LeaveReason, Schema.LeaveReason>();
    }

    [Fact]
    public void Unknown_event_type_is_named_in_the_error()
    {
        var e = Assert.Throws<UnreadableEventException>(() => JournalEvents.Read("AddressSold", []));
        Assert.Equal("Failed to read event 'AddressSold': this version does not support the event type.", e.Message);
    }

    [Theory]
    [InlineData("HostBorn", "", "required field 'stamp' is missing")]
    [InlineData("HostBorn", "0a021200", "a host ID must be 16 bytes, not 0")]
    [InlineData("HostBorn", "0a", "ended unexpectedly")]
    public void Corrupt_bytes_are_rejected_with_a_reason(string manifest, string hex, string reason)
    {
        var e = Assert.Throws<UnreadableEventException>(() => JournalEvents.Read(manifest, Convert.FromHexString(hex)));
        Assert.Contains(reason, e.Message, StringComparison.Ordinal);
        Assert.Contains($"'{manifest}'", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_enum_value_from_a_newer_version_is_rejected()
    {
        var bytes = JournalEvents.Write(new EndpointLeft(EventSamples.At, LeaveReason.SandboxGone));
        bytes[^1] = 9;
        var e = Assert.Throws<UnreadableEventException>(() => JournalEvents.Read("EndpointLeft", bytes));
        Assert.Contains("this version does not support LeaveReason value 9", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_event_is_rejected_on_serialization()
    {
        Assert.Throws<UnreadableEventException>(() => JournalEvents.Write(new EndpointLeft(EventSamples.At, 0)));
        Assert.Throws<UnreadableEventException>(() =>
            JournalEvents.Write(new EndpointJoined(EventSamples.At, new("/run/netns/x", 1, "boot"), default(LinkName)))
        );
        Assert.Throws<ArgumentException>(() => JournalEvents.Write("not an event"));
    }

    [Fact]
    public void Truncated_or_corrupted_bytes_deserialize_or_throw_UnreadableEventException()
    {
        foreach (var @event in EventSamples.All)
        {
            var bytes = JournalEvents.Write(@event);
            for (var length = 0; length < bytes.Length; length++)
                AssertReadsOrRejects(JournalEvents.Manifest(@event), bytes[..length]);
            for (var bit = 0; bit < bytes.Length * 8; bit++)
            {
                var altered = (byte[])bytes.Clone();
                altered[bit / 8] ^= (byte)(1 << (bit % 8));
                AssertReadsOrRejects(JournalEvents.Manifest(@event), altered);
            }
        }
    }

    [Fact]
    public void Random_bytes_deserialize_or_throw_UnreadableEventException() =>
        Gen.Select(Gen.Int[0, JournalEvents.Manifests.Length - 1], Gen.Byte.Array[0, 200])
            .Seeded()
            .Sample((manifest, bytes) => AssertReadsOrRejects(JournalEvents.Manifests[manifest], bytes), iter: 5_000);

    private static void AssertReadsOrRejects(string manifest, byte[] bytes)
    {
        try
        {
            Assert.NotNull(JournalEvents.Read(manifest, bytes));
        }
        catch (UnreadableEventException e)
        {
            Assert.Equal(manifest, e.Manifest);
        }
    }

    /// <summary>The registry's states compare their collections by reference, so they are compared by field.</summary>
    private static void AssertSameEvent(object expected, object actual)
    {
        if (expected is RegistryBaseline or OwnershipBaseline)
            Assert.Equal(Retention.BaselineTests.Describe(expected), Retention.BaselineTests.Describe(actual));
        else
            Assert.Equal(expected, actual);
    }

    private static void AssertSameValues<TDomain, TStored>()
        where TDomain : struct, Enum
        where TStored : struct, Enum
    {
        var stored = Enum.GetValues<TStored>().ToDictionary(v => v.ToString(), v => Convert.ToInt32(v, null));
        Assert.Equal(0, stored["Unspecified"]);
        stored.Remove("Unspecified");
        Assert.Equal(
            Enum.GetValues<TDomain>()
                .ToDictionary(v => v.ToString(), v => Convert.ToInt32(v, null))
                .OrderBy(v => v.Value),
            stored.OrderBy(v => v.Value)
        );
    }
}
