namespace IpvlanActors.Daemon.Http;

/// <summary>Reads the Idempotency-Key header, which the node validates.</summary>
internal static class IdempotencyKeyHeader
{
    public const string Header = "Idempotency-Key";

    public static string? Read(HttpContext http) =>
        http.Request.Headers.TryGetValue(Header, out var value) ? value.ToString() : null;
}
