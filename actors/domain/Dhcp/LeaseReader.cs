using System.Numerics;
using System.Text;
using static System.Buffers.Binary.BinaryPrimitives;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Converts a server's reply to a lease. Malformed or unusable optional settings are omitted.</summary>
public static class LeaseReader
{
    /// <summary>A shorter lease could expire before it is journaled.</summary>
    private const uint MinLeaseSeconds = 4;

    /// <summary>The smallest MTU at which every IPv4 host must work (RFC 791).</summary>
    private const int MinMtu = 576;

    private const int MaxListLength = 32;
    private const int MaxDomainLength = 253;

    /// <summary>Returns why an offer or acknowledgement cannot be used, or null if it can.</summary>
    public static string? FindDefect(DhcpReply reply)
    {
        if (ReadPrefixLength(reply) is not { } length)
            return "it has no valid subnet mask";
        if (!IsHostAddress(reply.Address, Prefix.Create(reply.Address, length)) || reply.Address.IsLinkLocal)
            return "it is not a valid host address";
        if (reply.Address == reply.Server)
            return "it is the server's own address";
        return ReadTerm(reply, DateTimeOffset.UnixEpoch) is null
            ? $"its lease time is missing or shorter than {MinLeaseSeconds} s"
            : null;
    }

    /// <summary>Reads an acknowledgement for which <see cref="FindDefect"/> returns null.</summary>
    /// <param name="requestedAt">When the request was first sent. The lease time counts from then.</param>
    public static Lease Read(DhcpReply ack, DhcpIdentity client, DateTimeOffset requestedAt)
    {
        var address = new InterfaceAddress(ack.Address, ReadPrefixLength(ack)!.Value);
        var mtu = ack.GetOption(DhcpOption.Mtu) is [var high, var low] ? (high << 8) | low : 0;
        var options = new LeaseOptions(
            ReadRoutes(ack, address),
            mtu >= MinMtu ? mtu : null,
            [.. ReadAddresses(ack.GetOption(DhcpOption.DnsServers)).Where(IsUnicast).Distinct().Take(MaxListLength)],
            ReadSearchDomains(ack)
        );
        return new(client, address, options, ReadTerm(ack, requestedAt)!);
    }

    /// <summary>Reads the times of a lease, or returns null if the reply has no usable lease time.</summary>
    public static LeaseTerm? ReadTerm(DhcpReply ack, DateTimeOffset requestedAt)
    {
        if (ReadNumber(ack, DhcpOption.LeaseTime) is not (>= MinLeaseSeconds and var seconds))
            return null;
        var (t1, t2) = (ReadNumber(ack, DhcpOption.RenewalTime), ReadNumber(ack, DhcpOption.RebindingTime));
        var rebind = t2 > 1 && t2 < seconds ? t2.Value : seconds * 7L / 8;
        var renew = t1 > 1 && t1 <= rebind ? t1.Value : Math.Min(seconds / 2, rebind);
        var start = DateTimeOffset.FromUnixTimeMilliseconds(requestedAt.ToUnixTimeMilliseconds());
        return new(
            ack.Server,
            ack.SenderMac,
            start.AddSeconds(renew),
            start.AddSeconds(rebind),
            start.AddSeconds(seconds)
        );
    }

    private static uint? ReadNumber(DhcpReply reply, DhcpOption option) =>
        reply.GetOption(option) is { Length: 4 } value ? ReadUInt32BigEndian(value) : null;

    private static int? ReadPrefixLength(DhcpReply reply) =>
        ReadNumber(reply, DhcpOption.SubnetMask) is > 0 and var mask
        && BitOperations.PopCount(mask) + BitOperations.TrailingZeroCount(mask) == 32
            ? BitOperations.PopCount(mask)
            : null;

    private static bool IsUnicast(Ip address) => address.Low >> 24 is > 0 and < 224 && !address.IsLoopback;

    private static bool IsHostAddress(Ip address, Prefix subnet) =>
        IsUnicast(address) && (subnet.HostBits < 2 || (address != subnet.First && address != subnet.Last));

    private static List<Ip> ReadAddresses(ReadOnlySpan<byte> value) =>
        value.Length % 4 == 0 ? [.. value.ToArray().Chunk(4).Select(bytes => Ip.FromNetworkBytes(bytes))] : [];

    /// <summary>Reads the classless routes or, only if there are none, the router (RFC 3442).</summary>
    private static ImmutableArray<GivenRoute> ReadRoutes(DhcpReply ack, InterfaceAddress own)
    {
        var routes = ReadClasslessRoutes(ack.GetOption(DhcpOption.ClasslessRoutes));
        if (routes.Count == 0)
        {
            var everything = Prefix.Create(own.Address, 0);
            var routers = ReadAddresses(ack.GetOption(DhcpOption.Router)).Where(IsUnicast);
            routes.AddRange(routers.Select(router => new GivenRoute(everything, router)));
        }

        // The kernel would reject a second route to the connected subnet, and a next hop that is not a neighbour.
        return
        [
            .. routes
                .Where(r => r.Destination != own.Prefix && r.Via != own.Address)
                .Where(r => r.Via!.Value.IsUnspecified || IsHostAddress(r.Via.Value, own.Prefix))
                .DistinctBy(r => r.Destination)
                .OrderBy(r => !r.Via!.Value.IsUnspecified),
        ];
    }

    private static List<GivenRoute> ReadClasslessRoutes(ReadOnlySpan<byte> value)
    {
        var routes = new List<GivenRoute>();
        while (value is [var length, .. var rest])
        {
            var significant = (length + 7) / 8;
            if (length > 32 || rest.Length < significant + 4)
                return [];
            var destination = new byte[4];
            rest[..significant].CopyTo(destination);
            var via = Ip.FromNetworkBytes(rest.Slice(significant, 4));
            routes.Add(new(Prefix.Create(Ip.FromNetworkBytes(destination), length), via));
            value = rest[(significant + 4)..];
        }

        return routes;
    }

    /// <summary>Reads the search list or else the domain name. Omits names that are unsafe in resolv.conf.</summary>
    private static ImmutableArray<string> ReadSearchDomains(DhcpReply ack)
    {
        var list = ack.GetOption(DhcpOption.DomainSearch);
        var names = new List<string>();
        for (var next = 0; next < list.Length && ReadName(list, ref next) is { } name; )
            names.Add(name);
        if (names.Count == 0)
            names.AddRange(Encoding.Latin1.GetString(ack.GetOption(DhcpOption.DomainName)).TrimEnd('\0').Split(' '));
        return [.. names.Select(n => n.TrimEnd('.')).Where(IsDomain).Distinct().Take(MaxListLength)];
    }

    /// <summary>Reads a compressed name (RFC 1035) and moves past it, or returns null if it is malformed.</summary>
    private static string? ReadName(ReadOnlySpan<byte> list, ref int next)
    {
        const int Pointer = 0xC0;
        var name = new StringBuilder();
        var (position, start) = (next, next);
        while (position < list.Length && name.Length <= MaxDomainLength + 1)
        {
            int length = list[position++];
            var size = length >= Pointer ? 1 : length;
            if (position + size > list.Length)
                return null;
            next = Math.Max(next, position + size);
            if (length == 0)
                return name.ToString();
            if (length < Pointer)
            {
                name.Append(Encoding.Latin1.GetString(list.Slice(position, length))).Append('.');
                position += length;
                continue;
            }

            position = ((length - Pointer) << 8) | list[position];
            if (position >= start)
                return null; // Only pointers to earlier names are valid, which also rules out loops.
            start = position;
        }

        return null;
    }

    private static bool IsDomain(string name) =>
        name.Length <= MaxDomainLength
        && name.Split('.')
            .All(label =>
                label.Length is > 0 and < 64 && label.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            );
}
