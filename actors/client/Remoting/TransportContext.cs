using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>The settings and services that the parts of one <see cref="SocketTransport"/> share.</summary>
internal sealed class TransportContext
{
    private const int MaxLoggedPeers = 1024;

    private readonly ConcurrentDictionary<string, string> _lastProblems = new(StringComparer.Ordinal);

    /// <exception cref="InvalidOperationException">TLS is enabled without credentials.</exception>
    public TransportContext(ActorSystem system, Config config, CancellationToken stopping)
    {
        (Stopping, Peers) = (stopping, PeerTable.Of(system));
        Detours = new(this);
        Log = Logging.GetLogger(system, nameof(SocketTransport));
        Access = system.Settings.Setup.Get<AccessSetup>().GetOrElse(new());
        MaxFrameBytes = (int)config.GetByteSize("maximum-frame-size", null)!.Value;
        MaxQueuedBytes = config.GetByteSize("maximum-queue-size", null) ?? 32 << 20;
        MaxHandshakes = config.GetInt("maximum-handshakes", 1024);
        MaxBackoff = config.GetTimeSpan("maximum-backoff", TimeSpan.FromSeconds(1));
        HandshakeTimeout = config.GetTimeSpan("connection-timeout");
        if (config.GetBoolean("enable-ssl"))
        {
            var setup = TlsSetup.Find(system)
                ?? throw new InvalidOperationException("TLS is enabled, but no credentials are configured.");
            Tls = new(setup, Access);
        }
    }

    public ILoggingAdapter Log { get; }
    public PeerTable Peers { get; }
    public AccessSetup Access { get; }

    public DetourProtocol Detours { get; }
    public TlsHandshaker? Tls { get; }
    public CancellationToken Stopping { get; }
    public int MaxFrameBytes { get; }
    public long MaxQueuedBytes { get; }
    public int MaxHandshakes { get; }
    public TimeSpan MaxBackoff { get; }
    public TimeSpan HandshakeTimeout { get; }

    public CancellationTokenSource StartHandshakeTimeout()
    {
        var timeout = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
        timeout.CancelAfter(HandshakeTimeout);
        return timeout;
    }

    public void ReportRejection(string peer, string reason)
    {
        Peers.CountRejection();
        if (IsNewProblem(peer, reason))
            Log.Warning("rejected the certificate of {Peer}: {Reason}", peer, reason);
    }

    public void ReportTlsFailure(string peer, Exception error)
    {
        var reason = error.GetBaseException().Message;
        if (!IsNewProblem(peer, reason))
            return;
        Log.Warning(
            "TLS handshake failed with {Peer}: {Reason}. If the peer rejected this certificate, check its log",
            peer,
            reason.TrimEnd('.')
        );
    }

    /// <summary>Logs the peer's next handshake problem even if it repeats an earlier one.</summary>
    public void ReportSuccess(string peer) => _lastProblems.TryRemove(peer, out _);

    /// <summary>Rejected peers keep retrying, so only changes are logged.</summary>
    private bool IsNewProblem(string peer, string reason)
    {
        if (_lastProblems.GetValueOrDefault(peer) == reason)
            return false;
        if (_lastProblems.Count >= MaxLoggedPeers)
            _lastProblems.Clear();
        _lastProblems[peer] = reason;
        return true;
    }
}

/// <summary>Gives <see cref="SocketTransport"/> the revocation list, and the clock for certificate expiry.</summary>
internal sealed class AccessSetup : Setup
{
    public Func<PeerCertificate, bool> IsRevoked { get; init; } = static _ => false;

    /// <summary>Whether the list of revoked certificates is available. Until it is, API clients are ignored.</summary>
    public Func<bool> HasRevocationList { get; init; } = static () => true;

    public bool ServesClients { get; init; } = true;

    public TimeProvider Clock { get; init; } = TimeProvider.System;
}
