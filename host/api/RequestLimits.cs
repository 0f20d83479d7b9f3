namespace IpvlanActors.Api;

/// <summary>
/// The size limits of an HTTP request. Clients check them before sending, because the server closes the connection
/// without reading the rest, so a client that is still sending sees a broken pipe instead of the response.
/// </summary>
internal static class RequestLimits
{
    public const int MaxBodyBytes = 1 << 20;

    /// <summary>Kestrel's limit of 8 KiB for the request line, less room for the method and the version.</summary>
    public const int MaxTargetLength = 8192 - 20;

    /// <param name="target">The escaped path and query.</param>
    /// <returns>A description of the exceeded limit, or null if the request is within the limits.</returns>
    public static string? FindExcess(string target, int bodyBytes) =>
        bodyBytes > MaxBodyBytes ? $"the request has {bodyBytes} bytes, but the limit is {MaxBodyBytes} (1 MiB)"
        : target.Length > MaxTargetLength
            ? $"the request's URL has {target.Length} characters, but the limit is {MaxTargetLength}"
        : null;
}
