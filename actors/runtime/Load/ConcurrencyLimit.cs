using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Load;

/// <summary>
/// Limits concurrent requests of one kind, with a bounded queue and a queue timeout. Excess requests are rejected
/// before any work starts. Each kind has its own limit, so that one cannot starve another.
/// </summary>
/// <param name="what">The plural name of the request kind, for messages and metrics.</param>
/// <param name="atOnce">The maximum number of concurrent requests.</param>
/// <param name="waiting">The maximum number of queued requests.</param>
/// <param name="most">The fraction of the memory limit above which requests are rejected.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to free.")]
public sealed class ConcurrencyLimit(string what, int atOnce, int waiting, double most)
{
    /// <summary>List requests are shed first under memory pressure, because they are safe to retry.</summary>
    public const double MostForLists = 0.7;

    public const double MostForCommands = 0.85;

    /// <summary>
    /// The queue timeout. Shorter than all client timeouts: 12 s for services, at least 50 s for others.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private const string HasGone = "The client disconnected while the request was queued.";
    private const string LessOrMore = "If this persists, raise MemoryMax= in its systemd unit.";

    private readonly SemaphoreSlim _free = new(atOnce);
    private int _waiting;

    /// <summary>The number of queued requests.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    /// <param name="gone">Cancelled when the client disconnects, which drops a queued request.</param>
    /// <returns>The error, or null if the request may run. It must then call <see cref="Leave"/>.</returns>
    public async Task<Refusal?> Enter(CancellationToken gone)
    {
        if (MemoryShare.IsAbove(most))
            return Refuse("memory", $"ipvland is using more than {most:P0} of its memory limit. {LessOrMore}");
        if (await _free.WaitAsync(0, CancellationToken.None))
            return null;
        var busy = $"{atOnce} {what} are in progress on this host";
        try
        {
            if (Interlocked.Increment(ref _waiting) > waiting)
                return Refuse("full", waiting > 0 ? $"{busy}, and {waiting} more are queued." : $"{busy}.");
            if (!await _free.WaitAsync(Patience, gone))
                return Refuse(
                    "late",
                    $"{busy}, and this request timed out after {Patience.TotalSeconds} s in the queue."
                );
        }
        catch (OperationCanceledException)
        {
            return Refuse("gone", HasGone);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        if (!gone.IsCancellationRequested)
            return null;
        Leave();
        return Refuse("gone", HasGone);
    }

    public void Leave() => _free.Release();

    private Refusal Refuse(string reason, string text)
    {
        Instruments.TurnedAway(what, reason);
        return new(RefusalCodes.Busy, $"{text} Nothing was changed. Retry in a few seconds.");
    }
}
