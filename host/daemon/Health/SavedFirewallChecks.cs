using IpvlanActors.Domain.Encryption;

namespace IpvlanActors.Daemon.Health;

/// <summary>Finds a saved firewall that can fail to load because it contains ipvland's tables.</summary>
internal static class SavedFirewallChecks
{
    private const string Table = $"table netdev {HostEncryption.Table}";

    /// <summary>The rule on kernels without nft_numgen.</summary>
    private static readonly string Forward = $"fwd to \"{HostEncryption.Link}\"";

    /// <summary>Debian's service loads this file without flushing the ruleset first.</summary>
    private const string DebianFile = "/etc/nftables.conf";

    public static IEnumerable<HealthCondition> Check(MachineFiles machine) =>
        CheckLinks(machine).Concat(CheckFlush(machine));

    /// <summary>nft refuses to add a map's key that the present table has with another value.</summary>
    private static IEnumerable<HealthCondition> CheckFlush(MachineFiles machine)
    {
        var lines = machine.ReadLines(DebianFile).Select(line => line.Trim()).ToList();
        if (
            lines.Exists(line => line.StartsWith("table inet ipvland", StringComparison.Ordinal))
            && !lines.Exists(line => line.StartsWith("flush ruleset", StringComparison.Ordinal))
        )
        {
            yield return CheckResult.Warning(
                $"{DebianFile} contains ipvland's tables and does not flush the ruleset, so reloading it fails once "
                    + "rules or containers have changed",
                "Make 'flush ruleset' its first line, or delete ipvland's tables from it."
            );
        }
    }

    /// <summary>
    /// The table of encrypted networks is attached to their parent links, and older kernels reject the whole file if
    /// one of those does not exist yet.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckLinks(MachineFiles machine) =>
        from file in ListFiles(machine)
        where machine.ReadLines(file).Any(line => line.StartsWith(Table, StringComparison.Ordinal))
        let namesLink = machine.ReadLines(file).Any(line => line.Contains(Forward, StringComparison.Ordinal))
        select CheckResult.Warning(
            $"{file} contains a copy of '{Table}'. "
                + (
                    namesLink
                        ? $"It names {HostEncryption.Link}, which is missing at boot, so the firewall will not load"
                        : "If a link that it names is missing at boot, the firewall may not load"
                ),
            "Delete that table from the file. ipvland creates its tables itself."
        );

    /// <summary>The files of Debian, Red Hat and Alpine.</summary>
    private static IEnumerable<string> ListFiles(MachineFiles machine) =>
        [
            DebianFile,
            "/etc/sysconfig/nftables.conf",
            "/etc/nftables.nft",
            .. machine.ListFiles("/etc/nftables", "*.nft"),
            .. machine.ListFiles("/etc/nftables.d", "*"),
        ];
}
