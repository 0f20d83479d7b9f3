using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace IpvlanActors.Daemon.Http;

/// <summary>What all servers of HTTP start from.</summary>
internal static class BareWeb
{
    /// <summary>
    /// Connections that wait to be accepted. Whoever comes to a Unix socket when there is no room is not made to wait:
    /// some clients take that for a connection that was reset. The kernel cuts it down to net.core.somaxconn, which is
    /// as much.
    /// </summary>
    private const int Backlog = 4096;

    /// <summary>
    /// Bytes that a connection may buffer before the application reads them. <see cref="BodyBudget"/> cannot count
    /// these, and the default is 1 MiB per connection.
    /// </summary>
    private const int ReadAhead = 4096;

    /// <summary>The same limit for HTTP/2. This is the smallest flow-control window that Kestrel accepts.</summary>
    private const int Http2Window = 65_535;

    /// <summary>
    /// It hears of nothing but what it is told: neither of ASPNETCORE_URLS nor of an appsettings.json in the folder
    /// that it was started in, either of which could open another listener; and no folder is watched, with all that is
    /// below, for such a file.
    /// </summary>
    public static WebApplicationBuilder New()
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
