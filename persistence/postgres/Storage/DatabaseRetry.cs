using System.Diagnostics;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// Retries database operations that are safe to repeat: reads, and writes that overwrite earlier attempts.
/// </summary>
internal static class DatabaseRetry
{
    /// <summary>Shorter than the call timeout of the journal's circuit breaker.</summary>
    public static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(7);

    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Retries while the database is unavailable, which includes stale pooled connections after a server restart.
    /// </summary>
    public static async Task<T> Run<T>(Func<Task<T>> operation, CancellationToken cancellationToken)
    {
        for (var started = Stopwatch.GetTimestamp(); ; await Task.Delay(Delay, cancellationToken))
        {
            try
            {
                return await operation();
            }
            catch (Exception e) when (PostgresErrors.IsTransient(e) && Stopwatch.GetElapsedTime(started) < MaxDuration)
            {
                // Retry, so that the request succeeds as soon as the database is back.
            }
        }
    }
}
