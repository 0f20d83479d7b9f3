using System.Globalization;
using System.Text;
using IpvlanActors.Api;
using Tmds.Linux;

namespace IpvlanActors.Cni.Node;

/// <summary>
/// Sends one HTTP/1.0 request over a blocking connection to the node's Unix socket. Starting HttpClient would take
/// longer than the rest of the invocation.
/// </summary>
/// <param name="caller">The caller on whose behalf the plugin acts. The node records it in the journal.</param>
internal sealed class NodeSocket(string path, TimeSpan timeout, string caller)
{
    private static readonly TimeSpan ConnectInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long to retry while no process listens on the socket.</summary>
    public TimeSpan StartupTimeout { get; init; }

    /// <summary>Called before the first retry of a connection.</summary>
    public Action? OnWaiting { get; init; }

    /// <returns>The status, the body, and the Retry-After value in seconds, if present.</returns>
    /// <exception cref="CniException">
    /// The request is too large, or the node is unreachable or did not respond
    /// (<see cref="CniException.IsOutcomeUnknown"/>).
    /// </exception>
    public (int Status, byte[] Body, int? Later) Send(string method, string target, byte[] body)
    {
        if (RequestLimits.FindExcess(target, body.Length) is { } excess)
            throw new CniException(CniCode.InvalidConfiguration, $"{excess}. Shorten the network configuration");
        using var socket = Connect();
        try
        {
            var head = Encoding.ASCII.GetBytes(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{method} {target} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: "
                        + $"{body.Length}\r\nIpvland-For: {caller}\r\n\r\n"
                )
            );
            socket.Send([.. head, .. body]);
            return ParseResponse(ReadToEnd(socket))
                ?? throw CreateNoResponseError(path, "connection closed before the response was complete");
        }
        catch (LibCException e)
        {
            throw e.Errno == LibC.EAGAIN
                ? CreateNoResponseError(
                    path,
                    string.Create(CultureInfo.InvariantCulture, $"timed out after {timeout.TotalSeconds:0} s"),
                    isUnreachable: false
                )
                : CreateNoResponseError(path, $"connection lost ({e.Message})");
        }
    }

    private UnixSocket Connect()
    {
        try
        {
            return ConnectWhenListening();
        }
        catch (LibCException e)
        {
            var reason =
                e.Errno == LibC.EACCES ? "permission denied; root is required"
                : e.Errno == LibC.ECONNREFUSED ? "connection refused"
                : e.Errno == LibC.ENOENT ? "no such file"
                : e.Message;
            throw new CniException(
                CniCode.TryAgain,
                $"ipvland is unreachable at {path} ({reason}). During a boot, it may still be starting. On "
                    + "Kubernetes, see the log of this node's ipvland pod. Start it with 'systemctl start ipvland' "
                    + "elsewhere, or set \"socket\" in the network configuration"
            )
            {
                IsNodeUnreachable = true,
            };
        }
    }

    private UnixSocket ConnectWhenListening()
    {
        var deadline = Environment.TickCount64 + StartupTimeout.TotalMilliseconds;
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                return new(path, timeout);
            }
            catch (LibCException e)
                when ((e.Errno == LibC.ENOENT || e.Errno == LibC.ECONNREFUSED) && Environment.TickCount64 < deadline)
            {
                if (isFirst)
                    OnWaiting?.Invoke();
                using var waitHandle = new ManualResetEvent(false);
                waitHandle.WaitOne(ConnectInterval);
            }
        }
    }

    private static byte[] ReadToEnd(UnixSocket socket)
    {
        var buffer = new byte[8192];
        for (var length = 0; ; )
        {
            if (length == buffer.Length)
                Array.Resize(ref buffer, 2 * length);
            var read = socket.Receive(buffer.AsSpan(length));
            if (read == 0)
                return buffer[..length];
            length += read;
        }
    }

    /// <returns>The parsed response, or null if it is incomplete.</returns>
    private static (int Status, byte[] Body, int? Later)? ParseResponse(byte[] response)
    {
        var end = response.AsSpan().IndexOf("\r\n\r\n"u8);
        if (end < 0)
            return null;
        var lines = Encoding.ASCII.GetString(response, 0, end).Split("\r\n");
        var statusLine = lines[0].Split(' ');
        var body = response[(end + 4)..];
        var contentLength = FindHeader(lines, "Content-Length:");
        var isComplete = contentLength is null || contentLength == body.Length.ToString(CultureInfo.InvariantCulture);
        return isComplete && statusLine.Length > 1 && ParseNumber(statusLine[1]) is { } status
            ? (status, body, ParseNumber(FindHeader(lines, "Retry-After:")))
            : null;
    }

    private static int? ParseNumber(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? FindHeader(string[] lines, string name) =>
        Array.Find(lines, l => l.StartsWith(name, StringComparison.OrdinalIgnoreCase))?[name.Length..].Trim();

    private static CniException CreateNoResponseError(string path, string reason, bool isUnreachable = true) =>
        new(CniCode.TryAgain, $"no response from ipvland at {path}: {reason}. Check the ipvland log")
        {
            IsOutcomeUnknown = true,
            IsNodeUnreachable = isUnreachable,
        };
}
