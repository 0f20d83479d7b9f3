using System.Text;
using System.Text.RegularExpressions;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Http;

// Deliberate bugs in what the API does and reports. See FaultInjection.cs.
internal static partial class ApiServer
{
    static partial void InjectFaults(WebApplication app, DaemonContext daemon)
    {
        if (NodeParts.Has("refuse-rules"))
            app.Use((http, next) => Is(http, "POST", "/v1/policy/rules") ? Refuse(http) : next(http));
        if (NodeParts.Has("refuse-updates"))
            app.Use((http, next) => Is(http, "PATCH", "/v1/networks") ? Refuse(http) : next(http));
        if (NodeParts.Has("wrong-condition"))
            app.Use((http, next) => Is(http, "GET", "/v1/status") ? BlameCertificate(http, next) : next(http));
        if (NodeParts.Has("outage"))
            app.Use(new Outage(daemon.Node.Context.ReadModels).Handle);
    }

    private static bool Is(HttpContext http, string method, string path) =>
        http.Request.Method == method && http.Request.Path.StartsWithSegments(path, StringComparison.Ordinal);

    /// <summary>Refuses with a code that is legitimate during an election.</summary>
    private static Task Refuse(HttpContext http) =>
        Problems.From(RefusalCodes.RegistryUnreachable, "the registry is unavailable (injected).").ExecuteAsync(http);

    /// <summary>Reports the loss of the registry as a problem with the host's certificate.</summary>
    private static async Task BlameCertificate(HttpContext http, RequestDelegate next)
    {
        var body = http.Response.Body;
        using var buffer = new MemoryStream();
        http.Response.Body = buffer;
        await next(http);
        http.Response.Body = body;
        var status = Regex.Replace(
            Encoding.UTF8.GetString(buffer.ToArray()),
            "(?<=\"code\": ?\")(registry-[a-z]+|cluster|fenced)(?=\")",
            HealthCodes.CertificateRenewal
        );
        await http.Response.WriteAsync(status, http.RequestAborted);
    }

    /// <summary>
    /// Serves no join for a minute after the registry has moved. As in a real failover, status reports the outage, and
    /// a request waits for its end for up to 15 s.
    /// </summary>
    private sealed class Outage(ReadModels models)
    {
        private static readonly TimeSpan Duration = TimeSpan.FromMinutes(1);
        private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

        private readonly Lock _lock = new();
        private Task? _end;
        private volatile bool _hasBegun;

        public async Task Handle(HttpContext http, RequestDelegate next)
        {
            if (Is(http, "POST", "/v1/endpoints"))
            {
                lock (_lock)
                    _end ??= Run(); // The moves before the first join belong to the forming of the cluster.
                if (_hasBegun && await Task.WhenAny(_end, Task.Delay(RequestTimeout)) != _end)
                {
                    await Refuse(http);
                    return;
                }
            }

            await next(http);
        }

        private async Task Run()
        {
            var registry = models.Cluster.Current.Registry;
            await models.WaitUntil(() => models.Cluster.Current.Registry != registry, Timeout.InfiniteTimeSpan);
            _hasBegun = true;
            models.Reported.Set(
                nameof(Outage),
                [HealthCondition.Error(HealthCodes.RegistryUnavailable, "the registry does not respond (injected)")]
            );
            await Task.Delay(Duration);
            models.Reported.Set(nameof(Outage), []);
        }
    }
}
