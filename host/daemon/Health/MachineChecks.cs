using System.Globalization;

namespace IpvlanActors.Daemon.Health;

/// <summary>Checks the machine's configuration by reading system files.</summary>
internal static class MachineChecks
{
    private const long MinFreeBytes = 100L << 20;
    private const ulong MinFreeInodes = 32;

    /// <summary>
    /// Warning threshold for route.max_size, which limits IPv6 routes, including cached ones, up to Linux 6.2.
    /// </summary>
    private const long MinIpv6RouteLimit = 16_384;

    /// <summary>The default value of gc_thresh3.</summary>
    private const long DefaultNeighbourLimit = 1024;

    /// <summary>Loose mode of rp_filter. The kernel uses the greater of the "all" and per-link values.</summary>
    private const int Loose = 2;

    /// <summary>The sysctl scopes for existing links and for future links.</summary>
    private static readonly string[] Scopes = ["all", "default"];
    private static readonly string[] CloudVendors =
    [
        "Amazon EC2",
        "Google",
        "Microsoft Corporation",
        "DigitalOcean",
        "Hetzner",
        "OpenStack Foundation",
    ];
    private static readonly string[] VolatileFileSystems = ["tmpfs", "ramfs"];
    private static readonly string[] RemoteFileSystems =
    [
        "nfs",
        "nfs4",
        "cifs",
        "smb3",
        "fuse.sshfs",
        "fuse.glusterfs",
        "ceph",
        "9p",
    ];

    /// <param name="free">The free space in bytes.</param>
    /// <param name="inodes">The free inodes, if their number is limited.</param>
    public static IEnumerable<HealthCondition> CheckDisk(string data, long free, ulong? inodes = null)
    {
        if (inodes < MinFreeInodes && free >= MinFreeBytes)
        {
            yield return CheckResult.Error(
                $"{data} has {inodes} inodes left",
                "Delete files on that file system. Without free inodes, ipvland cannot start."
            );
            yield break;
        }

        yield return free < MinFreeBytes
            ? CheckResult.Error(
                $"{data} has {free >> 20} MiB left",
                "Free some disk space. When the disk is full, journal writes fail and all changes are rejected."
            )
            : CheckResult.Passed($"{data} has {free >> 20} MiB left");
    }

    /// <summary>
    /// Checks the data directory's file system. /proc/mounts lists device, mount point, type and options.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckFileSystem(MachineFiles machine, string data)
    {
        var mount = machine
            .ReadLines("/proc/mounts")
            .Select(l => l.Split(' '))
            .Where(c => c.Length > 3 && IsUnder(data, c[1]))
            .OrderBy(c => c[1].Length)
            .LastOrDefault();
        if (mount is not [_, var mountPoint, var type, ..])
            yield break;
        if (VolatileFileSystems.Contains(type))
        {
            yield return CheckResult.Error(
                $"{data} is on a {type} at {mountPoint}, so the journal and the host's identity are lost on reboot",
                "Set ipvland.data to a directory on persistent storage."
            );
        }
        else if (RemoteFileSystems.Contains(type))
        {
            yield return CheckResult.Warning(
                $"{data} is on {type} at {mountPoint}, where file locks and fsync are less reliable than on a local "
                    + "disk",
                "Set ipvland.data to a directory on a local disk. To store the registry remotely, use PostgreSQL."
            );
        }
        else
        {
            yield return CheckResult.Passed($"{data} is on {type}");
        }
    }

    /// <summary>Checks for systemd-networkd, which removes routes that it did not create.</summary>
    public static IEnumerable<HealthCondition> CheckNetworkd(MachineFiles machine)
    {
        const string Conf = "/etc/systemd/networkd.conf";
        if (!machine.Exists("/run/systemd/netif/state"))
            yield break;
        var isConfigured = machine
            .ListFiles(Conf + ".d", "*.conf")
            .Prepend(Conf)
            .SelectMany(machine.ReadLines)
            .Select(l => l.Replace(" ", "", StringComparison.Ordinal))
            .Any(l => l is "ManageForeignRoutes=no" or "ManageForeignRoutes=false");
        yield return isConfigured
            ? CheckResult.Passed("systemd-networkd is configured to keep foreign routes")
            : CheckResult.Warning(
                "systemd-networkd deletes ipvland's routes when it restarts. They are restored within a second",
                $"Set ManageForeignRoutes=no under [Network] in {Conf}."
            );
    }

    public static IEnumerable<HealthCondition> CheckNetworkManager(MachineFiles machine)
    {
        if (!machine.Exists("/run/NetworkManager"))
            yield break;
        var isConfigured = machine
            .ListFiles("/etc/NetworkManager/conf.d", "*.conf")
            .SelectMany(machine.ReadLines)
            .Any(l => l.Contains("unmanaged-devices", StringComparison.Ordinal));
        yield return isConfigured
            ? CheckResult.Passed("NetworkManager has unmanaged-devices configured")
            : CheckResult.Warning(
                "NetworkManager manages all new links, including ipvland's",
                "Set unmanaged-devices=interface-name:di-*;driver:ipvlan under [keyfile] in "
                    + "/etc/NetworkManager/conf.d/ipvland.conf."
            );
    }

    /// <summary>
    /// Checks clock synchronization, which affects certificate validity and journal timestamps but not cluster logic.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckClock(MachineFiles machine)
    {
        if (!machine.Exists("/run/systemd/timesync") || machine.Exists("/run/systemd/timesync/synchronized"))
            yield break;
        yield return CheckResult.Warning(
            "systemd-timesyncd has not synchronized this host's clock yet",
            "Run 'timedatectl timesync-status' for details. A large clock error makes certificates appear expired or "
                + "not yet valid."
        );
    }

    public static IEnumerable<HealthCondition> CheckNeighbourTables(MachineFiles machine) =>
        CheckNeighbourTable(machine, "IPv4", "arp_cache", "ipv4")
            .Concat(CheckNeighbourTable(machine, "IPv6", "ndisc_cache", "ipv6"));

    public static IEnumerable<HealthCondition> CheckKernelVersion(MachineFiles machine)
    {
        var release = ReadRelease(machine);
        if (IsBefore(release, 4, 20))
        {
            yield return CheckResult.Warning(
                $"Linux {release} is older than 4.20, the oldest supported version",
                "Upgrade the kernel. ipvland needs ipvlan flags (4.15) and filtered netlink dumps (4.20), unless the "
                    + "distribution has backported them."
            );
        }

        // Other features fail with an error on a kernel that is too old.
        if (IsBefore(release, 5, 9) && machine.ReadNumber($"/sys/class/net/{Ownership.TunnelLink}/mtu") is not null)
        {
            yield return CheckResult.Warning(
                $"Linux {release} does not report packets that are too large for the tunnel between racks",
                "Upgrade to Linux 5.9 or later, unless the distribution has backported path MTU discovery for bridged "
                    + "tunnels. Otherwise set the network option mtu to fit the tunnel."
            );
        }
    }

    public static IEnumerable<HealthCondition> CheckIpv6RouteLimit(MachineFiles machine)
    {
        var release = ReadRelease(machine);
        if (
            machine.ReadNumber("/proc/sys/net/ipv6/route/max_size") is < MinIpv6RouteLimit and { } max
            && IsBefore(release, 6, 3)
        )
        {
            yield return CheckResult.Warning(
                $"Linux {release} is limited to {max} IPv6 routes, including those that the kernel creates",
                $"Run 'sysctl net.ipv6.route.max_size={FormatNumber(MinIpv6RouteLimit * 8)}', or upgrade to Linux 6.3 "
                    + "or later, which has no such limit."
            );
        }
    }

    /// <summary>
    /// Checks the neighbour table, which all containers share. The statistics have one hexadecimal row per CPU, with
    /// the total entries first and that CPU's overflows last (since Linux 3.19).
    /// </summary>
    private static IEnumerable<HealthCondition> CheckNeighbourTable(
        MachineFiles machine,
        string family,
        string file,
        string key
    )
    {
        var counts = machine
            .ReadLines($"/proc/net/stat/{file}")
            .Skip(1)
            .Select(l => l.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(c => c.Length > 12)
            .Select(c => (Entries: ParseHex(c[0]), Overflows: ParseHex(c[12])))
            .ToList();
        if (counts.Count == 0 || machine.ReadNumber($"/proc/sys/net/{key}/neigh/default/gc_thresh3") is not { } limit)
            yield break;
        var (entries, overflows) = (counts[0].Entries, counts.Sum(c => c.Overflows));
        var hasOverflowed = overflows > 0 && limit <= DefaultNeighbourLimit; // A raised limit means it was fixed.
        if (entries * 2 <= limit && !hasOverflowed)
            yield break;
        yield return CheckResult.Warning(
            $"{entries} of {limit} {family} neighbour entries are in use, and the table has overflowed {overflows} "
                + "times since boot. When it is full, the kernel logs \"neighbour table overflow\" and drops packets",
            $"Run 'sysctl net.{key}.neigh.default.gc_thresh3={FormatNumber(limit * 8)}'."
        );
    }

    private static long ParseHex(string text) =>
        long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>
    /// Checks for strict rp_filter. It does not affect ipvlan on the host, where packets bypass the host's stack.
    /// Inside a container it uses the container's routes, and only one of several networks has the default route.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckReversePathFilter(MachineFiles machine, HostView view)
    {
        const int Strict = 1;
        var scope = Scopes.FirstOrDefault(s => machine.ReadNumber($"/proc/sys/net/ipv4/conf/{s}/rp_filter") == Strict);
        var multihomed = view
            .Endpoints.Values.Where(e => e is { IsJoined: true, Sandbox.IsHost: false })
            .GroupBy(e => e.Sandbox!)
            .Where(s => s.Select(e => e.Network).Distinct().Skip(1).Any())
            .Select(s => s.Select(e => e.Name).Min(StringComparer.Ordinal)!)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (
            scope is not null
            && machine.ReadNumber("/proc/sys/net/ipv4/conf/all/rp_filter") is not Loose
            && multihomed.Count > 0
        )
        {
            yield return CheckResult.Warning(
                $"new containers inherit net.ipv4.conf.{scope}.rp_filter = 1. Containers in several networks "
                    + $"({string.Join(", ", multihomed.Take(3))}{(multihomed.Count > 3 ? ", ..." : "")}) then drop "
                    + "routed packets that do not arrive on the network of their default route",
                "Run 'sysctl net.ipv4.conf.all.rp_filter=2' before starting the containers, or use 'docker run "
                    + "--sysctl net.ipv4.conf.all.rp_filter=2'."
            );
        }
    }

    /// <summary>Warns on cloud providers whose networks drop traffic for addresses they did not assign.</summary>
    public static IEnumerable<HealthCondition> CheckCloud(MachineFiles machine, HostView view)
    {
        var vendor = machine.ReadFirstLine("/sys/class/dmi/id/sys_vendor") ?? "";
        var cloud = CloudVendors.FirstOrDefault(c => vendor.StartsWith(c, StringComparison.Ordinal));
        if (
            cloud is null
            || !view.Networks.Values.Any(n =>
                n is { Spec.IsIsolated: false, Parent.Made: not ParentKind.Container, OwnsParent: false }
            )
        )
        {
            yield break;
        }

        yield return CheckResult.Warning(
            $"this machine's cloud provider ({cloud}) drops traffic for addresses that it did not assign",
            "Register the container subnets with the provider. For l2, add secondary or alias addresses. For l3, add "
                + "routes with this machine as the next hop and disable the source address check."
        );
    }

    internal static IEnumerable<HealthCondition> CheckIpv6(MachineFiles machine, LinkName link, bool isRequired)
    {
        if (!isRequired)
            yield break;
        foreach (var scope in new[] { "all", link.Value })
        {
            if (machine.ReadNumber($"/proc/sys/net/ipv6/conf/{scope}/disable_ipv6") == 1)
            {
                yield return CheckResult.Error(
                    "ipv6",
                    $"IPv6 is disabled on {link} (net.ipv6.conf.{scope}.disable_ipv6 = 1), but a network on that link "
                        + "has an IPv6 subnet",
                    $"Run 'sysctl net.ipv6.conf.{scope}.disable_ipv6=0'."
                );
                yield break;
            }
        }
    }

    private static string ReadRelease(MachineFiles machine) =>
        machine.ReadFirstLine("/proc/sys/kernel/osrelease") ?? "";

    private static bool IsBefore(string release, int minMajor, int minMinor)
    {
        var numbers = release.Split('.', '-');
        return numbers.Length > 1
            && int.TryParse(numbers[0], out var major)
            && int.TryParse(numbers[1], out var minor)
            && (major, minor).CompareTo((minMajor, minMinor)) < 0;
    }

    private static bool IsUnder(string path, string mount) =>
        mount == "/" || path == mount || path.StartsWith(mount + "/", StringComparison.Ordinal);

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);
}
