using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>Encodes and parses the items of a host's endpoint feed.</summary>
/// <remarks>
/// An endpoint's key is its 16-byte ID. Its value is a sequence of fields, each consisting of a tag byte, a length byte
/// and the data. A runtime's name for a network has the network's ID and the byte 'n' as its key, and UTF-8 text as its
/// value. Readers skip unknown keys and tags, so later versions can add both. The directory parses an item on every
/// lookup instead of keeping objects, which would take several times the memory.
/// </remarks>
public static class DirectoryItems
{
    internal const int IdBytes = 16;
    internal const int FieldHeaderBytes = 2;
    private const int RoleHeaderBytes = sizeof(long) + 1;
    private const byte NetworkNameSuffix = (byte)'n';

    /// <summary>The field tags. Hosts of different versions exchange these values.</summary>
    internal enum Tag : byte
    {
        Network = 1,
        Joined = 2,

        /// <summary>Omitted if the name is the short form of the ID.</summary>
        Name = 3,

        /// <summary>The address in network byte order, then the prefix length. Repeated.</summary>
        Address = 4,
        Runtime = 5,
        Container = 6,
        ContainerId = 7,
        RuntimeNetwork = 8,
        Alias = 9,
        Service = 10,
        Project = 11,
        Pod = 12,
        Namespace = 13,
        Degraded = 14,

        /// <summary>Encoded like <see cref="Address"/>. Repeated.</summary>
        SecondaryAddress = 15,

        /// <summary><c>KEY=VALUE</c>. Repeated.</summary>
        Label = 16,
        PodUid = 17,
        Health = 18,

        /// <summary>The endpoint's <see cref="Health"/> keeps it from being ready.</summary>
        Unhealthy = 19,

        /// <summary>A 64-bit claim, a byte for readiness, and a service address. Repeated.</summary>
        ServiceRole = 20,

        /// <summary>As text.</summary>
        Mac = 21,

        /// <summary>A published port as text. Repeated.</summary>
        Port = 22,
    }

    public static FeedChange Put(DirectoryEntry entry)
    {
        var (value, names) = (new ArrayBufferWriter<byte>(), entry.Names);
        Write(value, Tag.Network, Convert.FromHexString(entry.Network.Value));
        if (entry.IsJoined)
            Write(value, Tag.Joined, []);
        if (entry.IsDegraded)
            Write(value, Tag.Degraded, []);
        WriteText(value, Tag.Name, entry.Name == entry.Endpoint.Short ? "" : entry.Name);
        WriteAddresses(value, Tag.Address, entry.Addresses);
        WriteAddresses(value, Tag.SecondaryAddress, entry.SecondaryAddresses);
        WriteText(value, Tag.Runtime, names.Runtime);
        WriteText(value, Tag.Container, names.Container);
        WriteText(value, Tag.ContainerId, names.ContainerId);
        WriteText(value, Tag.RuntimeNetwork, names.Network);
        foreach (var alias in names.Aliases)
            WriteText(value, Tag.Alias, alias);
        WriteText(value, Tag.Service, names.Service);
        WriteText(value, Tag.Project, names.Project);
        WriteText(value, Tag.Pod, names.Pod);
        WriteText(value, Tag.Namespace, names.Namespace);
        foreach (var label in names.Labels)
            WriteText(value, Tag.Label, label);
        WriteText(value, Tag.PodUid, names.PodUid ?? "");
        WriteText(value, Tag.Mac, entry.Mac);
        foreach (var port in entry.Ports)
            WriteText(value, Tag.Port, port);
        WriteText(value, Tag.Health, entry.Health);
        if (!DirectoryEntry.IsHealthy(entry.Health))
            Write(value, Tag.Unhealthy, []);
        foreach (var role in entry.Services)
            WriteRole(value, role);
        return new(Drop(entry.Endpoint).Key, Octets.CopyFrom(value.WrittenSpan));
    }

    public static FeedChange Drop(EndpointId endpoint) => new(Octets.Wrap(Convert.FromHexString(endpoint.Value)), null);

    /// <param name="name">The container runtime's name for the network, or null to withdraw it.</param>
    public static FeedChange SetNetworkName(NetworkId network, string? name) =>
        new(
            Octets.Wrap([.. Convert.FromHexString(network.Value), NetworkNameSuffix]),
            name is null ? null : Octets.Wrap(Encoding.UTF8.GetBytes(name))
        );

    /// <summary>Returns the network that an item names, or null if the item is of another kind.</summary>
    public static NetworkId? ReadNamedNetwork(Octets key) =>
        key.Length == IdBytes + 1 && key.Span[^1] == NetworkNameSuffix
            ? NetworkId.Parse(Convert.ToHexStringLower(key.Span[..IdBytes]))
            : null;

    /// <summary>Returns the endpoint in an item, or null if the item is malformed or of another kind.</summary>
    public static DirectoryEntry? ReadEntry(HostId host, FeedItem item)
    {
        if (item.Key.Length != IdBytes)
            return null;
        var (isJoined, isDegraded, network) = (false, false, (NetworkId?)null);
        var addresses = ImmutableArray<InterfaceAddress>.Empty;
        var secondary = ImmutableArray<InterfaceAddress>.Empty;
        var aliases = ImmutableArray<string>.Empty;
        var labels = ImmutableArray<string>.Empty;
        var ports = ImmutableArray<string>.Empty;
        var services = ImmutableArray<ServiceRole>.Empty;
        var texts = new string?[(int)Tag.Mac + 1];
        for (var rest = item.Value.Span; !rest.IsEmpty; rest = rest[(FieldHeaderBytes + rest[1])..])
        {
            if (rest.Length < FieldHeaderBytes || rest.Length < FieldHeaderBytes + rest[1])
                return null;
            var data = rest.Slice(FieldHeaderBytes, rest[1]);
            switch ((Tag)rest[0])
            {
                case Tag.Network when data.Length == IdBytes:
                    network = NetworkId.Parse(Convert.ToHexStringLower(data));
                    break;
                case Tag.Address when ReadAddress(data) is { } address:
                    addresses = addresses.Add(address);
                    break;
                case Tag.SecondaryAddress when ReadAddress(data) is { } address:
                    secondary = secondary.Add(address);
                    break;
                case Tag.Network or Tag.Address:
                    return null;
                case Tag.Joined:
                    isJoined = true;
                    break;
                case Tag.Degraded:
                    isDegraded = true;
                    break;
                case Tag.ServiceRole when data.Length - RoleHeaderBytes is 4 or 16:
                    services = services.Add(ReadRole(data));
                    break;
                case Tag.Alias:
                    aliases = aliases.Add(Encoding.UTF8.GetString(data));
                    break;
                case Tag.Label:
                    labels = labels.Add(Encoding.UTF8.GetString(data));
                    break;
                case Tag.Port:
                    ports = ports.Add(Encoding.UTF8.GetString(data));
                    break;
                case <= Tag.Namespace or Tag.PodUid or Tag.Health or Tag.Mac:
                    texts[rest[0]] = Encoding.UTF8.GetString(data);
                    break;
            }
        }

        if (network is null)
            return null;
        var id = EndpointId.Parse(Convert.ToHexStringLower(item.Key.Span));
        var names = new EndpointNames
        {
            Runtime = GetText(Tag.Runtime),
            Container = GetText(Tag.Container),
            ContainerId = GetText(Tag.ContainerId),
            Network = GetText(Tag.RuntimeNetwork),
            Aliases = aliases,
            Labels = labels,
            Service = GetText(Tag.Service),
            Project = GetText(Tag.Project),
            Pod = GetText(Tag.Pod),
            PodUid = texts[(int)Tag.PodUid],
            Namespace = GetText(Tag.Namespace),
        };
        return new(host, id, network.Value, texts[(int)Tag.Name] ?? id.Short, names, addresses, isJoined)
        {
            IsDegraded = isDegraded,
            Mac = GetText(Tag.Mac),
            Ports = ports,
            Health = GetText(Tag.Health),
            SecondaryAddresses = secondary,
            Services = services,
        };

        string GetText(Tag tag) => texts[(int)tag] ?? "";
    }

    private static ServiceRole ReadRole(ReadOnlySpan<byte> data) =>
        new(
            Ip.FromNetworkBytes(data[RoleHeaderBytes..]),
            BinaryPrimitives.ReadInt64BigEndian(data),
            data[sizeof(long)] != 0
        );

    private static void WriteRole(ArrayBufferWriter<byte> value, ServiceRole role)
    {
        Span<byte> bytes = stackalloc byte[RoleHeaderBytes + IdBytes];
        BinaryPrimitives.WriteInt64BigEndian(bytes, role.Claim);
        bytes[sizeof(long)] = role.IsReady ? (byte)1 : (byte)0;
        var length = role.Address.WriteNetworkBytes(bytes[RoleHeaderBytes..]);
        Write(value, Tag.ServiceRole, bytes[..(RoleHeaderBytes + length)]);
    }

    private static InterfaceAddress? ReadAddress(ReadOnlySpan<byte> data) =>
        data.Length is 5 or 17 && data[^1] <= (data.Length - 1) * 8
            ? new(Ip.FromNetworkBytes(data[..^1]), data[^1])
            : null;

    private static void WriteAddresses(
        ArrayBufferWriter<byte> value,
        Tag tag,
        ImmutableArray<InterfaceAddress> addresses
    )
    {
        Span<byte> bytes = stackalloc byte[IdBytes + 1];
        foreach (var address in addresses)
        {
            var length = address.Address.WriteNetworkBytes(bytes);
            bytes[length] = (byte)address.PrefixLength;
            Write(value, tag, bytes[..(length + 1)]);
        }
    }

    /// <summary>Omits empty text. Only a name from a journal that predates the limits can need truncating.</summary>
    private static void WriteText(ArrayBufferWriter<byte> value, Tag tag, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        if (bytes.Length > 0)
            Write(value, tag, bytes.AsSpan(0, Math.Min(bytes.Length, byte.MaxValue)));
    }

    private static void Write(ArrayBufferWriter<byte> value, Tag tag, ReadOnlySpan<byte> data)
    {
        value.Write<byte>([(byte)tag, (byte)data.Length]);
        value.Write(data);
    }
}
