using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Limits a listener's concurrent connections. Excess connections receive an error response, whereas Kestrel's own
/// limit closes them silently.
/// </summary>
internal sealed class ConnectionLimit(int most)
{
    /// <summary>The default limit. An idle connection uses a few kilobytes.</summary>
    public const int Most = 8000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private readonly byte[] _answer = Answer(most);
    private int _open;

    /// <summary>Adds the limit to a listener. Call this after configuring TLS.</summary>
    public static void Guard(ListenOptions listener, int most = Most)
    {
        var limit = new ConnectionLimit(most);
        listener.Use(enter => connection => limit.Enter(connection, enter));
    }

    private async Task Enter(ConnectionContext connection, ConnectionDelegate enter)
    {
        try
        {
            if (Interlocked.Increment(ref _open) <= most)
                await enter(connection);
            else
                await TurnAway(connection.Transport);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    /// <summary>
    /// Sends the error, then briefly drains the input. Closing with unread data could discard the response before the
    /// client reads it.
    /// </summary>
    private async Task TurnAway(IDuplexPipe transport)
    {
        Instruments.TurnedAway("connections", "full");
        using var end = new CancellationTokenSource(Patience);
        try
        {
            var asked = await transport.Input.ReadAsync(end.Token);
            await transport.Output.WriteAsync(_answer, end.Token);
            while (!asked.IsCompleted)
            {
                transport.Input.AdvanceTo(asked.Buffer.End);
                asked = await transport.Input.ReadAsync(end.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client timed out or disconnected.
        }
    }

    private static byte[] Answer(int most)
    {
        var text = $"too many open connections (the limit is {most}). Nothing was changed. Retry in a few seconds.";
        var problem = Problems.Of([new(RefusalCodes.Busy, text)], StatusCodes.Status503ServiceUnavailable);
        var body = JsonSerializer.SerializeToUtf8Bytes(problem, ContractJson.Default.Problem);
        var head =
            $"HTTP/1.1 503 Service Unavailable\r\nRetry-After: {Problems.LongestPause}\r\nConnection: "
            + $"close\r\nContent-Type: {Problems.ContentType}\r\nContent-Length: {body.Length}\r\n\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }
}
