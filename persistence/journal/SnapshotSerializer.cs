using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;
using IpvlanActors.Journal.Mapping;

namespace IpvlanActors.Journal;

/// <summary>
/// Serializes the snapshots that speed up startup: the cluster's latest list of networks and hosts (the catalogue),
/// which avoids waiting for other hosts, and each network's local state, which avoids a long replay. Unlike an event,
/// an unreadable snapshot (newer or corrupt) is ignored and does not prevent startup.
/// </summary>
public sealed class SnapshotSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The serializer ID. It is stored in every row and must never change.</summary>
    public const int Id = 7203;

    internal const string CatalogueManifest = "Catalogue";

    /// <summary>
    /// Increment this version when <c>HostNetworkState</c> gains a field that existing events affect. Older snapshots
    /// lack it, so all events must be replayed. It also needs a valid default, because compacted events are gone.
    /// </summary>
    private const string HostNetworkManifest = "HostNetwork.1";

    public override int Identifier => Id;

    public override string Manifest(object o) => o is Catalogue ? CatalogueManifest : HostNetworkManifest;

    public override byte[] ToBinary(object obj) =>
        obj is Catalogue catalogue
            ? catalogue.ToProto().ToByteArray()
            : ((HostNetworkState)obj).ToProto().ToByteArray();

    /// <exception cref="UnreadableEventException">
    /// A host network snapshot is unreadable. The actor then replays all its events.
    /// </exception>
    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == CatalogueManifest
            ? ReadCatalogue(bytes)
            : ReadHostNetwork(bytes, manifest)
                ?? throw new UnreadableEventException(manifest, "the snapshot is corrupt or from another version");

    /// <returns>The cluster's list of networks and hosts, or an empty list if the bytes are invalid.</returns>
    public static Catalogue ReadCatalogue(byte[] bytes) =>
        Read(() => Schema.Catalogue.Parser.ParseFrom(bytes).ToDomain()) ?? Catalogue.Empty;

    /// <returns>The state, or null if the bytes are invalid or from another version.</returns>
    public static HostNetworkState? ReadHostNetwork(byte[] bytes, string manifest) =>
        manifest == HostNetworkManifest ? Read(() => Schema.HostNetwork.Parser.ParseFrom(bytes).ToDomain()) : null;

    private static T? Read<T>(Func<T> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (Exception e) when (UnreadableEventException.IsDecodingError(e))
        {
            return null;
        }
    }
}
