namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Represents each requested address as a prefix. A single address requests exactly that address, and a subnet requests
/// any address in it. A /0 requests any address of the family, and is skipped if the network lacks that family.
/// </summary>
public static class RequestedAddresses
{
    private static readonly Prefix AnyV4 = Prefix.Parse("0.0.0.0/0");
    private static readonly Prefix AnyV6 = Prefix.Parse("::/0");

    /// <summary>Requests one address from each of the network's families.</summary>
    public static ImmutableArray<Prefix> OnePerFamily(Ip? ipv4, Ip? ipv6) =>
        [ForFamily(IpFamily.V4, ipv4), ForFamily(IpFamily.V6, ipv6)];

    public static Prefix ForFamily(IpFamily family, Ip? address) =>
        address is { } ip ? Prefix.Single(ip)
        : family == IpFamily.V4 ? AnyV4
        : AnyV6;

    /// <summary>Returns the requests that the given addresses do not satisfy.</summary>
    public static ImmutableArray<Prefix> GetUnsatisfied(
        ImmutableArray<Prefix> requests,
        ImmutableArray<InterfaceAddress> addresses
    ) => [.. requests.Where(w => !w.IsDefault && !addresses.Any(a => w.Contains(a.Address)))];

    /// <summary>Gives each address the length of the prefix that contains it, if there is one.</summary>
    public static ImmutableArray<InterfaceAddress> WithPrefixLengths(
        ImmutableArray<InterfaceAddress> addresses,
        ImmutableArray<Prefix> prefixes
    ) =>
        prefixes.IsEmpty
            ? addresses
            :
            [
                .. addresses.Select(a =>
                    prefixes
                        .Where(p => p.Contains(a.Address))
                        .Select(p => a with { PrefixLength = p.Length })
                        .FirstOrDefault(a)
                ),
            ];

    /// <summary>Formats a request, omitting the prefix length of a single address.</summary>
    public static string Format(Prefix request) => request.IsSingle ? request.First.ToString() : request.ToString();
}
