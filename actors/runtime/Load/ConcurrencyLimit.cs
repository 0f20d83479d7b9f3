using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Load;

/// <summary>
/// Limits concurrent requests of one kind, with a bounded queue and a queue timeout. Excess requests are rejected
/// before any work starts. Each kind has its own limit, so that one cannot starve another.
/// </summary>
/// <param name="name">The plural name of the request kind, for messages and metrics.</param>
/// <param name="maxConcurrent">The maximum number of concurrent requests.</param>
/// <param name="maxQueued">The maximum number of queued requests.</param>
/// <param name="maxMemoryFraction">The fraction of the memory limit above which requests are rejected.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to free.")]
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

    private readonly SemaphoreSlim _slots = new(maxConcurrent);
    private int _queued;

    /// <summary>The number of queued requests.</summary>
    public int QueuedCount => Volatile.Read(ref _queued);

    /// <param name="cancellationToken">Cancelled when the client disconnects, which drops a queued request.</param>
    /// <returns>The error, or null if the request may run. It must then call <see cref="Release"/>.</returns>
    public async Task<Refusal?> Enter(CancellationToken cancellationToken)
    {
        if (MemoryPressure.IsAbove(maxMemoryFraction))
            return Refuse(
                "memory",
                $"ipvland is using more than {maxMemoryFraction:P0} of its memory limit. {MemoryAdvice}"
            );
        if (await _slots.WaitAsync(0, CancellationToken.None))
            return null;
        var busy = $"{maxConcurrent} {name} are in progress on this host";
        try
        {
            if (Interlocked.Increment(ref _queued) > maxQueued)
                return Refuse("full", maxQueued > 0 ? $"{busy}, and {maxQueued} more are queued." : $"{busy}.");
            if (!await _slots.WaitAsync(QueueTimeout, cancellationToken))
                return Refuse(
                    "late",
                    $"{busy}, and this request timed out after {QueueTimeout.TotalSeconds} s in the queue."
                );
        }
        catch (OperationCanceledException)
        {
            return Refuse("gone", DisconnectedMessage);
        }
        finally
        {
            Interlocked.Decrement(ref _queued);
        }

        if (!cancellationToken.IsCancellationRequested)
            return null;
        Release();
        return Refuse("gone", DisconnectedMessage);
    }

    public void Release() => _slots.Release();

    private Refusal Refuse(string reason, string text)
    {
        Instruments.RecordRejection(name, reason);
        return new(RefusalCodes.Busy, $"{text} Nothing was changed. Retry in a few seconds.");
    }
}
