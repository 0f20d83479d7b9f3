using System.Security.Cryptography;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Domain.Encryption;

/// <summary>
/// The WireGuard link of a host, and the filters that keep traffic between the subnets on it. See
/// actors/design/encryption.md.
/// </summary>
public sealed record HostEncryption(
    ushort Port,
    ImmutableHashSet<EncryptedSubnet> Subnets,
    ImmutableArray<EncryptedPeer> Peers
)
{
    /// <summary>The name of the two nftables tables.</summary>
    public const string Table = "ipvland_encryption";

    /// <summary>The link's alias. The time at which its key was created is appended.</summary>
    public const string Alias = "ipvland:encryption";

    public static LinkName Link { get; } = LinkName.Parse("ipvland-wg");

    /// <summary>The time at which the private key was created. Setting another one creates a new key.</summary>
    public DateTimeOffset KeyCreated { get; init; }

    /// <summary>The observed public key, or empty. The private key exists only in the kernel.</summary>
    public Octets PublicKey { get; init; }

    /// <summary>Whether the observed link, filters or tables are incomplete or outdated.</summary>
    public bool NeedsRepair { get; init; }

    /// <summary>
    /// Whether the clock was set back while the observed key was in use. Peers reject this key's handshakes as replays
    /// until the clock has caught up.
    /// </summary>
    public bool IsClockSetBack { get; init; }

    public static bool IsAlias(string alias) => alias.StartsWith(Alias, StringComparison.Ordinal);

    /// <summary>Returns the encrypted subnet that contains an address, or null.</summary>
    public EncryptedSubnet? FindSubnet(Ip address) => Subnets.FirstOrDefault(s => s.Prefix.Contains(address));

    /// <summary>Returns the peer to which WireGuard sends packets for an address, or null.</summary>
    public EncryptedPeer? FindPeer(Ip address) =>
        Peers
            .SelectMany(p => p.Prefixes.Where(b => b.Contains(address)), (peer, block) => (peer, block.Length))
            .OrderByDescending(p => p.Length)
            .Select(p => p.peer)
            .FirstOrDefault();

    /// <summary>Ignores <see cref="PublicKey"/> and <see cref="IsClockSetBack"/>, which are only observed.</summary>
    public bool Equals(HostEncryption? other) =>
        other is not null
        && (Port, KeyCreated, NeedsRepair) == (other.Port, other.KeyCreated, other.NeedsRepair)
        && Subnets.SetEquals(other.Subnets)
        && Peers.ToHashSet().SetEquals(other.Peers);

    public override int GetHashCode() => HashCode.Combine(Port, Subnets.Count, Peers.Length);
}

/// <param name="Parent">The link between hosts, or null if it is missing. NAT containers run without it.</param>
/// <param name="HasNat">Whether the host forwards the subnet's packets, which can then leave by any link.</param>
public sealed record EncryptedSubnet(Prefix Prefix, LinkName? Parent, bool HasNat);

/// <summary>A host's public key, and the address and UDP port on which it receives encrypted packets.</summary>
public sealed record PeerKey(Octets PublicKey, Ip Address, ushort Port)
{
    public const int Length = 32;
}

/// <param name="Prefixes">The peer's blocks and its <see cref="GetMark"/>. It can send only from these.</param>
public sealed record EncryptedPeer(PeerKey Key, ImmutableHashSet<Prefix> Prefixes)
{
    /// <summary>WireGuard's REJECT_AFTER_TIME. Keepalives renew a session before it ends.</summary>
    private static readonly TimeSpan SessionLifetime = TimeSpan.FromSeconds(180);

    /// <summary>The observed time of the last handshake, or null. Equality ignores it.</summary>
    public DateTimeOffset? LastHandshake { get; init; }

    /// <summary>
    /// Returns the address that records in the kernel which host a peer is. It is in the discard prefix 100::/64.
    /// </summary>
    public static Prefix GetMark(HostId host)
    {
        var low = BitConverter.ToUInt64(SHA256.HashData(host.Value.ToByteArray()));
        return Prefix.Single(Ip.FromBits(0x0100_0000_0000_0000, low, IpFamily.V6));
    }

    public bool HasSession(DateTimeOffset now) => now - LastHandshake < SessionLifetime;

    public bool Equals(EncryptedPeer? other) =>
        other is not null && Key == other.Key && Prefixes.SetEquals(other.Prefixes);

    public override int GetHashCode() => Key.GetHashCode();
}

/// <summary>Sets up encryption from any partial state, or removes it.</summary>
public sealed record SetEncryption(HostEncryption? Encryption) : KernelOp
{
    public override KernelStage GetStage() => Encryption is null ? KernelStage.Teardown : KernelStage.Setup;

    public override bool IsNeededBy(NetworkSpec? spec, LinkName? parent) => spec is { IsEncrypted: true };

    public override string ToString() =>
        Encryption is null ? $"ip link del {HostEncryption.Link}" : $"ip link add {HostEncryption.Link} type wireguard";
}

/// <summary>Encryption's part of <see cref="IKernel"/>.</summary>
public interface IEncryptionKernel
{
    /// <summary>Returns whether the kernel has WireGuard, and loads the module if necessary.</summary>
    bool HasWireGuard();
}
