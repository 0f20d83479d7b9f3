using System.Net;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using Microsoft.AspNetCore.Builder;

namespace IpvlanActors.Tests.Web.Support;

/// <summary>A node's web server, on a port that stays the same across restarts.</summary>
internal sealed class WebListener : IAsyncDisposable
{
    private readonly int _port = FreePort.Next();
    private WebApplication? _web;
    private NodeTelemetry? _telemetry;

    public string Key { get; set; } = PageAccess.CreateKey();

    public Uri Address => new($"http://127.0.0.1:{_port}/");

    public Uri Link => new(Address, $"?key={Key}");

    public async Task Open(Node node, string folder)
    {
        var settings = DaemonSettings.Read(HoconFiles.Load(null, new Dictionary<string, string>()), folder, null) with
        {
            Web = new(IPAddress.Loopback, _port),
        };
        var context = new DaemonContext(node, settings, 0, DateTimeOffset.UtcNow) { PageKey = Key };
        _telemetry = new(context, enableScraping: true);
        _web = await WebServer.Start(context, _telemetry);
    }

    public async Task Close()
    {
        if (_web is not null)
            await _web.DisposeAsync();
        _telemetry?.Dispose();
        (_web, _telemetry) = (null, null);
    }

    public async ValueTask DisposeAsync() => await Close();
}
