using System.Buffers.Binary;
using System.Collections;

namespace IpvlanActors.Domain.Registry;

/// <summary>
/// An immutable set of network IDs that is stored as 16 bytes per ID, and searched in that form. The registry remembers
/// every network that was ever removed, so loading this set must not create an object for each.
/// </summary>
public sealed class NetworkIdSet : IEnumerable<NetworkId>
{
    private const int IdBytes = 16;

    private readonly UInt128[] _stored;
    private readonly ImmutableHashSet<UInt128> _added;

    private NetworkIdSet(UInt128[] stored, ImmutableHashSet<UInt128> added) => (_stored, _added) = (stored, added);

    public static NetworkIdSet Empty { get; } = new([], []);

    public bool IsEmpty => _stored.Length == 0 && _added.IsEmpty;

    /// <summary>Reads the result of <see cref="ToBytes"/>.</summary>
    /// <exception cref="FormatException">The bytes are not a sorted list of IDs.</exception>
    public static NetworkIdSet FromBytes(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % IdBytes != 0)
            throw new FormatException($"a list of network IDs must be a multiple of {IdBytes} bytes");
        var stored = new UInt128[bytes.Length / IdBytes];
        for (var i = 0; i < stored.Length; i++)
        {
            stored[i] = BinaryPrimitives.ReadUInt128BigEndian(bytes[(i * IdBytes)..]);
            if (i > 0 && stored[i] <= stored[i - 1])
                throw new FormatException("a list of network IDs must be sorted");
        }

        return stored.Length == 0 ? Empty : new(stored, []);
    }

    public byte[] ToBytes()
    {
        UInt128[] all = [.. _stored, .. _added];
        Array.Sort(all);
        var bytes = new byte[all.Length * IdBytes];
        for (var i = 0; i < all.Length; i++)
            BinaryPrimitives.WriteUInt128BigEndian(bytes.AsSpan(i * IdBytes), all[i]);
        return bytes;
    }

    public bool Contains(NetworkId network) =>
        network != default
        && ToNumber(network) is var number
        && (_added.Contains(number) || Array.BinarySearch(_stored, number) >= 0);

    public NetworkIdSet Add(NetworkId network) =>
        Contains(network) ? this : new(_stored, _added.Add(ToNumber(network)));

    public NetworkIdSet Remove(NetworkId network)
    {
        if (!Contains(network))
            return this;
        var number = ToNumber(network);
        return new(Array.FindAll(_stored, stored => stored != number), _added.Remove(number));
    }

    public IEnumerator<NetworkId> GetEnumerator() =>
        _stored.Concat(_added).Select(number => NetworkId.Parse(number.ToString("x32", null))).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static UInt128 ToNumber(NetworkId network) =>
        BinaryPrimitives.ReadUInt128BigEndian(Convert.FromHexString(network.Value));
}
