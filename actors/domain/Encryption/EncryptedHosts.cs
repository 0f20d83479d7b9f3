using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Encryption;

/// <summary>Another host that owns blocks of encrypted networks.</summary>
/// <param name="Key">Its key, or null if it advertises none.</param>
public sealed record EncryptedHost(HostId Host, ImmutableHashSet<Prefix> Blocks, PeerKey? Key)
{
    /// <summary>Whether its advertisements have arrived since this node started.</summary>
    public bool IsKnown { get; init; }

    /// <summary>Whether it advertises a next hop for an encrypted network, and so should have a key.</summary>
    public bool IsActive { get; init; }

    public bool Equals(EncryptedHost? other) =>
        other is not null
        && (Host, Key, IsKnown, IsActive) == (other.Host, other.Key, other.IsKnown, other.IsActive)
        && Blocks.SetEquals(other.Blocks);

    public override int GetHashCode() => Host.GetHashCode();
}

/// <summary>The hosts that may exchange encrypted traffic with this one.</summary>
/// <param name="IsCurrent">False if the catalogue is from disk, so that the kernel's peers may be newer.</param>
public sealed record EncryptedHosts(ValueList<EncryptedHost> All, bool IsCurrent)
{
    public static EncryptedHosts Unknown { get; } = new([], IsCurrent: false);

    /// <summary>Takes the blocks from the catalogue, so that no host can claim another's addresses.</summary>
    /// <param name="isPeer">Whether a registered host is another one, and has not been revoked.</param>
    /// <param name="getKeys">Returns the key in each of a host's advertisements, or null if none has arrived.</param>
    public static EncryptedHosts Create(
        Catalogue catalogue,
        bool isCurrent,
        Func<HostId, bool> isPeer,
        Func<HostId, IEnumerable<(NetworkId Network, PeerKey? Key)>?> getKeys
    )
    {
        var owners = GetOwners(catalogue)
            .Where(g => catalogue.Hosts.ContainsKey(g.Key) && isPeer(g.Key))
            .OrderBy(g => g.Key);
        return new([.. owners.Select(Describe)], isCurrent);

        EncryptedHost Describe(IGrouping<HostId, Prefix> owner)
        {
            var keys = getKeys(owner.Key)
                ?.Where(k =>
                    catalogue.Networks.GetValueOrDefault(catalogue.GetKey(k.Network))?.Spec.IsEncrypted == true
                )
                .Select(k => k.Key)
                .ToList();
            return new(owner.Key, [.. owner], keys?.Find(k => k is not null))
            {
                IsKnown = keys is not null,
                IsActive = keys?.Count > 0,
            };
        }
    }

    /// <summary>Groups the blocks of encrypted networks by owner. Only an owner is a peer of the other hosts.</summary>
    public static IEnumerable<IGrouping<HostId, Prefix>> GetOwners(Catalogue catalogue) =>
        catalogue
            .Networks.Values.Where(n => n.Spec.IsEncrypted)
            .SelectMany(n => n.Blocks)
            .Where(b => !b.Value.IsOffered)
            .GroupBy(b => b.Value.Host, b => b.Key);
}
