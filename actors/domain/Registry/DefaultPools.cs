using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;

namespace IpvlanActors.Domain.Registry;

/// <summary>A prefix that default subnets are cut from, written <c>10.64.0.0/12 size 18</c>.</summary>
/// <param name="Size">The prefix length of the subnets.</param>
public readonly record struct SubnetPool(Prefix Base, int Size)
{
    public static bool TryParse(string? text, [NotNullWhen(true)] out SubnetPool? pool)
    {
        pool =
            text?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var prefix, "size", var length]
            && Prefix.TryParseExact(prefix, out var basePrefix)
            && int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var size)
            && IsValidSize(basePrefix, size)
                ? new(basePrefix, size)
                : null;
        return pool is not null;
    }

    /// <summary>Returns whether such subnets fit into the prefix, with room for a gateway and one container.</summary>
    public static bool IsValidSize(Prefix basePrefix, int size) =>
        size >= basePrefix.Length && size <= basePrefix.First.BitWidth - 2;

    public override string ToString() => $"{Base} size {Size}";
}

/// <summary>The pools that supply subnets to networks created without one.</summary>
public sealed record DefaultPools(ValueList<SubnetPool> All)
{
    /// <summary>
    /// The built-in pools. They avoid the defaults of Docker bridges (172.17.0.0 to 172.31.255.255 and 192.168.0.0/16),
    /// Swarm (from 10.0.0.0), Podman (from 10.89.0.0) and Kubernetes (10.96.0.0/12 and 10.244.0.0/16).
    /// </summary>
    public static DefaultPools Standard { get; } =
        new([new(Prefix.Parse("10.64.0.0/12"), 18), new(Prefix.Parse("172.16.0.0/16"), 20)]);

    /// <summary>
    /// Returns the configured pools plus defaults for any missing family. The IPv6 default is specific to the host.
    /// </summary>
    public static DefaultPools Create(HostId host, ImmutableArray<SubnetPool> configured) =>
        new([
            .. configured,
            .. configured.Any(p => p.Base.Family == IpFamily.V4) ? [] : Standard.All,
            .. configured.Any(p => p.Base.Family == IpFamily.V6) ? [] : new[] { CreateUniqueLocalPool(host) },
        ]);

    /// <summary>
    /// The first subnet that overlaps none of <paramref name="taken"/> (networks, addresses, routes, name servers).
    /// </summary>
    /// <param name="isTaken">An additional overlap check for each candidate.</param>
    public Prefix? FindFirstFree(IpFamily family, IReadOnlyCollection<Prefix> taken, Func<Prefix, bool>? isTaken = null)
    {
        foreach (var pool in All.Where(p => p.Base.Family == family))
        {
            for (var candidate = pool.Base.GetSubnet(pool.Size, 0); ; )
            {
                var overlapping = taken.Where(candidate.Overlaps).ToList();
                if (overlapping.Count == 0 && isTaken?.Invoke(candidate) != true)
                    return candidate;

                // Skip a larger prefix in one step, because it can contain up to 2^62 small IPv6 subnets.
                var last = overlapping.Append(candidate).Max(p => p.Last);
                if (last >= pool.Base.Last)
                    break;
                candidate = Prefix.Create(last.Offset(1), pool.Size);
            }
        }

        return null;
    }

    /// <summary>Returns the pools that can supply subnets of this prefix length, cut to it.</summary>
    public DefaultPools WithSize(int size) =>
        new([.. All.Where(p => SubnetPool.IsValidSize(p.Base, size)).Select(p => p with { Size = size })]);

    public string FormatSizeError(IpFamily family, int? size) =>
        $"no address pool ({string.Join(", ", All.Where(p => p.Base.Family == family).Select(p => p.Base))}) can "
        + $"supply a /{size} subnet with room for a container. Request another size, or name a subnet.";

    /// <summary>Returns whether the pools could have supplied the subnet.</summary>
    public bool Contains(Prefix subnet) => All.Any(p => p.Size == subnet.Length && p.Base.Contains(subnet));

    public string FormatExhaustedError(IpFamily family) =>
        $"all predefined address pools ({string.Join(", ", All.Where(p => p.Base.Family == family))}) are in use by "
        + "networks, routes, addresses or name servers. Specify --subnet, or configure other pools in "
        + "ipvland.addresses.pools.";

    /// <summary>
    /// Derives a unique local /48 in fd00::/8 (RFC 4193). The 40-bit global ID comes from the host ID, which is random
    /// and stable.
    /// </summary>
    private static SubnetPool CreateUniqueLocalPool(HostId host)
    {
        const int Site = 48,
            Subnet = 64;
        ReadOnlySpan<byte> random = SHA256.HashData(host.Value.ToByteArray(bigEndian: true)).AsSpan(0, 5);
        var high = 0xfdUL;
        foreach (var octet in random)
            high = (high << 8) | octet;
        return new(Prefix.Create(Ip.FromBits(high << 16, 0, IpFamily.V6), Site), Subnet);
    }
}
