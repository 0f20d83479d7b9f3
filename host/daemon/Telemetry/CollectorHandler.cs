using System.Text;
using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>Sends the credentials in the collector's URL, and reports failed exports, which the SDK does not.</summary>
/// <param name="report">Receives the problem of each request, or null if it has succeeded.</param>
internal sealed partial class CollectorHandler(Uri collector, Action<HealthCondition?> report)
    : DelegatingHandler(new SocketsHttpHandler())
{
    /// <summary>Hides the credentials, even in text that is not a valid URL.</summary>
    public static string Redact(string url) => Credentials().Replace(url, "$1...@");

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return Check(base.Send(Authorize(request), cancellationToken));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            Report(e.Message);
            throw;
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return Check(await base.SendAsync(Authorize(request), cancellationToken));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            Report(e.Message);
            throw;
        }
    }

    /// <summary>Keeps a header from OTEL_EXPORTER_OTLP_HEADERS.</summary>
    private HttpRequestMessage Authorize(HttpRequestMessage request)
    {
        if (collector.UserInfo is { Length: > 0 } credentials)
        {
            var text = Uri.UnescapeDataString(credentials.Contains(':') ? credentials : $"{credentials}:");
            request.Headers.Authorization ??= new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(text)));
        }

        return request;
    }

    private HttpResponseMessage Check(HttpResponseMessage response)
    {
        if (response.IsSuccessStatusCode)
            report(null);
        else
            Report($"HTTP status {(int)response.StatusCode}");
        return response;
    }

    private void Report(string cause) =>
        report(
            HealthCondition.Warning(
                HealthCodes.Collector,
                $"failed to export to the collector at {collector.Authority}: {cause}",
                "Check the address and the credentials in ipvland.telemetry.collector."
            )
        );

    [GeneratedRegex("^(.*?://)?.*@")]
    private static partial Regex Credentials();
}
