using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using IpvlanActors.Runtime.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Limits a listener's concurrent connections. Excess connections receive an error response, whereas Kestrel's own
/// limit closes them silently.
/// </summary>
internal sealed class ConnectionLimit(int maxConnections)
{
    /// <summary>The default limit. An idle connection uses a few kilobytes.</summary>
    public const int DefaultMaxConnections = 8000;

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);
    private readonly byte[] _busyResponse = BuildBusyResponse(maxConnections);
    private int _openConnections;

    /// <summary>Adds the limit to a listener. Call this after configuring TLS.</summary>
    public static void Apply(ListenOptions listener, int maxConnections = DefaultMaxConnections)
    {
        var limit = new ConnectionLimit(maxConnections);
        listener.Use(next => connection => limit.OnConnection(connection, next));
    }

    private async Task OnConnection(ConnectionContext connection, ConnectionDelegate next)
    {
        try
        {
            if (Interlocked.Increment(ref _openConnections) <= maxConnections)
                await next(connection);
            else
                await Reject(connection.Transport);
        }
        finally
        {
            Interlocked.Decrement(ref _openConnections);
        }
    }

    /// <summary>
    /// Sends the error, then briefly drains the input. Closing with unread data could discard the response before the
    /// client reads it.
    /// </summary>
    private async Task Reject(IDuplexPipe transport)
    {
        Instruments.RecordRejection("connections", "full");
        using var timeout = new CancellationTokenSource(DrainTimeout);
        try
        {
            var read = await transport.Input.ReadAsync(timeout.Token);
            await transport.Output.WriteAsync(_busyResponse, timeout.Token);
            while (!read.IsCompleted)
            {
                transport.Input.AdvanceTo(read.Buffer.End);
                read = await transport.Input.ReadAsync(timeout.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client timed out or disconnected.
        }
    }

    private static byte[] BuildBusyResponse(int maxConnections)
    {
        var text =
            $"too many open connections (the limit is {maxConnections}). Nothing was changed. Retry in a few seconds.";
        var problem = Problems.Create([new(RefusalCodes.Busy, text)], StatusCodes.Status503ServiceUnavailable);
        var body = JsonSerializer.SerializeToUtf8Bytes(problem, ContractJson.Default.Problem);
        var head =
            $"HTTP/1.1 503 Service Unavailable\r\nRetry-After: {Problems.MaxRetryAfterSeconds}\r\nConnection: "
            + $"close\r\nContent-Type: {Problems.ContentType}\r\nContent-Length: {body.Length}\r\n\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }
}
