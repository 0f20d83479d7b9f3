using System.Net;
using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Builder;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>A node that serves its HTTP API on a Unix socket, and a client connected to it.</summary>
internal sealed class HttpNode : IAsyncDisposable
{
    private readonly string _socket = Path.Combine(Path.GetTempPath(), $"api-{Guid.NewGuid():N}.sock");
    private readonly ApiTcp? _tcp;
    private WebApplication? _app;
    private TcpApi? _tls;
    private JobRunner? _jobs;

    private HttpNode(ApiTcp? tcp) =>
        (_tcp, Http) = (
            tcp,
            new HttpClient(
                new SocketsHttpHandler
                {
                    ConnectCallback = async (_, cancel) => await Connect(cancel),
                    // By default, the client sends the body after 1 s, and fails if the server then rejects it unread.
                    Expect100ContinueTimeout = Timeout.InfiniteTimeSpan,
                }
            )
            {
                BaseAddress = new("http://node/"),
                Timeout = Timeout.InfiniteTimeSpan,
            }
        );

    public TestHost Host { get; } = new();

    public TestNode Node { get; private set; } = null!;

    public HttpClient Http { get; }

    public string Socket => _socket;

    public WebApplication App => _app!;

    /// <summary>The address of the TLS listener. Valid only while it is open.</summary>
    public Uri Tls => new(_tls!.App!.Urls.Single());

    public bool HasTls => _tls is { App: not null };

    public static async Task<HttpNode> Start(ApiTcp? tcp = null)
    {
        var node = new HttpNode(tcp);
        await node.Restart();
        return node;
    }

    public async Task Restart()
    {
        await Stop();
        Node = await Host.Start();
        var settings = new DaemonSettings(
            "h1",
            Path.GetDirectoryName(Host.Journal)!,
            _socket,
            IPAddress.Loopback,
            0,
            [],
            true,
            TimeSpan.Zero,
            TimeSpan.Zero,
            "ERROR",
            null,
            RegistryJournal.InFile
        )
        {
            ApiTcp = _tcp,
        };
        var daemon = new DaemonContext(Node.DaemonNode, settings, 0, DateTimeOffset.UtcNow);
        _app = await ApiServer.Start(daemon);
        _jobs = new(Node.DaemonNode);
        _tls = await TcpApi.Open(daemon, _jobs, TimeSpan.FromMilliseconds(50));
    }

    /// <summary>Stops the APIs before the node, as ipvland does.</summary>
    public async Task Stop()
    {
        if (_jobs is not null)
            await _jobs.DisposeAsync();
        if (_app is not null)
            await _app.DisposeAsync();
        _app = null;
        await Host.Stop();
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await Stop();
        await Host.DisposeAsync();
    }

    private async Task<Stream> Connect(CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(_socket), cancel);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
