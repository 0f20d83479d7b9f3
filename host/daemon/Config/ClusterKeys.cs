using System.Globalization;
using System.Net;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Config;

/// <summary>Declares the settings for cluster membership, probes and the registry.</summary>
internal static class ClusterKeys
{
    public static SettingGroup Group { get; } = new("Cluster and registry");

    public static Setting<string> Advertise { get; } =
        Group.Add(
            "cluster.advertise",
            SettingTypes.Text,
            defaultText: "",
            """
            Address or interface that `ipvlanctl cluster init` and `cluster join` use if `--advertise` is omitted.
            Detected if empty. After either command, `cluster.bind`, `cluster.seeds`, `cluster.registry` and the TLS
            files are set automatically.
            """
        );

    public static Setting<string?> JoinFile { get; } =
        Group.Add(
            "cluster.join-file",
            SettingTypes.Optional(SettingTypes.FilePath),
            defaultText: "",
            """
            File with a cluster host's address and a join token, separated by a space, for unattended installation.
            The host joins as soon as the file exists, and allocates no addresses until it has joined or run
            `ipvlanctl cluster init`.
            """
        );

    public static Setting<IPAddress> Bind { get; } =
        Group.Add(
            "cluster.bind",
            SettingTypes.Address,
            defaultText: "127.0.0.1",
            """
            Address to listen on for other hosts. A non-loopback address requires `security.tls` or
            `security.insecure-remoting`.
            """
        );

    public static Setting<int> Port { get; } =
        Group.Add(
            "cluster.port",
            SettingTypes.Port,
            defaultText: "4053",
            "TCP port for cluster traffic. 0 selects a free port and is valid only for a standalone host."
        );

    public static Setting<IReadOnlyList<string>> Seeds { get; } =
        Group.Add(
            "cluster.seeds",
            new SettingType<IReadOnlyList<string>>(
                $"list of up to {SettingValue.MaxItems} ADDRESS:PORT entries",
                ParseSeeds
            ),
            defaultText: null,
            """
            Hosts to contact when joining the cluster, such as "10.0.0.1:4053". Use the same list in the same order
            on every host. The first seed forms the cluster on its first start. On later starts, each host also
            contacts previously known members. Leave empty for a standalone host.
            """
        );

    public static Setting<bool?> Registry { get; } =
        Group.Add(
            "cluster.registry",
            SettingTypes.BooleanOrAuto(),
            defaultText: "true",
            """
            Whether this host can run the registry, the service that stores network definitions and assigns address
            blocks to hosts. With SQLite, set `true` on exactly one host. With PostgreSQL, set `true` on three or
            more; one is active at a time. `auto` selects the first seed (SQLite) or all seeds (PostgreSQL), so all
            hosts can share one file. With SQLite, `ipvlanctl cluster promote` overrides this setting, and so do the
            voters that a cluster chooses once it has three hosts.
            """
        );

    public static Setting<bool> AutoMerge { get; } =
        Group.Add(
            "cluster.auto-merge",
            SettingTypes.Boolean,
            defaultText: "on",
            """
            Whether a previously standalone host that has networks joins its seeds' cluster automatically if nothing
            conflicts. If off, it waits for `ipvlanctl cluster merge`, which you can preview with `--dry-run`.
            """
        );

    public static Setting<int> ProbePort { get; } =
        Group.Add(
            "cluster.probe.port",
            SettingTypes.Port,
            defaultText: "4054",
            """
            UDP port for next-hop probes. Routes to a host are withdrawn when neither its daemon (UDP) nor its
            kernel (ARP or neighbour discovery) responds, and restored when either responds again. Must be the same
            on every host. Not opened if `cluster.bind` is a loopback address. 0 disables probes and the withdrawal
            of routes to failed hosts.
            """
        );

    // The minimum is 50 ms, because with faster probes a busy host would appear to be down.
    public static Setting<TimeSpan> ProbeInterval { get; } =
        Group.Add(
            "cluster.probe.interval",
            SettingTypes.DurationBetween(TimeSpan.FromMilliseconds(50), TimeSpan.FromMinutes(1)),
            defaultText: "200ms",
            """
            Interval between probes to each host. With 16 or more hosts, healthy hosts are probed less often, at up
            to four times this interval. In a cluster with agents, each host probes only a few others, at twice this
            interval, and checks the rest when a failure is reported.
            """
        );

    public static Setting<int> ProbeCount { get; } =
        Group.Add(
            "cluster.probe.count",
            SettingTypes.Number(1, 100),
            defaultText: "3",
            "Number of consecutive failed probes before a host can be considered down."
        );

    public static Setting<string> Journal { get; } =
        Group.Add(
            "registry.journal",
            SettingTypes.Choice(MemberRoles.SqliteRegistry, MemberRoles.PostgresRegistry),
            defaultText: "sqlite",
            """
            Storage for the registry: sqlite (the journals of one or three hosts) or postgresql (a database). Must
            be the same on every host. Migrate with `ipvland journal export` and `ipvland journal import`.
            """
        );

    public static Setting<string> Voters { get; } =
        Group.Add(
            "registry.voters",
            SettingTypes.Choice("1", "3"),
            defaultText: "3",
            """
            Number of hosts that store a SQLite registry once the cluster has three hosts. With 3, the registry fails
            over automatically and needs two of them. With 1, it depends on a single host. Use the same value on every
            host.
            """
        );

    public static Setting<bool> MayVote { get; } =
        Group.Add(
            "registry.may-vote",
            SettingTypes.Boolean,
            defaultText: "true",
            """
            Whether this host may become a voter. With `false`, it never receives the registry's journal or the CA key,
            and refuses `ipvlanctl cluster init` and `promote`. A voter hands its seat to another host. The registry
            fails over only if three hosts may vote.
            """
        );

    public static Setting<string> Rack { get; } =
        Group.Add(
            "registry.rack",
            (SettingTypes.Text with { Syntax = "at most 63 letters, digits, dots, underscores and hyphens" }).Require(
                name => name.Length <= 63 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'),
                "is not a rack name. Use at most 63 letters, digits, dots, underscores and hyphens."
            ),
            defaultText: "",
            """
            The name of this host's rack, room or other group of hosts that may fail together. The voters are spread
            over as many of them as possible. Hosts without a name are grouped by the subnet of their cluster address.
            """
        );

    public static Setting<string> ConnectionString { get; } =
        Group.Add(
            "registry.connection-string",
            SettingTypes.Text,
            defaultText: "",
            """
            Connection string for PostgreSQL 15 or later, required on hosts that can run the registry. For example:
            "Host=db1;Database=ipvland;Username=ipvland;Password=...". Missing tables are created automatically. A
            file that contains the password must be readable only by root. With several servers ("Host=db1,db2"),
            the current primary is used unless Target Session Attributes is set. If a failover loses recent commits,
            the registry recovers the missing state from the hosts. A host that uses a different database than its
            peers leaves the cluster and reports an error.
            """,
            redact: DatabasePassword.Redact
        );

    public static Setting<string?> PasswordFile { get; } =
        Group.Add(
            "registry.password-file",
            SettingTypes.Optional(SettingTypes.FilePath),
            defaultText: "",
            """
            File that contains only the database password, to keep it out of the connection string. If neither sets
            a password, the systemd credential ipvland-database-password is used (LoadCredential= in the unit).
            """
        );

    private static IReadOnlyList<string> ParseSeeds(SettingValue value)
    {
        var seeds = value.AsList();
        return seeds.FirstOrDefault(s => !IsSeed(s)) is { } invalid
            ? throw new ConfigException(
                $"{Seeds}: invalid seed '{invalid}'. Use ADDRESS:PORT, such as 10.0.0.1:4053 or [fd00::1]:4053.",
                Seeds
            )
            : seeds;
    }

    private static bool IsSeed(string seed)
    {
        var colon = seed.LastIndexOf(':');
        return colon > 0
            && (seed.StartsWith('[') || !seed.AsSpan(0, colon).Contains(':'))
            && IPAddress.TryParse(seed[..colon].Trim('[', ']'), out _)
            && int.TryParse(seed.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535;
    }
}
