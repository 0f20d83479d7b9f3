using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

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
    public static ImmutableArray<Prefix> OfEachFamily(Ip? wanted4, Ip? wanted6) =>
        [Of(IpFamily.V4, wanted4), Of(IpFamily.V6, wanted6)];

    public static Prefix Of(IpFamily family, Ip? wanted) =>
        wanted is { } ip ? Prefix.Single(ip)
        : family == IpFamily.V4 ? AnyV4
        : AnyV6;

    /// <summary>Returns the requests that the given addresses do not satisfy.</summary>
    public static ImmutableArray<Prefix> Unmet(
        ImmutableArray<Prefix> wishes,
        ImmutableArray<InterfaceAddress> addresses
    ) => [.. wishes.Where(w => !w.IsDefault && !addresses.Any(a => w.Contains(a.Address)))];

    /// <summary>Formats a request, omitting the prefix length of a single address.</summary>
    public static string Words(Prefix wish) => wish.IsSingle ? wish.First.ToString() : wish.ToString();
}
