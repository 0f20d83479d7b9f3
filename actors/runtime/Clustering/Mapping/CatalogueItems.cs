using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text;
using Google.Protobuf;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using static IpvlanActors.Runtime.Clustering.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Mapping;

/// <summary>
/// Encodes each host, network and block as a separate feed item, so that a claim does not resend the catalogue.
/// </summary>
internal static class CatalogueItems
{
    private const byte Host = (byte)'h';
    private const byte Network = (byte)'n';
    private const byte Block = (byte)'b';
    private const byte Revoked = (byte)'r';
    private const byte Granted = (byte)'g';
    private const byte Tombstone = (byte)'t';
    private const byte Header = (byte)'c';
    private const int IdBytes = 16;

    /// <summary>Computes the delta between two catalogues, in time proportional to the changes.</summary>
    public static ImmutableArray<FeedChange> Changes(Catalogue from, Catalogue to)
    {
        var changes = ImmutableArray.CreateBuilder<FeedChange>();
        foreach (var id in to.Hosts.ChangedSince(from.Hosts))
        {
            var now = to.Hosts.GetValueOrDefault(id);
            changes.Add(new(Key(Host, id.ToBytes()), Write(now, h => StateMapping.ToProto(id, h))));
        }

        foreach (var (holder, since) in to.Revoked.Except(from.Revoked))
            changes.Add(new(Key(Revoked, ByteString.CopyFromUtf8(holder)), since.ToProto().ToOctets()));
        foreach (var holder in from.Revoked.Keys.Except(to.Revoked.Keys))
            changes.Add(new(Key(Revoked, ByteString.CopyFromUtf8(holder)), null));

        CompareRecovery(from, to, changes);
        foreach (var id in to.Networks.ChangedSince(from.Networks))
        {
            var (old, entry) = (from.Networks.GetValueOrDefault(id), to.Networks.GetValueOrDefault(id));
            Compare(id, old?.Blocks ?? None, entry?.Blocks ?? None, changes);
            CompareGranted(id, old?.Granted ?? NoGrants, entry?.Granted ?? NoGrants, changes);
            var (before, now) = (WithoutBlocks(old), WithoutBlocks(entry));
            if (before != now)
                changes.Add(new(Key(Network, id.ToBytes()), Write(now, n => StateMapping.ToProto(id, n))));
        }

        return changes.ToImmutable();
    }

    /// <summary>
    /// Applies changes atomically and reuses unchanged objects. A partial result would make unreadable networks appear
    /// removed.
    /// </summary>
    /// <exception cref="SerializationException">A value is unreadable, or a block's network is missing.</exception>
    public static Catalogue Apply(Catalogue catalogue, long version, IEnumerable<FeedChange> changes)
    {
        var (hosts, networks, revoked) = (catalogue.Hosts, catalogue.Networks, catalogue.Revoked);
        var blocks = new Dictionary<NetworkId, PrefixMap<BlockOwner>>();
        // Networks come before their blocks, and a tombstone is dropped before its successor is added.
        foreach (var change in changes.OrderByDescending(c => (Kind(c.Key), c.Value is null)))
        {
            var id =
                change.Key.Length > IdBytes ? ByteString.CopyFrom(change.Key.Span[1..(1 + IdBytes)]) : ByteString.Empty;
            var rest =
                change.Key.Length > IdBytes ? ByteString.CopyFrom(change.Key.Span[(1 + IdBytes)..]) : ByteString.Empty;
            switch (Kind(change.Key))
            {
                case Host when change.Value is { } value:
                    hosts = hosts.SetItem(id.ToHostId(), StateMapping.ToDomain(Parse(Wire.Host.Parser, value)));
                    break;
                case Host:
                    hosts = hosts.Remove(id.ToHostId());
                    break;
                case Network when change.Value is { } value:
                    var entry = StateMapping.ToDomain(Parse(Wire.Network.Parser, value));
                    networks = networks.SetItem(
                        id.ToNetworkId(),
                        entry with
                        {
                            Blocks = networks.GetValueOrDefault(id.ToNetworkId())?.Blocks ?? None,
                            Granted = entry.Granted is null
                                ? null
                                : networks.GetValueOrDefault(id.ToNetworkId())?.Granted ?? NoGrants,
                        }
                    );
                    break;
                case Network:
                    networks = networks.Remove(id.ToNetworkId());
                    break;
                case Granted when networks.TryGetValue(id.ToNetworkId(), out var granting):
                    networks = networks.SetItem(id.ToNetworkId(), WithGranted(granting, rest.ToHostId(), change.Value));
                    break;
                case Tombstone:
                    catalogue = catalogue with { Tombstones = WithTombstone(catalogue.Tombstones, change) };
                    break;
                case Header:
                    catalogue = WithHeader(catalogue, change.Value);
                    break;
                case Revoked when change.Value is { } value:
                    revoked = revoked.SetItem(Holder(change.Key), Parse(Wire.Stamp.Parser, value).ToDomain());
                    break;
                case Revoked:
                    revoked = revoked.Remove(Holder(change.Key));
                    break;
                case Block when change.Value is { } value:
                    blocks[id.ToNetworkId()] = BlocksOf(id.ToNetworkId())
                        .SetItem(rest.ToPrefix(), ToDomain(Parse(Wire.BlockItem.Parser, value)));
                    break;
                case Block:
                    blocks[id.ToNetworkId()] = BlocksOf(id.ToNetworkId()).Remove(rest.ToPrefix());
                    break;
            }
        }

        foreach (var (id, owners) in blocks)
        {
            if (networks.TryGetValue(id, out var network))
                networks = networks.SetItem(id, network with { Blocks = owners });
            else if (owners.Count > 0)
                throw new SerializationException($"the catalogue contains blocks of unknown network {id}");
        }

        return catalogue with
        {
            Version = version,
            Hosts = hosts,
            Networks = networks,
            Revoked = revoked,
        };

        PrefixMap<BlockOwner> BlocksOf(NetworkId id) =>
            blocks.TryGetValue(id, out var changed)
                ? changed
                : (networks.GetValueOrDefault(id) ?? catalogue.Networks.GetValueOrDefault(id))?.Blocks ?? None;
    }

    private static PrefixMap<BlockOwner> None => PrefixMap<BlockOwner>.Empty;

    private static CatalogueEntry? WithoutBlocks(CatalogueEntry? entry) =>
        entry is null ? null : entry with { Blocks = None, Granted = entry.Granted is null ? null : NoGrants };

    private static SortedMap<HostId, long> NoGrants => SortedMap<HostId, long>.Empty;

    private static Wire.CatalogueUpdate HeaderOf(Catalogue catalogue) =>
        new()
        {
            Cluster = catalogue.Cluster.ToBytes(),
            RecordsRemovals = catalogue.RecordsRemovals,
            Conflicts = { catalogue.Conflicts.Select(c => c.ToProto()) },
        };

    private static void CompareRecovery(Catalogue from, Catalogue to, ImmutableArray<FeedChange>.Builder changes)
    {
        if (
            (from.Cluster, from.RecordsRemovals) != (to.Cluster, to.RecordsRemovals)
            || !from.Conflicts.SequenceEqual(to.Conflicts)
        )
        {
            changes.Add(new(Key(Header, ByteString.Empty), HeaderOf(to).ToOctets()));
        }

        if (ReferenceEquals(from.Tombstones, to.Tombstones))
            return;
        foreach (var tombstone in from.Tombstones.All.Where(t => !to.Tombstones.All.Contains(t)))
            changes.Add(new(Key(Tombstone, tombstone.ToProto().ToByteString()), null));
        foreach (var tombstone in to.Tombstones.All.Where(t => !from.Tombstones.All.Contains(t)))
            changes.Add(new(Key(Tombstone, tombstone.ToProto().ToByteString()), Octets.Of([1])));
    }

    private static void CompareGranted(
        NetworkId network,
        SortedMap<HostId, long> from,
        SortedMap<HostId, long> to,
        ImmutableArray<FeedChange>.Builder changes
    )
    {
        foreach (var host in to.ChangedSince(from))
        {
            Octets? value = to.TryGetValue(host, out var epoch)
                ? new Wire.GrantedEpoch { Epoch = epoch }.ToOctets()
                : null;
            changes.Add(new(Key(Granted, network.ToBytes(), host.ToBytes()), value));
        }
    }

    private static Catalogue WithHeader(Catalogue catalogue, Octets? value)
    {
        var header = value is { } bytes ? Parse(Wire.CatalogueUpdate.Parser, bytes) : new();
        return catalogue with
        {
            Cluster = header.Cluster.ToGuid(),
            RecordsRemovals = header.RecordsRemovals,
            Conflicts = [.. header.Conflicts.Select(c => c.ToDomain())],
        };
    }

    private static Tombstones WithTombstone(Tombstones tombstones, FeedChange change) =>
        Parse(Wire.Tombstone.Parser, Octets.Of(change.Key.Span[1..])).ToDomain() is not { } tombstone ? tombstones
        : change.Value is null ? tombstones.Without(tombstone)
        : tombstones.With(tombstone);

    private static CatalogueEntry WithGranted(CatalogueEntry entry, HostId host, Octets? value) =>
        entry with
        {
            Granted = value is { } bytes
                ? entry.Granted?.SetItem(host, Parse(Wire.GrantedEpoch.Parser, bytes).Epoch)
                : entry.Granted?.Remove(host),
        };

    /// <returns>The encoded item, or null if it was removed.</returns>
    private static Octets? Write<T>(T? value, Func<T, IMessage> write)
        where T : class => value is null ? null : write(value).ToOctets();

    private static void Compare(
        NetworkId network,
        PrefixMap<BlockOwner> from,
        PrefixMap<BlockOwner> to,
        ImmutableArray<FeedChange>.Builder changes
    )
    {
        foreach (var block in to.ChangedSince(from))
        {
            changes.Add(
                new(
                    Key(Block, network.ToBytes(), block.ToBytes()),
                    to.TryGetValue(block, out var by) ? ToProto(by).ToOctets() : null
                )
            );
        }
    }

    private static Wire.BlockItem ToProto(BlockOwner owner) =>
        new()
        {
            Host = owner.Host.ToBytes(),
            Epoch = Counter(owner.Epoch, "epoch"),
            Offered = owner.IsOffered,
        };

    private static BlockOwner ToDomain(Wire.BlockItem item) =>
        new(item.Host.ToHostId(), Counter(item.Epoch, "epoch"), item.Offered);

    private static string Holder(Octets key) => Encoding.UTF8.GetString(key.Span[1..]);

    private static byte Kind(Octets key) => key.Length > 0 ? key.Span[0] : (byte)0;

    private static Octets Key(byte kind, ByteString id, ByteString? rest = null) =>
        Octets.Of([kind, .. id.Span, .. rest is null ? [] : rest.Span]);

    private static Octets ToOctets(this IMessage message) => Octets.Of(message.ToByteArray());

    internal static T Parse<T>(MessageParser<T> parser, Octets value)
        where T : IMessage<T>
    {
        try
        {
            return parser.WithDiscardUnknownFields(true).ParseFrom(value.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new SerializationException(e.Message, e);
        }
    }
}
