using System.Globalization;

namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>An address that one ready container at a time has in addition to its own.</summary>
/// <param name="Port">The port on which a ready container listens, or null for any.</param>
/// <param name="Member">The name, or the label as <c>KEY=VALUE</c>, of the containers that can have it.</param>
public sealed record ServiceAddress(Ip Address, ushort? Port, string Member);

/// <summary>Declares the <c>service_address</c> option, a list of <c>ADDRESS[:PORT]@MEMBER</c>.</summary>
public static class ServiceAddressOption
{
    public const string Key = "service_address";

    /// <summary>Starts the names in <see cref="SubnetSpec.Reserved"/> that stand for service addresses.</summary>
    internal const string ReservationPrefix = Key + "=";

    /// <summary>Each address costs its members five probes per second.</summary>
    private const int MaxAddresses = 32;

    private const int MaxMemberLength = 253;

    public static NetworkOption Option { get; } =
        new(Key, "Addresses that move between the ready containers with a name or label, separated by commas")
        {
            Effect = ChangeEffect.Immediate,
            Placeholder = "IP[:PORT]@NAME",
            DefaultText = "none",
            ValidateText = (_, value) => CheckSyntax(value),
        };

    public static ImmutableArray<ServiceAddress> GetAll(NetworkSpec? spec) => spec is null ? [] : Read(spec.Options);

    /// <summary>Returns whether hosts reach a network's service addresses by routes, and not by ARP or NDP.</summary>
    public static bool IsRouted(NetworkSpec spec) => spec is { IsRouted: true, HasNat: false };

    /// <summary>Keeps the addresses from being allocated, in the same way as auxiliary addresses.</summary>
    internal static ImmutableArray<SubnetSpec> Reserve(
        ImmutableArray<SubnetSpec> subnets,
        ImmutableSortedDictionary<string, string> options
    ) =>
        [
            .. subnets.Select(subnet =>
                subnet with
                {
                    Reserved = subnet.Reserved.SetItems(
                        Read(options)
                            .Where(s => subnet.Prefix.Contains(s.Address))
                            .Select(s => KeyValuePair.Create(ReservationPrefix + s.Address, s.Address))
                    ),
                }
            ),
        ];

    internal static IEnumerable<Refusal> Check(
        NetworkRequest request,
        ParentChoice parents,
        ImmutableArray<SubnetSpec> subnets
    )
    {
        if (request.Options.GetValueOrDefault(Key) is not { } value)
            yield break;
        if (request.Internal || parents.IsNone || parents.InContainer)
            yield return Refuse(value, "it requires a parent on the host, and a network that is not --internal");
        foreach (var service in Read(request.Options))
        {
            if (FindProblem(service.Address, request.Options, subnets) is { } problem)
                yield return Refuse(value, problem);
        }
    }

    /// <summary>
    /// Refuses an address that another network lists. Disjoint subnets do not rule that out, because with NAT, DHCP or
    /// SLAAC the address is outside them.
    /// </summary>
    /// <param name="current">The definition before an update, whose addresses are not checked again, or null.</param>
    internal static Refusal? CheckUnique(NetworkSpec spec, NetworkSpec? current, IEnumerable<NetworkSpec> others)
    {
        var added = GetAll(spec).Select(s => s.Address).Except(GetAll(current).Select(s => s.Address)).ToHashSet();
        foreach (var other in added.Count > 0 ? others : [])
        {
            if (GetAll(other).FirstOrDefault(s => added.Contains(s.Address)) is { } taken)
            {
                return new(
                    RefusalCodes.AddressInUse,
                    $"{taken.Address} is already a service address of network {other.Name}. Choose another address, "
                        + "or remove it there first."
                );
            }
        }

        return null;
    }

    private static string? FindProblem(
        Ip address,
        ImmutableSortedDictionary<string, string> options,
        ImmutableArray<SubnetSpec> subnets
    )
    {
        var subnet = subnets.FirstOrDefault(s => s.Prefix.Contains(address));
        if (NetworkOptions.Nat.IsEnabled(options))
        {
            return subnet is null
                ? null
                : $"{address} is in the network's subnet {subnet.Prefix}. With NAT, use a free address of the LAN";
        }

        if (subnet is null && LanAddressing.IsUsed(options, address.Family))
            return null;
        if (subnet?.IsUsable(address) != true)
            return $"{address} is not a usable address of any --subnet. Choose one that is";
        var purpose = HostAddressOption.GetAll(options).Contains(address)
            ? "a host's address"
            : subnet.DescribeReservation(address);
        return purpose is null ? null : $"{address} is reserved as {purpose}. Choose another address";
    }

    private static Refusal? CheckSyntax(string value)
    {
        var entries = value.Split(',').Select(Parse).ToList();
        if (entries.Contains(null))
        {
            return Refuse(
                value,
                "write each entry as IP@NAME, IP:PORT@NAME or [IPV6]:PORT@NAME, with a unicast address and a "
                    + "container's name or a label as KEY=VALUE. To remove the option, use --opt-rm"
            );
        }

        if (entries.Count > MaxAddresses)
            return Refuse(value, $"it has {entries.Count} addresses. Use at most {MaxAddresses} in a network");
        return entries.DistinctBy(e => e!.Address).Count() < entries.Count
            ? Refuse(value, "an address is listed twice. Give each service its own")
            : null;
    }

    private static ImmutableArray<ServiceAddress> Read(ImmutableSortedDictionary<string, string> options) =>
        options.GetValueOrDefault(Key) is { } value ? [.. value.Split(',').Select(Parse).OfType<ServiceAddress>()] : [];

    private static ServiceAddress? Parse(string text)
    {
        if (text.Split('@', StringSplitOptions.TrimEntries) is not [var target, var member] || !IsMember(member))
            return null;
        var (host, port) = (target.Split("]:"), target.Split(':')) switch
        {
            ([['[', .. var address], var number], _) => (address, number),
            ([['[', .. var address, ']']], _) => (address, null),
            (_, [var address, var number]) => (address, number),
            _ => (target, null),
        };
        if (!Ip.TryParse(host, out var ip) || ip.IsUnspecified || ip.IsLoopback || ip.IsMulticast || ip.IsLinkLocal)
            return null;
        if (port is null)
            return new(ip, null, member);
        return ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value > 0
            ? new(ip, value, member)
            : null;
    }

    private static bool IsMember(string text) =>
        text.Length is > 0 and <= MaxMemberLength
        && char.IsAsciiLetterOrDigit(text[0])
        && text.Split('=') is { Length: <= 2 } parts
        && text.All(c =>
            char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-' or '=' || (c == '/' && parts is [_, _])
        );

    private static Refusal Refuse(string value, string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option {Key}={value}: {reason}.");
}
