using System.Buffers.Binary;
using System.Runtime.Serialization;
using Google.Protobuf;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Splits a host's state report into chunks in the replication format, and reassembles it.</summary>
internal static class HostReportParts
{
    public const int MaxItems = 1_000_000;

    private const int ChunkBytes = 16 * 1024;

    public static ImmutableArray<HostReportPart> Split(HostReport report)
    {
        var holdings = report.ToProto().ToByteArray().Chunk(ChunkBytes).DefaultIfEmpty([]).Select(ToFeedItem);
        var items = CatalogueItems.Diff(Catalogue.Empty, report.Catalogue).AddRange(holdings);
        var version = report.Catalogue.Version;
        var digest = new FeedDigest(new(0, version), items.Length, FeedContent.Empty.With(items).Hash);
        return
        [
            .. FeedPart
                .Split(FeedId.Catalogue, digest, new(0, 0, version, items))
                .Select(part => new HostReportPart(report.Host, part)),
        ];
    }

    /// <exception cref="SerializationException">The report is not readable by this version.</exception>
    public static HostReport Assemble(HostId host, FeedDelta delta)
    {
        var catalogue = CatalogueItems.Apply(Catalogue.Empty, delta.To, delta.Changes);
        var chunks = delta
            .Changes.Where(c => c.Key.Span is [CatalogueItems.HoldingsTag, _, _, _, _])
            .OrderBy(c => BinaryPrimitives.ReadInt32BigEndian(c.Key.Span[1..]))
            .ToList();
        return chunks.Count == 0
            ? throw new SerializationException("the report lacks the host's blocks and addresses")
            : CatalogueItems
                .Parse(
                    Wire.Holdings.Parser,
                    Octets.CopyFrom([.. chunks.SelectMany(c => c.Value?.Span.ToArray() ?? [])])
                )
                .ToDomain(host, catalogue);
    }

    private static FeedChange ToFeedItem(byte[] chunk, int index)
    {
        Span<byte> key = [CatalogueItems.HoldingsTag, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(key[1..], index);
        return new(Octets.CopyFrom(key), Octets.CopyFrom(chunk));
    }
}
