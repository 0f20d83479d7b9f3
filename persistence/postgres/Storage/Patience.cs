using System.Diagnostics;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// Retries operations that are safe to repeat: reads, and writes where only the last attempt matters.
/// </summary>
internal static class Patience
{
    /// <summary>Shorter than the call timeout of the journal's circuit breaker.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(7);

    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Retries while the database is unavailable, which includes stale pooled connections after a server restart.
    /// </summary>
    public static async Task<T> Ask<T>(Func<Task<T>> question, CancellationToken cancellationToken)
    {
        for (var asked = Stopwatch.GetTimestamp(); ; await Task.Delay(Pause, cancellationToken))
        {
            try
            {
                return await question();
            }
            catch (Exception e) when (Faults.IsAway(e) && Stopwatch.GetElapsedTime(asked) < Limit)
            {
                // Retry, so that the request succeeds as soon as the database is back.
            }
        }
    }
}
