using System.Runtime.Serialization;
using Akka.Configuration;
using Akka.Serialization;
using Google.Protobuf;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>
/// Serializes cluster messages as protobuf (package ipvlan.mesh.v1). Encoding is deterministic, because gossip compares
/// digests. All failures are thrown as <see cref="SerializationException"/>, for which Akka logs and drops the message.
/// Any other exception would close the connection.
/// </summary>
public sealed class ClusterSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The maximum frame size between hosts. No valid message is larger.</summary>
    public const int MaxBytes = 2 * 1024 * 1024;

    /// <summary>
    /// Restricts the cluster actor system to this serializer's types and Akka's own, in both directions.
    /// </summary>
    public static Config Config { get; } =
        ConfigurationFactory.ParseString(
            $$"""
            akka.actor {
              serialization-settings.allow-unregistered-types = false
              serializers {
                json = "{{GetTypeName(typeof(RefusingSerializer))}}"
                ipvlan-mesh = "{{GetTypeName(typeof(ClusterSerializer))}}"
              }
              serialization-bindings {
                "{{GetTypeName(typeof(IClusterMessage))}}" = ipvlan-mesh
                "{{GetTypeName(typeof(GossipedDigest))}}" = ipvlan-mesh
                "{{GetTypeName(typeof(GossipedDigestKey))}}" = ipvlan-mesh
              }
            }
            """
        );

    public override int Identifier => 7202;

    public override string Manifest(object o) => GetCodec(o).Manifest;

    public override byte[] ToBinary(object obj)
    {
        var codec = GetCodec(obj);
        try
        {
            return obj is FeedUpdate update ? update.Encoded ??= Encode(codec, obj) : Encode(codec, obj);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new SerializationException($"failed to serialize {codec.Type.Name}: {e.Message.TrimEnd('.')}.", e);
        }
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (!ClusterMessageCodec.ByManifest.TryGetValue(manifest ?? "", out var codec))
        {
            throw new SerializationException(
                $"unknown message manifest '{manifest}'. The sender may be running a newer version."
            );
        }

        try
        {
            return codec.Read(EnsureWithinLimit(bytes));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new SerializationException(
                $"failed to deserialize {codec.Type.Name} ({bytes?.Length ?? 0} bytes): {e.Message.TrimEnd('.')}.",
                e
            );
        }
    }

    private static byte[] Encode(ClusterMessageCodec codec, object message) =>
        EnsureWithinLimit(codec.Write(message).ToByteArray());

    private static ClusterMessageCodec GetCodec(object message) =>
        ClusterMessageCodec.ByType.TryGetValue(message.GetType(), out var codec)
            ? codec
            : throw new SerializationException(
                $"no wire format is registered for {message.GetType()}. Add one to {nameof(ClusterMessageCodec)}."
            );

    private static byte[] EnsureWithinLimit(byte[] bytes) =>
        bytes.Length <= MaxBytes
            ? bytes
            : throw new SerializationException($"message is too large ({bytes.Length} bytes, limit {MaxBytes})");

    private static string GetTypeName(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
