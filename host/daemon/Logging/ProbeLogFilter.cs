using System.Text.RegularExpressions;
using Akka.Event;

namespace IpvlanActors.Daemon.Logging;

/// <summary>
/// Suppresses log noise from TCP probes by other hosts, doctor or monitoring. For each probe, Akka.Remote logs a failed
/// TLS handshake and a warning about malicious traffic. The same lines are suppressed for rejected certificates, whose
/// cause has already been logged.
/// </summary>
internal sealed partial class ProbeLogFilter
{
    private const string Source = "TcpServerHandler";

    /// <summary>The number of peers to track, since the log lines of concurrent probes interleave.</summary>
    private const int MaxPeers = 64;

    private readonly Queue<string> _peers = new();

    public bool ShouldSuppress(LogEvent e)
    {
        if (!e.LogSource.StartsWith(Source, StringComparison.Ordinal) || e.Message?.ToString() is not { } text)
            return false;
        if (text.Contains("TLS handshake failed", StringComparison.Ordinal) && IsClosed(e, text))
        {
            _peers.Enqueue($"[{PeerRegex().Match(text).Groups[1].Value}]");
            if (_peers.Count > MaxPeers)
                _peers.Dequeue();
            return true;
        }

        return text.StartsWith("Rejected incoming connection", StringComparison.Ordinal)
            && _peers.Any(p => text.Contains(p, StringComparison.Ordinal));
    }

    private static bool IsClosed(LogEvent e, string text) =>
        text + e.Cause?.Message is var message
        && (
            message.Contains("Channel is closed", StringComparison.Ordinal)
            || message.Contains("Failed to write", StringComparison.Ordinal) // closed amid the handshake
            || message.Contains("RemoteCertificateValidationCallback", StringComparison.Ordinal)
        );

    /// <summary>Matches the remote address in <c>[local->remote]</c>.</summary>
    [GeneratedRegex(@"->(.+?:\d+)\]")]
    private static partial Regex PeerRegex();
}
