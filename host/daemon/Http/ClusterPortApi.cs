using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Http;

/// <summary>The certificate of a caller on the cluster port.</summary>
internal sealed record ClusterPortCaller(X509Certificate2 Certificate);

/// <summary>
/// Serves the API to holders of a profile. The cluster transport accepts and authenticates their connections, and this
/// class passes them to a Kestrel server, which it starts for the first caller.
/// </summary>
internal sealed class ClusterPortApi(DaemonContext daemon) : IConnectionListenerFactory, IConnectionListener
{
    private readonly Channel<ConnectionContext> _accepted = Channel.CreateUnbounded<ConnectionContext>();
    private readonly Lock _lock = new();
    private Task<WebApplication>? _server;
    private bool _isClosed;

    /// <summary>A placeholder, because the server opens no socket.</summary>
    public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 0);

    /// <summary>Completes when the connection has ended.</summary>
    public async Task Serve(SslStream stream, IPEndPoint remote, CancellationToken cancel)
    {
        Task starting;
        lock (_lock)
        {
            if (_isClosed)
                return;
            starting = _server ??= Task.Run(Start, CancellationToken.None);
        }

        await starting;
        var connection = new StreamConnection(stream) { RemoteEndPoint = remote, LocalEndPoint = EndPoint };
        connection.Features.Set(new ClusterPortCaller((X509Certificate2)stream.RemoteCertificate!));
        if (_accepted.Writer.TryWrite(connection))
            await connection.Run(cancel);
    }

    /// <summary>Completes the requests in progress, and serves no further ones.</summary>
    public async Task Close()
    {
        lock (_lock)
            _isClosed = true;
        if (_server is null)
            return;
        await using var server = await _server;
        await ServerShutdown.Drain(server);
    }

    ValueTask<IConnectionListener> IConnectionListenerFactory.BindAsync(
        EndPoint endpoint,
        CancellationToken cancellationToken
    ) => new(this);

    async ValueTask<ConnectionContext?> IConnectionListener.AcceptAsync(CancellationToken cancellationToken) =>
        await _accepted.Reader.WaitToReadAsync(cancellationToken) && _accepted.Reader.TryRead(out var next)
            ? next
            : null;

    ValueTask IConnectionListener.UnbindAsync(CancellationToken cancellationToken) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _accepted.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    private async Task<WebApplication> Start()
    {
        var app = ApiServer.Build(daemon, kestrel => kestrel.Listen(EndPoint, o =>
                {
                    o.Protocols = HttpProtocols.Http1;
                    ConnectionLimit.Apply(o);
                }), transport: this);
        await app.StartAsync();
        return app;
    }

    /// <summary>Copies between a stream and Kestrel. It reads ahead, so an idle event stream sees a close.</summary>
    private sealed class StreamConnection : ConnectionContext, IDuplexPipe
    {
        private readonly Stream _stream;
        private readonly Pipe _input = new(
            new(pauseWriterThreshold: MinimalWebHost.ReadAhead, resumeWriterThreshold: MinimalWebHost.ReadAhead / 2)
        );
        private readonly Pipe _output = new();
#pragma warning disable CA2213 // The source has no timer, and Kestrel uses its token after the connection has ended.
        private readonly CancellationTokenSource _closed = new();
#pragma warning restore CA2213

        public StreamConnection(Stream stream) =>
            (_stream, Transport, ConnectionClosed) = (stream, this, _closed.Token);

        public override string ConnectionId { get; set; } = Guid.NewGuid().ToString("N");

        public override IFeatureCollection Features { get; } = new FeatureCollection();

        public override IDictionary<object, object?> Items { get; set; } = new ConnectionItems();

        public override IDuplexPipe Transport { get; set; }

        public PipeReader Input => _input.Reader;

        public PipeWriter Output => _output.Writer;

        public async Task Run(CancellationToken cancel)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, _closed.Token);
            Task[] copies =
            [
                _stream.CopyToAsync(_input.Writer, stop.Token),
                _output.Reader.CopyToAsync(_stream, stop.Token),
            ];
            await Task.WhenAny(copies);
            await _closed.CancelAsync();
            await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _input.Writer.CompleteAsync();
            await _output.Reader.CompleteAsync();
        }

        public override void Abort(ConnectionAbortedException abortReason) => _ = _closed.CancelAsync();

        public override async ValueTask DisposeAsync()
        {
            await _output.Writer.CompleteAsync();
            await base.DisposeAsync();
        }
    }
}
