using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Owns the echo socket and matches replies to probes. Replies are queued until they are collected.</summary>
internal sealed class EchoProber(IRouteModels models, ProbeSettings settings, ILoggingAdapter log)
{
    /// <summary>The probe timeout, in ticks. Later replies are ignored.</summary>
    private const int ProbeTimeoutTicks = 8;

    private const int OpenRetryTicks = 40;

    private readonly Dictionary<ulong, (Hop Hop, long Tick)> _pending = [];
    private readonly ConcurrentQueue<ulong> _replies = [];
    private IEcho? _echo;
    private long _openAttempts;

    /// <summary>The reason the socket cannot be opened, or empty.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Opens the socket if necessary, and returns whether it is open. Call this once per tick.</summary>
    /// <param name="onReply">Called on the socket's thread after a reply has been queued.</param>
    public bool TryOpen(Action onReply)
    {
        if (!settings.IsEnabled())
        {
            _echo?.Dispose();
            (_echo, _openAttempts, Problem) = (null, 0, "");
            return false;
        }

        if (_echo is not null || settings.Open is null || _openAttempts++ % OpenRetryTicks != 0)
            return _echo is not null;
        try
        {
            _echo = settings.Open(nonce =>
            {
                _replies.Enqueue(nonce);
                onReply();
            });
            Problem = "";
        }
        catch (IOException e)
        {
            if (Problem.Length == 0)
                log.Error(e, "failed to open the socket for probing next hops");
            Problem = e.Message;
        }

        return _echo is not null;
    }

    /// <returns>False if this host failed to send the probe.</returns>
    public bool Send(Hop hop, long tick)
    {
        if (models.Kernel.Current.Observed.Link(hop.Link) is not { } link)
            return false;
        var nonce = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        _pending[nonce] = (hop, tick);
        return _echo!.SendProbe(hop.Address, link.Index, nonce);
    }

    /// <summary>Applies the queued replies and discards probes that have timed out.</summary>
    public PeerLivenessTracker CollectReplies(PeerLivenessTracker tracker, long tick)
    {
        while (_replies.TryDequeue(out var nonce))
        {
            if (_pending.Remove(nonce, out var probe))
                tracker = tracker.OnProbeReply(probe.Hop);
        }

        foreach (var (nonce, probe) in _pending)
        {
            if (tick - probe.Tick > ProbeTimeoutTicks)
                _pending.Remove(nonce);
        }

        return tracker;
    }

    public void Close() => _echo?.Dispose();
}
