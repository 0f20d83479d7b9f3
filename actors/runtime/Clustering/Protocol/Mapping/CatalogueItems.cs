using System.Runtime.Serialization;
using System.Text;
using Google.Protobuf;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Policy;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>
/// Encodes each host, network and address block as a separate replicated item, so that one change does not resend the
/// whole cluster state.
/// </summary>
internal static class CatalogueItems
{
    /// <summary>Marks the items of a host's state report that are not part of its catalogue.</summary>
    public const byte HoldingsTag = (byte)'o';

    private const byte HostTag = (byte)'h';
    private const byte NetworkTag = (byte)'n';
    private const byte BlockTag = (byte)'b';
    private const byte RevokedTag = (byte)'r';
    private const byte CredentialTag = (byte)'i';
    private const byte GrantedTag = (byte)'g';
    private const byte CooldownTag = (byte)'d';
    private const byte TombstoneTag = (byte)'t';
    private const byte HeaderTag = (byte)'c';
    private const byte RuleTag = (byte)'p';
    private const byte ClaimTag = (byte)'l';
    private const byte PolicyTag = (byte)'q';
    private const int IdBytes = 16;

    /// <summary>Compares two versions of the cluster state, in time proportional to the number of changes.</summary>
    public static ImmutableArray<FeedChange> Diff(Catalogue from, Catalogue to)
    {
        var changes = ImmutableArray.CreateBuilder<FeedChange>();
        foreach (var id in to.Hosts.ChangedSince(from.Hosts))
        {
            var current = to.Hosts.GetValueOrDefault(id);
            changes.Add(new(BuildKey(HostTag, id.ToBytes()), Write(current, h => StateMapping.ToProto(h, id))));
        }

        foreach (var (holder, since) in to.Revoked.Except(from.Revoked))
            changes.Add(new(BuildKey(RevokedTag, ByteString.CopyFromUtf8(holder)), since.ToProto().ToOctets()));
        foreach (var holder in from.Revoked.Keys.Except(to.Revoked.Keys))
            changes.Add(new(BuildKey(RevokedTag, ByteString.CopyFromUtf8(holder)), null));

        DiffCredentials(from.Credentials, to.Credentials, changes);
        DiffPolicy(from.Policy, to.Policy, changes);
        DiffRecoveryState(from, to, changes);
        foreach (var id in to.Networks.ChangedSince(from.Networks))
        {
            var (old, entry) = (from.Networks.GetValueOrDefault(id), to.Networks.GetValueOrDefault(id));
            DiffBlocks(id, old?.Blocks ?? NoBlocks, entry?.Blocks ?? NoBlocks, changes);
            DiffGrants(id, old?.Granted ?? NoGrants, entry?.Granted ?? NoGrants, changes);
            DiffCooldowns(id, old?.Cooldowns ?? NoCooldowns, entry?.Cooldowns ?? NoCooldowns, changes);
            var (before, current) = (WithoutBlocks(old), WithoutBlocks(entry));
            if (before != current)
                changes.Add(new(BuildKey(NetworkTag, id.ToBytes()), Write(current, n => StateMapping.ToProto(id, n))));
        }

        return changes.ToImmutable();
    }

    /// <summary>
    /// Applies changes to the cluster state, reusing unchanged objects. One unreadable item fails the whole update,
    /// because a skipped network would appear to have been removed.
    /// </summary>
    /// <exception cref="SerializationException">A value is unreadable, or a block's network is missing.</exception>
    public static Catalogue Apply(Catalogue catalogue, long version, IEnumerable<FeedChange> changes)
    {
        var (hosts, networks, revoked) = (catalogue.Hosts, catalogue.Networks, catalogue.Revoked);
        var blocks = new Dictionary<NetworkId, PrefixMap<BlockOwner>>();
        // Apply networks before their address blocks. For each kind of item, apply deletions first, so that deleting an
        // old tombstone does not erase its replacement.
        foreach (var change in changes.OrderByDescending(c => (ReadTag(c.Key), c.Value is null)))
        {
            var id =
                change.Key.Length > IdBytes ? ByteString.CopyFrom(change.Key.Span[1..(1 + IdBytes)]) : ByteString.Empty;
            var suffix =
                change.Key.Length > IdBytes ? ByteString.CopyFrom(change.Key.Span[(1 + IdBytes)..]) : ByteString.Empty;
            switch (ReadTag(change.Key))
            {
                case HostTag when change.Value is { } value:
                    hosts = hosts.SetItem(id.ToHostId(), StateMapping.ToDomain(Parse(Wire.Host.Parser, value)));
                    break;
                case HostTag:
                    hosts = hosts.Remove(id.ToHostId());
                    break;
                case NetworkTag when change.Value is { } value:
                    var entry = StateMapping.ToDomain(Parse(Wire.Network.Parser, value));
                    networks = networks.SetItem(
                        id.ToNetworkId(),
                        entry with
                        {
                            Blocks = networks.GetValueOrDefault(id.ToNetworkId())?.Blocks ?? NoBlocks,
                            Cooldowns = networks.GetValueOrDefault(id.ToNetworkId())?.Cooldowns ?? NoCooldowns,
                            Granted = entry.Granted is null
                                ? null
                                : networks.GetValueOrDefault(id.ToNetworkId())?.Granted ?? NoGrants,
                        }
                    );
                    break;
                case NetworkTag:
                    networks = networks.Remove(id.ToNetworkId());
                    break;
                case GrantedTag when networks.TryGetValue(id.ToNetworkId(), out var granting):
                    networks = networks.SetItem(
                        id.ToNetworkId(),
                        WithGranted(granting, suffix.ToHostId(), change.Value)
                    );
                    break;
                case CooldownTag when networks.TryGetValue(id.ToNetworkId(), out var cooling):
                    networks = networks.SetItem(
                        id.ToNetworkId(),
                        WithCooldown(cooling, suffix.ToPrefix(), change.Value)
                    );
                    break;
                case TombstoneTag:
                    catalogue = catalogue with { Tombstones = WithTombstone(catalogue.Tombstones, change) };
                    break;
                case HeaderTag:
                    catalogue = WithHeader(catalogue, change.Value);
                    break;
                case RevokedTag when change.Value is { } value:
                    revoked = revoked.SetItem(ReadHolder(change.Key), Parse(Wire.Stamp.Parser, value).ToDomain());
                    break;
                case RevokedTag:
                    revoked = revoked.Remove(ReadHolder(change.Key));
                    break;
                case CredentialTag:
                    catalogue = catalogue with { Credentials = WithCredential(catalogue.Credentials, change) };
                    break;
                case RuleTag or ClaimTag or PolicyTag:
                    catalogue = catalogue with { Policy = WithPolicyItem(catalogue.Policy, change) };
                    break;
                case BlockTag when change.Value is { } value:
                    blocks[id.ToNetworkId()] = GetBlocks(id.ToNetworkId())
                        .SetItem(suffix.ToPrefix(), ToDomain(Parse(Wire.BlockItem.Parser, value)));
                    break;
                case BlockTag:
                    blocks[id.ToNetworkId()] = GetBlocks(id.ToNetworkId()).Remove(suffix.ToPrefix());
                    break;
                case HoldingsTag: // The compiler rejects this case if another kind of item takes the tag.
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

        PrefixMap<BlockOwner> GetBlocks(NetworkId id) =>
            blocks.TryGetValue(id, out var changed)
                ? changed
                : (networks.GetValueOrDefault(id) ?? catalogue.Networks.GetValueOrDefault(id))?.Blocks ?? NoBlocks;
    }

    private static PrefixMap<BlockOwner> NoBlocks => PrefixMap<BlockOwner>.Empty;

    private static CatalogueEntry? WithoutBlocks(CatalogueEntry? entry) =>
        entry is null
            ? null
            : entry with
            {
                Blocks = NoBlocks,
                Cooldowns = NoCooldowns,
                Granted = entry.Granted is null ? null : NoGrants,
            };

    private static PrefixMap<BlockCooldown> NoCooldowns => PrefixMap<BlockCooldown>.Empty;

    private static SortedMap<HostId, long> NoGrants => SortedMap<HostId, long>.Empty;

    private static Wire.CatalogueUpdate BuildHeader(Catalogue catalogue) =>
        new()
        {
            Cluster = catalogue.Cluster.ToBytes(),
            Term = catalogue.Term,
            RecordsRemovals = catalogue.RecordsRemovals,
            Conflicts = { catalogue.Conflicts.Select(c => c.ToProto()) },
        };

    private static void DiffRecoveryState(Catalogue from, Catalogue to, ImmutableArray<FeedChange>.Builder changes)
    {
        if (
            (from.Cluster, from.Term, from.RecordsRemovals) != (to.Cluster, to.Term, to.RecordsRemovals)
            || !from.Conflicts.SequenceEqual(to.Conflicts)
        )
        {
            changes.Add(new(BuildKey(HeaderTag, ByteString.Empty), BuildHeader(to).ToOctets()));
        }

        if (ReferenceEquals(from.Tombstones, to.Tombstones))
            return;
        foreach (var tombstone in from.Tombstones.All.Where(t => !to.Tombstones.All.Contains(t)))
            changes.Add(new(BuildKey(TombstoneTag, tombstone.ToProto().ToByteString()), null));
        foreach (var tombstone in to.Tombstones.All.Where(t => !from.Tombstones.All.Contains(t)))
            changes.Add(new(BuildKey(TombstoneTag, tombstone.ToProto().ToByteString()), Octets.CopyFrom([1])));
    }

    private static void DiffCredentials(
        ImmutableDictionary<string, CredentialIssued> from,
        ImmutableDictionary<string, CredentialIssued> to,
        ImmutableArray<FeedChange>.Builder changes
    )
    {
        if (ReferenceEquals(from, to))
            return;
        foreach (var (fingerprint, issued) in to.Where(c => !from.Contains(c)))
        {
            changes.Add(
                new(BuildKey(CredentialTag, ByteString.CopyFromUtf8(fingerprint)), issued.ToProto().ToOctets())
            );
        }

        foreach (var fingerprint in from.Keys.Except(to.Keys))
            changes.Add(new(BuildKey(CredentialTag, ByteString.CopyFromUtf8(fingerprint)), null));
    }

    private static ImmutableDictionary<string, CredentialIssued> WithCredential(
        ImmutableDictionary<string, CredentialIssued> all,
        FeedChange change
    ) =>
        change.Value is { } value
            ? all.SetItem(ReadHolder(change.Key), Parse(Wire.Credential.Parser, value).ToDomain())
            : all.Remove(ReadHolder(change.Key));

    private static void DiffPolicy(RuleSet from, RuleSet to, ImmutableArray<FeedChange>.Builder changes)
    {
        if (from.Equals(to))
            return;
        var header = PolicyMapping.ToProto(RuleSet.Create(to.Term, to.Revision, []));
        changes.Add(new(BuildKey(PolicyTag, ByteString.Empty), header?.ToOctets()));
        Add(RuleTag, from.Rules, to.Rules);
        Add(ClaimTag, from.Claims, to.Claims);

        void Add(byte tag, TextSet before, TextSet after)
        {
            foreach (var text in after.ChangedSince(before))
            {
                Octets? value = after.Contains(text) ? Octets.CopyFrom([1]) : null;
                changes.Add(new(BuildKey(tag, ByteString.CopyFromUtf8(text)), value));
            }
        }
    }

    private static RuleSet WithPolicyItem(RuleSet policy, FeedChange change) =>
        (ReadTag(change.Key), change.Value) switch
        {
            (RuleTag, null) => policy with { Rules = policy.Rules.Remove(ReadHolder(change.Key)) },
            (RuleTag, _) => policy with { Rules = policy.Rules.Add(ReadHolder(change.Key)) },
            (ClaimTag, null) => policy with { Claims = policy.Claims.Remove(ReadHolder(change.Key)) },
            (ClaimTag, _) => policy with { Claims = policy.Claims.Add(ReadHolder(change.Key)) },
            (_, var header) => PolicyMapping.ToDomain(
                header is { } bytes ? Parse(Wire.RuleSet.Parser, bytes) : null
            ) with
            {
                Rules = policy.Rules,
                Claims = policy.Claims,
            },
        };

    private static void DiffGrants(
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
            changes.Add(new(BuildKey(GrantedTag, network.ToBytes(), host.ToBytes()), value));
        }
    }

    private static void DiffCooldowns(
        NetworkId network,
        PrefixMap<BlockCooldown> from,
        PrefixMap<BlockCooldown> to,
        ImmutableArray<FeedChange>.Builder changes
    )
    {
        foreach (var block in to.ChangedSince(from))
        {
            var value = Write(to.GetValueOrDefault(block), c => c.ToProto(block));
            changes.Add(new(BuildKey(CooldownTag, network.ToBytes(), block.ToBytes()), value));
        }
    }

    private static CatalogueEntry WithCooldown(CatalogueEntry entry, Prefix block, Octets? value) =>
        entry with
        {
            Cooldowns = value is { } bytes
                ? entry.Cooldowns.SetItem(block, Parse(Wire.Cooldown.Parser, bytes).ToDomain())
                : entry.Cooldowns.Remove(block),
        };

    private static Catalogue WithHeader(Catalogue catalogue, Octets? value)
    {
        var header = value is { } bytes ? Parse(Wire.CatalogueUpdate.Parser, bytes) : new();
        return catalogue with
        {
            Cluster = header.Cluster.ToGuid(),
            Term = CheckCounter(header.Term, "term"),
            RecordsRemovals = header.RecordsRemovals,
            Conflicts = [.. header.Conflicts.Select(c => c.ToDomain())],
        };
    }

    private static Tombstones WithTombstone(Tombstones tombstones, FeedChange change) =>
        Parse(Wire.Tombstone.Parser, Octets.CopyFrom(change.Key.Span[1..])).ToDomain() is not { } tombstone ? tombstones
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

    private static void DiffBlocks(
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
                    BuildKey(BlockTag, network.ToBytes(), block.ToBytes()),
                    to.TryGetValue(block, out var owner) ? StateMapping.ToProto(owner).ToOctets() : null
                )
            );
        }
    }

    private static BlockOwner ToDomain(Wire.BlockItem item) =>
        new(item.Host.ToHostId(), CheckCounter(item.Epoch, "epoch"), item.Offered);

    private static string ReadHolder(Octets key) => Encoding.UTF8.GetString(key.Span[1..]);

    private static byte ReadTag(Octets key) => key.Length > 0 ? key.Span[0] : (byte)0;

    private static Octets BuildKey(byte kind, ByteString id, ByteString? suffix = null) =>
        Octets.CopyFrom([kind, .. id.Span, .. suffix is null ? [] : suffix.Span]);

    private static Octets ToOctets(this IMessage message) => Octets.CopyFrom(message.ToByteArray());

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
