using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Threading.RateLimiting;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime;

/// <summary>
/// Limits concurrent requests of one kind, with a bounded queue and a queue timeout. Excess requests are rejected
/// before any work starts. Each kind has its own limit, so that one cannot starve another.
/// </summary>
/// <param name="name">The plural name of the request kind, for messages and metrics.</param>
/// <param name="maxConcurrent">The maximum number of concurrent requests.</param>
/// <param name="maxQueued">The maximum number of queued requests.</param>
/// <param name="maxMemoryFraction">The fraction of the memory limit above which requests are rejected.</param>
[SuppressMessage("Design", "CA1001", Justification = "The limiter holds no timers or handles.")]
public sealed class ConcurrencyLimit(string name, int maxConcurrent, int maxQueued, double maxMemoryFraction)
{
    /// <summary>List requests are shed first under memory pressure, because they are safe to retry.</summary>
    public const double ListMemoryThreshold = 0.7;

    public const double CommandMemoryThreshold = 0.85;

    /// <summary>
    /// The queue timeout. Shorter than all client timeouts: 12 s for services, at least 50 s for others.
    /// </summary>
    private static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(10);

    private const string DisconnectedMessage = "The client disconnected while the request was queued.";
    private const string MemoryAdvice = "If this persists, raise MemoryMax= in its systemd unit.";

    private readonly ConcurrencyLimiter _limiter = new(new() { PermitLimit = maxConcurrent, QueueLimit = maxQueued });

    /// <summary>The leases of running requests. Each holds one permit, so they are interchangeable.</summary>
    private readonly ConcurrentQueue<RateLimitLease> _leases = [];

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <param name="cancellationToken">Cancelled when the client disconnects, which drops a queued request.</param>
    /// <returns>The error, or null if the request may run. It must then call <see cref="Release"/>.</returns>
    public async Task<Refusal?> Enter(CancellationToken cancellationToken)
    {
        if (MemoryPressure.IsAbove(maxMemoryFraction))
        {
            return Refuse(
                "memory",
                $"ipvland is using more than {maxMemoryFraction:P0} of its memory limit. {MemoryAdvice}"
            );
        }
        if (TryHold(_limiter.AttemptAcquire()))
            return null;
        var busy = $"{maxConcurrent} {name} are in progress on this host";
        using var timeout = new CancellationTokenSource(QueueTimeout, Clock);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            if (!TryHold(await _limiter.AcquireAsync(1, wait.Token)))
                return Refuse("full", maxQueued > 0 ? $"{busy}, and {maxQueued} more are queued." : $"{busy}.");
        }
        catch (OperationCanceledException)
        {
            return cancellationToken.IsCancellationRequested
                ? Refuse("gone", DisconnectedMessage)
                : Refuse(
                    "late",
                    $"{busy}, and this request timed out after {QueueTimeout.TotalSeconds} s in the queue."
                );
        }

        if (!cancellationToken.IsCancellationRequested)
            return null;
        Release();
        return Refuse("gone", DisconnectedMessage);
    }

    public void Release()
    {
        if (_leases.TryDequeue(out var lease))
            lease.Dispose();
    }

    private bool TryHold(RateLimitLease lease)
    {
        if (lease.IsAcquired)
            _leases.Enqueue(lease);
        return lease.IsAcquired;
    }

    private Refusal Refuse(string reason, string text)
    {
        Instruments.RecordRejection(name, reason);
        return new(RefusalCodes.Busy, $"{text} Nothing was changed. Retry in a few seconds.");
    }
}

/// <summary>Compares this process's memory use with its limit: physical memory or the cgroup limit.</summary>
internal static class MemoryPressure
{
    /// <summary>The minimum interval between forced garbage collections.</summary>
    private static readonly TimeSpan MinCollectionInterval = TimeSpan.FromSeconds(2);

    private static long _lastCollection = -(long)MinCollectionInterval.TotalMilliseconds;

    public static bool IsAbove(double fraction)
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (limit <= 0 || GC.GetTotalMemory(forceFullCollection: false) <= limit * fraction)
            return false;
        Collect();
        return GC.GetTotalMemory(forceFullCollection: false) > limit * fraction;
    }

    /// <summary>Forces a collection, so that uncollected garbage does not cause requests to be rejected.</summary>
    private static void Collect()
    {
        var (last, now) = (Volatile.Read(ref _lastCollection), Environment.TickCount64);
        if (
            now - last >= MinCollectionInterval.TotalMilliseconds
            && Interlocked.CompareExchange(ref _lastCollection, now, last) == last
        )
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true);
        }
    }
}
