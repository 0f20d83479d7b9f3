using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>A text payload used as an event or snapshot.</summary>
public sealed record Noted(string Text);

/// <summary>A payload that always fails to serialize.</summary>
public sealed record Unwritable;

/// <summary>Serializes the suite's events and throws for <see cref="Unwritable"/>.</summary>
public sealed class TestEventSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 9901;

    public static Config Config { get; } =
        ConfigurationFactory.ParseString(
            """
            akka.actor {
              serializers.conformance = "IpvlanActors.Tests.Unit.Journal.Conformance.TestEventSerializer, IpvlanActors.Tests.Unit"
              serialization-bindings {
                "IpvlanActors.Tests.Unit.Journal.Conformance.Noted, IpvlanActors.Tests.Unit" = conformance
                "IpvlanActors.Tests.Unit.Journal.Conformance.Unwritable, IpvlanActors.Tests.Unit" = conformance
              }
            }
            """
        );

    public override string Manifest(object o) => "N1";

    public override byte[] ToBinary(object obj) =>
        obj is Noted noted
            ? Encoding.UTF8.GetBytes(noted.Text)
            : throw new NotSupportedException("simulated serialization failure");

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == "N1"
            ? new Noted(Encoding.UTF8.GetString(bytes))
            : throw new NotSupportedException($"unknown manifest {manifest}");
}
