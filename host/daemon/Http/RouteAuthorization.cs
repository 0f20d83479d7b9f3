namespace IpvlanActors.Daemon.Http;

/// <summary>
/// The role that each HTTP route requires. The check runs before the body is read and covers routes that dispatch no
/// command, such as reload. The dispatcher then authorizes each command, including its network.
/// </summary>
internal static class RouteAuthorization
{
    /// <summary>Returns the lowest role that may send the request. Unlisted changes require the admin role.</summary>
    public static CallerRole RequiredRole(HttpContext context) =>
        (context.Request.Method, (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText) switch
        {
            (_, EnrolmentApi.TokensPath or EnrolmentApi.StatusPath) => CallerRole.Admin,
            ("GET" or "HEAD", _) => CallerRole.Reader,
            ("POST", "/v1/networks" or "/v1/networks/{name}/check") => CallerRole.Client,
            ("POST", "/v1/endpoints" or "/v1/endpoints/{name}/check") => CallerRole.Client,
            ("POST", "/v1/endpoints/{name}/leave" or "/v1/endpoints/{name}/repair") => CallerRole.Client,
            ("POST", TraceApi.Path) => CallerRole.Client,
            ("DELETE", "/v1/networks/{name}" or "/v1/endpoints/{name}") => CallerRole.Client,
            ("POST", ApplyApi.Path) => CallerRole.Client,
            ("PATCH", "/v1/networks/{name}") => CallerRole.Client,
            (_, null) => CallerRole.Client, // No route matched, so the response is 404, 405 or 415.
            _ => CallerRole.Admin,
        };
}
