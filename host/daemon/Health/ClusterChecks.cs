using System.Net;
using System.Net.Sockets;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Health;

/// <summary>Checks for problems between this host and the rest of the cluster.</summary>
internal static class ClusterChecks
{
    private const string EnrolledAdvice =
        "If automatic renewal keeps failing, run 'ipvlanctl cluster token create --replace HOST' on another host, "
        + "then run the printed command here.";

    private static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(30);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DatabaseTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SeedTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Checks whether the listeners are loopback-only, protected by certificates or open to anyone.</summary>
    public static IEnumerable<HealthCondition> CheckListeners(DaemonSettings settings, DateTime now)
    {
        if (settings.ApiTcp is { } api)
            yield return CheckApiCertificate(api, now);
        if (settings.Tls is { } files)
        {
            yield return CheckHostCertificate(files, now, settings.Enrolment is null ? null : EnrolledAdvice);
        }
        else if (!IPAddress.IsLoopback(settings.Bind))
        {
            yield return CheckResult.Warning(
                $"anyone who can reach {settings.Bind}:{settings.Port} can join the cluster",
                "Create certificates with 'ipvland certs', set ipvland.security.tls on every host, and remove "
                    + "insecure-remoting."
            );
        }

        if (IPAddress.IsLoopback(settings.Bind) && settings.Seeds.Any(s => !IsLoopback(s)))
        {
            yield return CheckResult.Error(
                "bind",
                $"ipvland.cluster.bind is the loopback address {settings.Bind}, so the seeds on other hosts cannot "
                    + "reach this host",
                "Set ipvland.cluster.bind to an address that the other hosts can reach."
            );
        }
    }

    public static async Task<IReadOnlyList<HealthCondition>> CheckSeeds(IReadOnlyList<string> seeds)
    {
        var results = await Task.WhenAll(seeds.Select(async seed => (Seed: seed, Why: await GetConnectError(seed))));
        return
        [
            .. results
                .Where(t => t.Why is not null)
                .Select(t =>
                    CheckResult.Warning(
                        $"seed {t.Seed} is unreachable: {t.Why}",
                        "Start ipvland on that host, or allow its TCP port in the firewall. If it is gone, forget it "
                            + "with 'ipvlanctl cluster forget HOST', and update ipvland.cluster.seeds if it is set."
                    )
                ),
            .. results.Where(t => t.Why is null).Select(t => CheckResult.Passed($"seed {t.Seed} is reachable")),
        ];
    }

    /// <summary>Checks database access on every host that may run the registry, which can move at any time.</summary>
    public static async Task<IReadOnlyList<HealthCondition>> CheckDatabase(DaemonSettings settings)
    {
        if (settings is not { Registry: true, Journal.IsShared: true })
            return [];
        var journal = settings.Journal;
        return await journal.GetUnavailableReason(DatabaseTimeout) is { } reason
            ?
            [
                CheckResult.Error(
                    $"the registry database ({journal.Name}) is unavailable from this host: {reason}",
                    "Restore access to the database, or correct ipvland.registry.connection-string. Running containers "
                        + "are not affected."
                ),
            ]
            : [CheckResult.Passed($"{journal.Name} is reachable")];
    }

    public static IEnumerable<HealthCondition> CheckHostNames(IClusterModels models)
    {
        var hosts = models.Catalogue.Current.Hosts;
        foreach (var duplicates in hosts.GroupBy(h => h.Value.Name, StringComparer.Ordinal).Where(g => g.Count() > 1))
        {
            var text =
                $"{duplicates.Count()} hosts are named {duplicates.Key}, so parent@{duplicates.Key} applies to all of "
                + "them";
            var unreachable = duplicates
                .Where(h => !models.Cluster.Current.Members.Any(m => m.Host == h.Key && m.Reachable))
                .Select(h => h.Key.ToString())
                .ToList();
            yield return CheckResult.Warning(
                text,
                unreachable.Count == 0
                    ? "Set a unique ipvland.host.name on each host."
                    : "If these are different machines, set a unique ipvland.host.name on each. If one was reinstalled "
                        + "or lost its data directory, remove its old, unreachable identity with 'ipvlanctl cluster "
                        + $"forget {unreachable[0]}'. Its address blocks, which containers may still use, then move to "
                        + $"the running {duplicates.Key}."
            );
        }
    }

    /// <summary>
    /// Checks clock skew. Cluster decisions do not depend on it, but certificate validation and log correlation do.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckClockSkew(IClusterModels models)
    {
        if (
            models.Clock.Current.Offset is not { } offset
            || models.Cluster.Current.Members.FirstOrDefault(m => m.Address == models.Cluster.Current.Registry)
                is not { IsSelf: false } registry
        )
        {
            yield break;
        }

        var name = NodeProblems.GetMemberName(registry, models);
        var skew =
            $"{FormatDuration(offset.Ahead.Duration())} {(offset.Ahead > TimeSpan.Zero ? "behind" : "ahead of")} that "
            + $"of {name}, where the registry runs";
        yield return offset.Exceeds(MaxClockSkew)
            ? CheckResult.Warning(
                $"this host's clock is {skew}. A certificate may be valid on only one of the two hosts, and their log "
                    + "timestamps cannot be compared",
                "Enable NTP on both hosts. 'timedatectl' shows whether a clock is synchronized. It is safe to correct "
                    + "the clock while ipvland runs."
            )
            : CheckResult.Passed(
                $"this host's clock is within {FormatDuration(offset.Ahead.Duration() + (offset.RoundTrip / 2))} of "
                    + $"{name}'s"
            );
    }

    private static string FormatDuration(TimeSpan time) =>
        time switch
        {
            { TotalMinutes: < 2 } => FormattableString.Invariant($"{time.TotalSeconds:0.0##} s"),
            { TotalHours: < 2 } => FormattableString.Invariant($"{time.TotalMinutes:0.#} minutes"),
            { TotalDays: < 2 } => FormattableString.Invariant($"{time.TotalHours:0.#} hours"),
            _ => FormattableString.Invariant($"{time.TotalDays:0.#} days"),
        };

    private static HealthCondition CheckApiCertificate(ApiTcp api, DateTime now)
    {
        const string Advice = "Renew the certificate in ipvland.api.tcp.certificate, then run 'ipvlanctl reload'.";
        var remaining = api.Certificate.NotAfter - now;
        return remaining < TimeSpan.Zero
                ? CheckResult.Error(
                    "api",
                    $"the API certificate for {api.Bind}:{api.Port} expired on {api.Certificate.NotAfter:yyyy-MM-dd}, "
                        + "so clients reject it",
                    Advice
                )
            : remaining < ExpiryWarningPeriod
                ? CheckResult.Warning(
                    "api",
                    $"the API certificate for {api.Bind}:{api.Port} is valid for another {(int)remaining.TotalDays} "
                        + "days",
                    Advice
                )
            : CheckResult.Passed(
                "api",
                $"the API certificate for {api.Bind}:{api.Port} is valid for another {(int)remaining.TotalDays} days"
            );
    }

    private static HealthCondition CheckHostCertificate(TlsFiles files, DateTime now, string? advice)
    {
        const UnixFileMode GroupOrOtherAccess =
            UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        try
        {
            var remaining = HostCredentials.Load(files).Certificate.NotAfter - now;
            var text = $"{files.Certificate} is valid for another {(int)remaining.TotalDays} days";
            if (remaining < ExpiryWarningPeriod)
            {
                return CheckResult.Warning(
                    text,
                    advice ?? "Renew it with 'ipvland certs --renew', copy it to this host, and run 'ipvlanctl reload'."
                );
            }

            return (File.GetUnixFileMode(files.Key) & GroupOrOtherAccess) != 0
                ? CheckResult.Warning($"{files.Key} is accessible to other users", $"Run 'chmod 600 {files.Key}'.")
                : CheckResult.Passed(text);
        }
        catch (CredentialsException e)
        {
            return CheckResult.Error(
                e.Message,
                advice
                    ?? "Renew the TLS files and run 'ipvlanctl reload'. Otherwise this host cannot reconnect to the "
                        + "cluster after its current connections close."
            );
        }
    }

    private static async Task<string?> GetConnectError(string seed)
    {
        var endpoint = IPEndPoint.Parse(seed);
        using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var timeout = new CancellationTokenSource(SeedTimeout);
        try
        {
            await socket.ConnectAsync(endpoint, timeout.Token);
            return null;
        }
        catch (SocketException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException)
        {
            return $"timed out after {SeedTimeout.TotalSeconds} s";
        }
    }

    private static bool IsLoopback(string seed) =>
        IPEndPoint.TryParse(seed, out var endpoint) && IPAddress.IsLoopback(endpoint.Address);
}
