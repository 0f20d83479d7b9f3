using System.Collections.Frozen;
using System.Reflection;
using System.Security.Cryptography;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// Serves the embedded files of Web/Page. Browsers may cache them but must revalidate each time, because the node may
/// have been upgraded.
/// </summary>
internal static class PageFiles
{
    private const string ResourcePrefix = "page/";
    private const string IndexPath = "/page/index.html";

    /// <summary>
    /// Forbids external and inline content and HTML built from strings, so that a network name cannot inject a script.
    /// </summary>
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri "
        + "'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    private static readonly Lazy<FrozenDictionary<string, PageFile>> Files = new(Load);

    /// <summary>Adds security headers to every response of this listener, including API responses.</summary>
    public static Task AddSecurityHeaders(HttpContext context, RequestDelegate next)
    {
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        return next(context);
    }

    public static Task Serve(HttpContext context, RequestDelegate next)
    {
        var path = context.Request.Path == "/" ? IndexPath : context.Request.Path.Value!;
        return Files.Value.TryGetValue(path, out var file) ? Send(context, file) : next(context);
    }

    private static Task Send(HttpContext context, PageFile file)
    {
        var response = context.Response;
        response.Headers.ETag = file.ETag;
        response.Headers.CacheControl = "no-cache";
        if (
            context.Request.Headers.IfNoneMatch.Any(t =>
                t is not null && t.Contains(file.ETag, StringComparison.Ordinal)
            )
        )
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        response.ContentType = file.ContentType;
        response.ContentLength = file.Bytes.Length;
        return HttpMethods.IsHead(context.Request.Method)
            ? Task.CompletedTask
            : response.Body.WriteAsync(file.Bytes).AsTask();
    }

    private static FrozenDictionary<string, PageFile> Load()
    {
        var assembly = Assembly.GetExecutingAssembly();
        return assembly
            .GetManifestResourceNames()
            .Where(n => n.StartsWith(ResourcePrefix, StringComparison.Ordinal))
            .ToFrozenDictionary(n => "/" + n, n => Read(assembly, n), StringComparer.Ordinal);
    }

    private static PageFile Read(Assembly assembly, string name)
    {
        using var stream = assembly.GetManifestResourceStream(name)!;
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return new(bytes, GetContentType(name), $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8))}\"");
    }

    private static string GetContentType(string name) =>
        Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            var other => throw new InvalidOperationException($"page file {name} has unknown extension {other}."),
        };

    /// <param name="ETag">The ETag, derived from the content.</param>
    private sealed record PageFile(ReadOnlyMemory<byte> Bytes, string ContentType, string ETag);
}
