using System.Net;
using System.Net.Sockets;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Checks for problems between this host and the rest of the cluster.</summary>
internal static class ClusterChecks
{
    private static readonly TimeSpan FewDays = TimeSpan.FromDays(30);
    private static readonly TimeSpan MuchTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DatabasePatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SeedPatience = TimeSpan.FromSeconds(1);

    /// <summary>Checks whether the listeners are loopback-only, protected by certificates or open to anyone.</summary>
    public static IEnumerable<DoctorFinding> Listeners(DaemonSettings settings, DateTime now)
    {
        if (settings.ApiTcp is { } api)
            yield return Api(api, now);
        if (settings.Tls is { } files)
        {
            yield return Certificate(files, now);
        }
        else if (!IPAddress.IsLoopback(settings.Bind))
        {
            yield return Finding.Warning(
                "tls",
                $"anyone who can reach {settings.Bind}:{settings.Port} can join the cluster",
                "Create certificates with 'ipvland certs', set ipvland.security.tls on every host, and remove "
                    + "insecure-remoting."
            );
        }

        if (IPAddress.IsLoopback(settings.Bind) && settings.Seeds.Any(s => !IsLoopback(s)))
        {
            yield return Finding.Error(
                "bind",
                $"ipvland.cluster.bind is the loopback address {settings.Bind}, so the seeds on other hosts cannot "
                    + "reach this host",
                "Set ipvland.cluster.bind to an address that the other hosts can reach."
            );
        }
    }

    public static async Task<IReadOnlyList<DoctorFinding>> Seeds(IReadOnlyList<string> seeds)
    {
        var tried = await Task.WhenAll(seeds.Select(async seed => (Seed: seed, Why: await WhyNot(seed))));
        return
        [
            .. tried
                .Where(t => t.Why is not null)
                .Select(t =>
                    Finding.Warning(
                        "seeds",
                        $"seed {t.Seed} is unreachable: {t.Why}",
                        "Start ipvland on that host, allow its TCP port in the firewall, or remove it from "
                            + "ipvland.cluster.seeds."
                    )
                ),
            .. tried.Where(t => t.Why is null).Select(t => Finding.Fine("seeds", $"seed {t.Seed} is reachable")),
        ];
    }

    /// <summary>Checks database access on every host that may run the registry, which can move at any time.</summary>
    public static async Task<IReadOnlyList<DoctorFinding>> Database(DaemonSettings settings)
    {
        if (settings is not { Registry: true, Journal.IsShared: true })
            return [];
        var journal = settings.Journal;
        return await journal.WhyAway(DatabasePatience) is { } why
            ?
            [
                Finding.Error(
                    "database",
                    $"the registry database ({journal.Name}) is unavailable from this host: {why}",
                    "Restore access to the database, or correct ipvland.registry.connection-string. Running containers "
                        + "are not affected."
                ),
            ]
            : [Finding.Fine("database", $"{journal.Name} is reachable")];
    }

    public static IEnumerable<DoctorFinding> Members(ReadModels models)
    {
        var hosts = models.Catalogue.Current.Hosts;
        foreach (var same in hosts.GroupBy(h => h.Value.Name, StringComparer.Ordinal).Where(g => g.Count() > 1))
        {
            var text = $"{same.Count()} hosts are named {same.Key}, so parent@{same.Key} applies to all of them";
            var gone = same.Where(h => !models.Cluster.Current.Members.Any(m => m.Host == h.Key && m.Reachable))
                .Select(h => h.Key.ToString())
                .ToList();
            yield return Finding.Warning(
                "names",
                text,
                gone.Count == 0
                    ? "Set a unique ipvland.host.name on each host."
                    : "If these are different machines, set a unique ipvland.host.name on each. If one was reinstalled "
                        + "or lost its data directory, remove its old, unreachable identity with 'ipvlanctl cluster "
                        + $"forget {gone[0]}'. Its address blocks, which containers may still use, then move to the "
                        + $"running {same.Key}."
            );
        }
    }

    /// <summary>Returns the names of the hosts whose certificates have no role.</summary>
    public static IReadOnlyList<string> WithoutRole(ReadModels models) =>
        [
            .. models
                .Cluster.Current.Members.Where(m => m.HasNoRole)
                .Select(m => NodeProblems.Name(m, models))
                .Order(StringComparer.Ordinal),
        ];

    public static IEnumerable<DoctorFinding> Roles(ReadModels models)
    {
        if (WithoutRole(models) is not { Count: > 0 } hosts)
            yield break;
        yield return Finding.Warning(
            "tls",
            $"{hosts.Count} of {models.Cluster.Current.Members.Length} hosts ({string.Join(", ", hosts)}) have "
                + "certificates without a role. Any such certificate, even a client's, grants full host privileges",
            $"Run 'ipvland certs --renew --out DIR {string.Join(' ', hosts)}', copy each certificate to its host, and "
                + "run 'ipvlanctl reload' there. Then set ipvland.security.tls.require-role = true on every host."
        );
    }

    /// <summary>
    /// Checks clock skew. Cluster decisions do not depend on it, but certificate validation and log correlation do.
    /// </summary>
    public static IEnumerable<DoctorFinding> Clock(ReadModels models)
    {
        if (
            models.Clock.Current.Offset is not { } offset
            || models.Cluster.Current.Members.FirstOrDefault(m => m.Address == models.Cluster.Current.Registry)
                is not { IsSelf: false } registry
        )
        {
            yield break;
        }

        var name = NodeProblems.Name(registry, models);
        var way =
            $"{Span(offset.Ahead.Duration())} {(offset.Ahead > TimeSpan.Zero ? "behind" : "ahead of")} that of "
            + $"{name}, where the registry runs";
        yield return offset.IsBeyond(MuchTime)
            ? Finding.Warning(
                "clock",
                $"this host's clock is {way}. A certificate may be valid on only one of the two hosts, and their log "
                    + "timestamps cannot be compared",
                "Enable NTP on both hosts. 'timedatectl' shows whether a clock is synchronized. It is safe to correct "
                    + "the clock while ipvland runs."
            )
            : Finding.Fine(
                "clock",
                $"this host's clock is within {Span(offset.Ahead.Duration() + (offset.RoundTrip / 2))} of {name}'s"
            );
    }

    private static string Span(TimeSpan time) =>
        time switch
        {
            { TotalMinutes: < 2 } => FormattableString.Invariant($"{time.TotalSeconds:0.0##} s"),
            { TotalHours: < 2 } => FormattableString.Invariant($"{time.TotalMinutes:0.#} minutes"),
            { TotalDays: < 2 } => FormattableString.Invariant($"{time.TotalHours:0.#} hours"),
            _ => FormattableString.Invariant($"{time.TotalDays:0.#} days"),
        };

    private static DoctorFinding Api(ApiTcp api, DateTime now)
    {
        const string Advice = "Renew the certificate in ipvland.api.tcp.certificate, then run 'ipvlanctl reload'.";
        var left = api.Certificate.NotAfter - now;
        return left < TimeSpan.Zero
                ? Finding.Error(
                    "api",
                    $"the API certificate for {api.Bind}:{api.Port} expired on {api.Certificate.NotAfter:yyyy-MM-dd}, "
                        + "so clients reject it",
                    Advice
                )
            : left < FewDays
                ? Finding.Warning(
                    "api",
                    $"the API certificate for {api.Bind}:{api.Port} is valid for another {(int)left.TotalDays} days",
                    Advice
                )
            : Finding.Fine(
                "api",
                $"the API certificate for {api.Bind}:{api.Port} is valid for another {(int)left.TotalDays} days"
            );
    }

    private static DoctorFinding Certificate(TlsFiles files, DateTime now)
    {
        const UnixFileMode NotOwner =
            UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        try
        {
            var left = HostCredentials.Load(files).Certificate.NotAfter - now;
            var text = $"{files.Certificate} is valid for another {(int)left.TotalDays} days";
            if (left < FewDays)
            {
                return Finding.Warning(
                    "tls",
                    text,
                    "Renew it with 'ipvland certs --renew', copy it to this host, and run 'ipvlanctl reload'."
                );
            }

            return (File.GetUnixFileMode(files.Key) & NotOwner) != 0
                ? Finding.Warning("tls", $"{files.Key} is accessible to other users", $"Run 'chmod 600 {files.Key}'.")
                : Finding.Fine("tls", text);
        }
        catch (CredentialsException e)
        {
            return Finding.Error(
                "tls",
                e.Message,
                "Renew the TLS files and run 'ipvlanctl reload'. Otherwise this host cannot reconnect to the cluster "
                    + "after its current connections close."
            );
        }
    }

    private static async Task<string?> WhyNot(string seed)
    {
        var endpoint = IPEndPoint.Parse(seed);
        using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var late = new CancellationTokenSource(SeedPatience);
        try
        {
            await socket.ConnectAsync(endpoint, late.Token);
            return null;
        }
        catch (SocketException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException)
        {
            return $"timed out after {SeedPatience.TotalSeconds} s";
        }
    }

    private static bool IsLoopback(string seed) =>
        IPEndPoint.TryParse(seed, out var endpoint) && IPAddress.IsLoopback(endpoint.Address);
}
