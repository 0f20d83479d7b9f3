using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace IpvlanActors.Daemon.Http;

/// <summary>The base configuration of all HTTP servers.</summary>
internal static class MinimalWebHost
{
    /// <summary>
    /// The listen backlog. When it is full, connecting to a Unix socket fails instead of waiting, which some clients
    /// report as a reset. The kernel caps it at net.core.somaxconn, which defaults to the same value.
    /// </summary>
    private const int Backlog = 4096;

    /// <summary>
    /// Bytes that a connection may buffer before the application reads them. <see cref="BodyBudget"/> cannot count
    /// these, and the default is 1 MiB per connection.
    /// </summary>
    public const int ReadAhead = 4096;

    /// <summary>
    /// Limits the unread bytes buffered for HTTP/2. This is the smallest flow-control window that Kestrel accepts.
    /// </summary>
    private const int Http2Window = 65_535;

    /// <summary>
    /// Creates a builder without implicit configuration. ASPNETCORE_URLS or an appsettings.json in the working
    /// directory could otherwise open another listener, and that directory would be watched recursively.
    /// </summary>
    public static WebApplicationBuilder CreateBuilder()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        builder.Services.Configure<SocketTransportOptions>(o =>
            (o.Backlog, o.MaxReadBufferSize) = (Backlog, ReadAhead)
        );
        builder.Services.Configure<KestrelServerOptions>(o =>
        {
            o.Limits.Http2.InitialConnectionWindowSize = Http2Window;
            o.Limits.Http2.InitialStreamWindowSize = Http2Window;
        });
        builder.Services.AddSingleton(new BodyBudget());
        builder.Logging.ClearProviders();
        return builder;
    }
}
