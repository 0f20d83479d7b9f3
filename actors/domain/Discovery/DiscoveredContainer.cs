using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Domain.Discovery;

/// <summary>
/// What a reverse proxy or scraper needs to know about a container. Labels can hold secrets, so these facts are not
/// journaled and appear only on the discovery socket.
/// </summary>
/// <param name="Id">The container's full ID.</param>
/// <param name="Health">The result of its health check, or empty if it has none.</param>
/// <param name="Ports">The exposed ports, such as <c>80/tcp</c>.</param>
public sealed record DiscoveredContainer(
    string Id,
    string Name,
    string Health,
    ImmutableArray<string> Ports,
    ImmutableSortedDictionary<string, string> Labels
)
{
    /// <summary>The size limit. A larger container is omitted, because a missing label could remove a login.</summary>
    public const int MaxBytes = 16 * 1024;

    public const string ProjectLabel = "com.docker.compose.project";
    public const string ServiceLabel = "com.docker.compose.service";

    /// <summary>Lists the keys of further labels whose values a proxy needs, separated by commas.</summary>
    private const string SharingLabel = "ipvland.discovery";

    private const byte KeySuffix = (byte)'d';
    private const int FixedFields = 4;

    private static readonly string[] Prefixes = ["traefik.", "prometheus.", "caddy.", "caddy_"];

    public bool IsTooLarge => Fields.Sum(text => sizeof(ushort) + Encoding.UTF8.GetByteCount(text)) > MaxBytes;

    private IEnumerable<string> Fields =>
        [Id, Name, Health, string.Join(' ', Ports), .. Labels.SelectMany(l => new[] { l.Key, l.Value })];

    /// <summary>
    /// Selects the labels to replicate, or returns null if the container has none for these tools. Other labels may be
    /// secrets, so they lose their values unless the container lists them.
    /// </summary>
    public static ImmutableSortedDictionary<string, string>? SelectLabels(IReadOnlyDictionary<string, string> all)
    {
        var listed = all.GetValueOrDefault(SharingLabel, "").Split(',', StringSplitOptions.TrimEntries);
        return all.Keys.Any(IsShared)
            ? all.ToImmutableSortedDictionary(l => l.Key, l => IsNeeded(l.Key) ? l.Value : "", StringComparer.Ordinal)
            : null;

        bool IsNeeded(string key) => IsShared(key) || key is ProjectLabel or ServiceLabel || listed.Contains(key);
    }

    /// <summary>Returns the key of an endpoint's item in its host's endpoint feed.</summary>
    public static Octets GetKey(EndpointId endpoint) =>
        Octets.Wrap([.. Convert.FromHexString(endpoint.Value), KeySuffix]);

    /// <summary>Returns the endpoint that an item describes, or null if the item is of another kind.</summary>
    public static EndpointId? ReadEndpoint(Octets key) =>
        key.Length == DirectoryItems.IdBytes + 1 && key.Span[^1] == KeySuffix
            ? EndpointId.Parse(Convert.ToHexStringLower(key.Span[..^1]))
            : null;

    /// <returns>The container, or null if the value is malformed.</returns>
    public static DiscoveredContainer? Decode(ReadOnlySpan<byte> value)
    {
        var fields = new List<string>();
        while (BinaryPrimitives.TryReadUInt16BigEndian(value, out var size) && value.Length >= sizeof(ushort) + size)
        {
            fields.Add(Encoding.UTF8.GetString(value.Slice(sizeof(ushort), size)));
            value = value[(sizeof(ushort) + size)..];
        }

        if (!value.IsEmpty || fields.Count % 2 != 0 || fields is not [var id, var name, var health, var ports, ..])
            return null;
        var labels = ImmutableSortedDictionary
            .Create<string, string>(StringComparer.Ordinal)
            .SetItems(fields.Skip(FixedFields).Chunk(2).Select(pair => KeyValuePair.Create(pair[0], pair[1])));
        return new(id, name, health, [.. ports.Split(' ', StringSplitOptions.RemoveEmptyEntries)], labels);
    }

    /// <summary>Encodes a container that is not too large, as texts that each follow their 16-bit length.</summary>
    public Octets Encode()
    {
        var value = new ArrayBufferWriter<byte>();
        foreach (var bytes in Fields.Select(Encoding.UTF8.GetBytes))
            value.Write<byte>([(byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes]);
        return Octets.CopyFrom(value.WrittenSpan);
    }

    public bool Equals(DiscoveredContainer? other) => other is not null && Fields.SequenceEqual(other.Fields);

    public override int GetHashCode() => Id.GetHashCode(StringComparison.Ordinal);

    /// <summary>Omits the labels, so that they cannot reach a log.</summary>
    public override string ToString() => Name;

    /// <summary>Returns whether a label is for these tools. Traefik ignores the case of its prefix.</summary>
    public static bool IsShared(string key) =>
        key == "caddy" || Array.Exists(Prefixes, prefix => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
