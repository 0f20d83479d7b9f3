using System.Text.Json;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Journal;
using Xunit;

namespace IpvlanActors.Tests.Unit.Endpoints;

/// <summary>
/// Checks that every endpoint option is persisted, described and hashed, which the compiler cannot enforce.
/// </summary>
public class EndpointSpecTests
{
    private static readonly EndpointSpec AllOptions = new()
    {
        Routes = new([new(Prefix.Parse("10.9.0.0/16"), null)]),
        BringsDefault = true,
        Published = new([.. PublishedPort.Parse("[2001:db8::1]:8080:80/udp")!]),
        Mtu = 1400,
        Mac = "02:00:5e:00:53:02",
        PrependsRoutes = true,
        HasOnlyGivenRoutes = true,
        Bandwidth = new(null, new(20_000, 1_000_000)),
    };

    private static readonly EndpointJoined Joined = EventSamples.All.OfType<EndpointJoined>().First();

    public static TheoryData<string> Options =>
        [.. typeof(EndpointSpec).GetProperties().Where(p => p.CanWrite).Select(p => p.Name)];

    [Theory]
    [MemberData(nameof(Options))]
    public void Each_option_appears_in_the_journal_the_description_and_the_idempotency_hash(string option)
    {
        var (spec, property) = (new EndpointSpec(), typeof(EndpointSpec).GetProperty(option)!);
        property.SetValue(spec, property.GetValue(AllOptions));
        var joined = Joined with { Spec = spec };

        Assert.NotEqual(EndpointSpec.Default, spec);
        Assert.Equal(joined, JournalEvents.Read(JournalEvents.Manifest(joined), JournalEvents.Write(joined)));
        Assert.Single(spec.Describe());
        Assert.Single(spec.Fingerprint());
    }

    [Fact]
    public void Idempotency_hash_input_matches_the_released_versions() =>
        Assert.Equal(
            ["default route True", "bandwidth   20000 1000000"],
            (
                AllOptions with
                {
                    Mtu = null,
                    Mac = null,
                    PrependsRoutes = false,
                    HasOnlyGivenRoutes = false,
                    Routes = null,
                    Published = null,
                }
            ).Fingerprint()
        );

    [Fact]
    public void Endpoint_options_are_top_level_fields_in_journal_JSON()
    {
        var joined = Joined with { Spec = AllOptions };
        foreach (var value in (object[])[joined, EndpointDecider.Evolve(EndpointDecider.Initial, joined)])
        {
            var json = JsonElement.Parse(JournalJson.Write(value));
            Assert.True(json.GetProperty("bringsDefault").GetBoolean());
            Assert.Equal(1, json.GetProperty("routes").GetProperty("all").GetArrayLength());
            Assert.Equal(20_000, json.GetProperty("bandwidth").GetProperty("egress").GetProperty("rate").GetInt64());
            Assert.False(json.TryGetProperty("spec", out _));
        }
    }
}
