using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Daemon.Config;

/// <summary>Declares the settings for address allocation and routing.</summary>
internal static class NetworkKeys
{
    public static SettingGroup Group { get; } = new("Addresses and routing");

    public static Setting<TimeSpan> Cooldown { get; } =
        Group.Add(
            "addresses.cooldown",
            SettingTypes.Duration,
            defaultText: "30s",
            "Delay before a released address can be allocated automatically again."
        );

    public static Setting<TimeSpan> BlockCooldown { get; } =
        Group.Add(
            "addresses.block-cooldown",
            SettingTypes.Duration,
            defaultText: "60s",
            """
            Delay before another host can claim a released block. Requests for a specific address skip the delay,
            unless the block was reclaimed by `ipvlanctl cluster forget`; then it always applies and is at least 30
            s. Only the value on the registry host is used.
            """
        );

    public static Setting<ImmutableArray<SubnetPool>> Pools { get; } =
        Group.Add(
            "addresses.pools",
            new SettingType<ImmutableArray<SubnetPool>>("list of pools", value =>
                [.. value.AsList().Select(ParsePool)]
            ),
            defaultText: null,
            """
            Default pools for networks created without a subnet. Each entry is a prefix and the prefix length of its
            subnets: `["10.64.0.0/12 size 18", "fd12:3456:789a::/48 size 64"]`. Subnets that overlap a network, or a
            route, address or name server of the creating host, are skipped. If empty, IPv4 uses "10.64.0.0/12 size
            18" and "172.16.0.0/16 size 20", which avoid the Docker and Kubernetes defaults, and IPv6 uses a
            host-specific /48 (RFC 4193) with size 64.
            """
        );

    public static Setting<int> BgpTable { get; } =
        Group.Add(
            "bgp.table",
            SettingTypes
                .Number(0, int.MaxValue)
                .Require(
                    table => !BlockAnnouncements.IsReservedTable((uint)table),
                    "is reserved by the kernel (253 to 255). Use another table, or 0 for none."
                ),
            defaultText: "4213",
            """
            Kernel routing table that exports this host's L3 address blocks to a BGP daemon. It is not used for
            forwarding. 0 disables it. Generate the BGP daemon's configuration with `ipvlanctl bgp config`.
            """
        );

    public static Setting<BetweenRacks> BetweenRacks { get; } =
        Group.Add(
            "fabric.between-racks",
            SettingTypes.Choice<BetweenRacks>(),
            defaultText: "tunnel",
            """
            How L3 networks carry traffic between hosts on different L2 segments, such as two racks connected by a
            router. `tunnel` uses unencrypted VXLAN between the hosts' `cluster.bind` addresses. `routed` sends it
            to the router, which must have the routes (see `ipvlanctl bgp config`). `off` does not connect the
            segments. A network can override this with `-o between_racks=`.
            """
        );

    public static Setting<int> TunnelPort { get; } =
        Group.Add(
            "fabric.port",
            SettingTypes.Number(1, ushort.MaxValue),
            defaultText: "4055",
            "UDP port for VXLAN tunnels. Must be the same on every host."
        );

    public static Setting<int> EncryptionPort { get; } =
        Group.Add(
            "fabric.encryption-port",
            SettingTypes.Number(1, ushort.MaxValue),
            defaultText: "4056",
            "UDP port on which this host receives the WireGuard packets of encrypted networks."
        );

    private static SubnetPool ParsePool(string text) =>
        SubnetPool.TryParse(text, out var pool)
            ? pool.Value
            : throw new ConfigException(
                $"{Pools}: invalid pool '{text}'. Specify a prefix and a subnet length, such as "
                    + "'10.64.0.0/12 size 18'.",
                Pools
            );
}
