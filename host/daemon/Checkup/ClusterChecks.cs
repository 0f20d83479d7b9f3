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
                "make certificates (ipvland certs), set ipvland.security.tls on every host, and remove "
                    + "insecure-remoting."
            );
        }

        if (IPAddress.IsLoopback(settings.Bind) && settings.Seeds.Any(s => !IsLoopback(s)))
        {
            yield return Finding.Error(
                "bind",
                $"ipvland.cluster.bind is {settings.Bind}, where no other host reaches this one, but seeds on "
                    + "other hosts are named",
                "set ipvland.cluster.bind to this host's address in their network."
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
                        $"seed {t.Seed} does not answer: {t.Why}",
                        "start ipvland there, check the firewall between them (TCP), or remove it from "
                            + "ipvland.cluster.seeds."
                    )
                ),
            .. tried.Where(t => t.Why is null).Select(t => Finding.Fine("seeds", $"seed {t.Seed} answers")),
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
                    $"{journal.Name}, in which the registry journals, cannot be used from here: {why}",
                    "bring it back, or correct ipvland.registry.connection-string; containers run on meanwhile."
                ),
            ]
            : [Finding.Fine("database", $"{journal.Name} answers")];
    }

    public static IEnumerable<DoctorFinding> Members(ReadModels models)
    {
        var hosts = models.Catalogue.Current.Hosts;
        foreach (var same in hosts.GroupBy(h => h.Value.Name, StringComparer.Ordinal).Where(g => g.Count() > 1))
        {
            var text = $"{same.Count()} hosts are called {same.Key}, so parent@{same.Key} means all of them";
            var gone = same.Where(h => !models.Cluster.Current.Members.Any(m => m.Host == h.Key && m.Reachable))
                .Select(h => h.Key.ToString())
                .ToList();
            yield return Finding.Warning(
                "names",
                text,
                gone.Count == 0
                    ? "give each its own ipvland.host.name."
                    : "if these are hosts of their own, give each its own ipvland.host.name. If one was "
                        + "reinstalled, or lost its "
                        + $"data directory, ipvlanctl cluster forget {gone[0]}, which cannot be reached: what it "
                        + "had, and its "
                        + $"containers may still use, goes to the {same.Key} that is there."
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
                + "certificates without a role: whoever holds such a one, also a client, may do whatever a host may",
            $"ipvland certs --renew --out DIR {string.Join(' ', hosts)}; copy each to its host, run ipvlanctl reload "
                + "there, and then set ipvland.security.tls.require-role = true on all."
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
                $"this host's clock is {way}: a certificate may count on one of them and not on the other, and "
                    + "their logs cannot be compared",
                "let NTP set both (timedatectl on each says which of them nobody sets); correcting a clock changes "
                    + "nothing here."
            )
            : Finding.Fine(
                "clock",
                $"this host's clock is that of {name}, to {Span(offset.Ahead.Duration() + (offset.RoundTrip / 2))}"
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
        const string Advice = "renew the file of ipvland.api.tcp.certificate, and run ipvlanctl reload.";
        var left = api.Certificate.NotAfter - now;
        return left < TimeSpan.Zero
                ? Finding.Error(
                    "api",
                    $"the certificate that the API shows on {api.Bind}:{api.Port} expired on "
                        + $"{api.Certificate.NotAfter:yyyy-MM-dd}: clients refuse it",
                    Advice
                )
            : left < FewDays
                ? Finding.Warning(
                    "api",
                    $"the certificate that the API shows on {api.Bind}:{api.Port} is valid for another "
                        + $"{(int)left.TotalDays} days",
                    Advice
                )
            : Finding.Fine(
                "api",
                $"the certificate that the API shows on {api.Bind}:{api.Port} is valid for another "
                    + $"{(int)left.TotalDays} days"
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
                    "renew it (ipvland certs --renew), copy it here, and run ipvlanctl reload."
                );
            }

            return (File.GetUnixFileMode(files.Key) & NotOwner) != 0
                ? Finding.Warning("tls", $"{files.Key} can be read by others than its owner", $"chmod 600 {files.Key}")
                : Finding.Fine("tls", text);
        }
        catch (CredentialsException e)
        {
            return Finding.Error(
                "tls",
                e.Message,
                "this host is cut off from the others once its connections end: renew the files, and run "
                    + "ipvlanctl reload."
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
            return $"nothing within {SeedPatience.TotalSeconds} s";
        }
    }

    private static bool IsLoopback(string seed) =>
        IPEndPoint.TryParse(seed, out var endpoint) && IPAddress.IsLoopback(endpoint.Address);
}
