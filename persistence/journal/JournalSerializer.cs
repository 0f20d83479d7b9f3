using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace IpvlanActors.Journal;

/// <summary>Exposes <see cref="JournalEvents"/> as an Akka.Persistence serializer.</summary>
public sealed class JournalSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The serializer ID. It is stored in every row and must never change.</summary>
    public const int Id = 7201;

    /// <summary>The base types of all events, used for the serialization bindings.</summary>
    public static ImmutableArray<Type> EventTypes { get; } =
    [typeof(RegistryEvent), typeof(NetworkEvent), typeof(HostEvent), typeof(HostNetworkEvent), typeof(EndpointEvent)];

    /// <summary>
    /// The serialization bindings for events and snapshots. Use as a fallback for the actor system's configuration.
    /// </summary>
    public static Config Config { get; } =
        ConfigurationFactory.ParseString(
            $$"""
            akka.actor {
              serializers.ipvlan-journal = "{{GetTypeName(typeof(JournalSerializer))}}"
              serializers.ipvlan-snapshot = "{{GetTypeName(typeof(SnapshotSerializer))}}"
              serialization-identifiers {
                "{{GetTypeName(typeof(JournalSerializer))}}" = {{Id}}
                "{{GetTypeName(typeof(SnapshotSerializer))}}" = {{SnapshotSerializer.Id}}
              }
              serialization-bindings {
                "{{GetTypeName(typeof(Catalogue))}}" = ipvlan-snapshot
                "{{GetTypeName(typeof(HostNetworkState))}}" = ipvlan-snapshot
                {{string.Join("\n    ", EventTypes.Select(t => $"\"{GetTypeName(t)}\" = ipvlan-journal"))}}
              }
            }
            """
        );

    public override int Identifier => Id;

    public override string Manifest(object o) => JournalEvents.Manifest(o);

    public override byte[] ToBinary(object obj) => JournalEvents.Write(obj);

    public override object FromBinary(byte[] bytes, string manifest) => JournalEvents.Read(manifest, bytes);

    private static string GetTypeName(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
