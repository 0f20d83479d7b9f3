using System.Net;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>A request that the API server did not answer, or refused.</summary>
/// <param name="status">The status of the server's own refusal, or null for any other failure.</param>
internal sealed class KubernetesException(string message, HttpStatusCode? status = null)
    : IOException(message),
        IThrottledFailure
{
    /// <summary>Keeps a faulty proxy from suspending all requests indefinitely.</summary>
    private const int MaxRetrySeconds = 300;

    public HttpStatusCode? Status => status;

    public TimeSpan? RetryAfter { get; private init; }

    /// <summary>
    /// Whether the server cannot continue from the request's resource version or page. The version has expired, or the
    /// server's database was restored to an earlier one.
    /// </summary>
    public bool IsVersionUnavailable { get; private init; }

    /// <param name="body">The server's Status object, or whatever a proxy returned instead.</param>
    /// <param name="retryAfter">The value of the header Retry-After, which a refusal within a watch lacks.</param>
    public static KubernetesException FromRefusal(string action, int? code, JsonNode? body, TimeSpan? retryAfter)
    {
        var isStatus = (string?)body?["kind"] == "Status";
        var (status, details) = ((HttpStatusCode?)code, isStatus ? body!["details"] : null);
        var cause = (string?)body?["message"] ?? (code is null ? "invalid data" : $"status {code}");
        var seconds = retryAfter?.TotalSeconds ?? (int?)details?["retryAfterSeconds"];

        // A 404 from a proxy, or for an unknown route, does not prove that the object is gone.
        var isConclusive = isStatus && (status != HttpStatusCode.NotFound || details?["name"] is not null);
        return new($"the Kubernetes API {action}: {cause.TrimEnd('.')}.", isConclusive ? status : null)
        {
            RetryAfter =
                code is 429 or >= 500 && seconds is { } delay
                    ? TimeSpan.FromSeconds(Math.Clamp(delay, 1, MaxRetrySeconds))
                    : null,
            IsVersionUnavailable =
                status == HttpStatusCode.Gone
                || (details?["causes"] as JsonArray ?? []).Any(c => (string?)c?["reason"] == "ResourceVersionTooLarge"),
        };
    }
}
