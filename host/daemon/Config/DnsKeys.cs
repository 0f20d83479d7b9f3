namespace IpvlanActors.Daemon.Config;

/// <summary>The ipvland.dns settings.</summary>
/// <param name="Addresses">The host's addresses on which to serve the zone. Containers do not need any.</param>
/// <param name="RateLimit">The number of queries per second from each client, or 0 for no limit.</param>
public sealed record DnsSettings(ImmutableArray<Ip> Addresses, int Port, int RateLimit)
{
    public static DnsSettings Off { get; } = new([], 0, 0);

    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static DnsSettings Read(SettingValues config) =>
        new(config.Get(DnsKeys.Bind), config.Get(DnsKeys.Port), config.Get(DnsKeys.RateLimit));
}

/// <summary>Declares the settings of the DNS server.</summary>
internal static class DnsKeys
{
    private const int MaxAddresses = 8;

    public static SettingGroup Group { get; } = new("DNS");

    public static Setting<ImmutableArray<Ip>> Bind { get; } =
        Group.Add(
            "dns.bind",
            new SettingType<ImmutableArray<Ip>>($"list of up to {MaxAddresses} IP addresses", ParseAddresses),
            defaultText: null,
            """
            Addresses on which to serve the zone ipvland.internal over UDP and TCP, such as "127.0.0.153" for this
            host's programs, or a LAN address for the LAN's resolver. Anyone who can reach an address can look up
            containers. If empty, only containers in networks with `dns=on` are served.
            """
        );

    public static Setting<int> Port { get; } =
        Group.Add(
            "dns.port",
            SettingTypes.Number(1, ushort.MaxValue),
            defaultText: "53",
            "UDP and TCP port for `dns.bind`. Containers always use port 53."
        );

    public static Setting<int> RateLimit { get; } =
        Group.Add(
            "dns.rate-limit",
            SettingTypes.Number(0, 1_000_000),
            defaultText: "10000",
            """
            Maximum number of queries per second from one container or client address. Further queries are dropped.
            0 disables the limit.
            """
        );

    private static ImmutableArray<Ip> ParseAddresses(SettingValue value)
    {
        var items = value.AsList();
        return items.Count <= MaxAddresses
            ? [.. items.Select(item => ParseAddress(value, item)).Distinct()]
            : throw value.Invalid($"has {items.Count} addresses. List at most {MaxAddresses}.");
    }

    /// <summary>Rejects wildcards, because such a socket may respond from the wrong address.</summary>
    private static Ip ParseAddress(SettingValue value, string item) =>
        !Ip.TryParse(item, out var address)
            ? throw value.Invalid($"contains '{item}', which is not an IP address. Set the port in {Port}.")
        : address.IsUnspecified || address.IsMulticast || address is { IsV6: true, IsLinkLocal: true }
            ? throw value.Invalid(
                $"contains {item}, which is a wildcard, multicast or link-local address. List this host's addresses."
            )
        : address;
}
