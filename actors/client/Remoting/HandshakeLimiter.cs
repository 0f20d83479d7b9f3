using System.Net;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Limits the number of inbound connections that have not authenticated. At the limit, a source with more than its
/// share loses its oldest connection. If there is no such source, new connections wait in the listen backlog until a
/// handshake ends or exceeds the grace period. Stalled connections therefore cannot lock out hosts.
/// </summary>
internal sealed class HandshakeLimiter(int capacity, TimeSpan gracePeriod)
{
    private const int SharePerSource = 4;

    private readonly Lock _lock = new();

    /// <summary>The handshakes in progress, oldest first.</summary>
    private readonly List<Slot> _slots = [];
    private TaskCompletionSource? _released;

    /// <summary>Waits for a free slot. Calls must not overlap.</summary>
    /// <param name="connection">Disposed if the handshake is evicted.</param>
    /// <returns>The slot, which the caller disposes when the handshake has ended.</returns>
    public async Task<IDisposable> Enter(IPAddress source, IDisposable connection, CancellationToken cancel)
    {
        while (true)
        {
            var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Slot victim;
            TimeSpan wait;
            lock (_lock)
            {
                if (_slots.Count < capacity)
                {
                    _slots.Add(new(this, source, connection));
                    return _slots[^1];
                }

                var busiest = _slots.CountBy(s => s.Source).MaxBy(c => c.Value);
                (victim, wait) =
                    busiest.Value > SharePerSource
                        ? (_slots.First(s => s.Source.Equals(busiest.Key)), TimeSpan.Zero)
                        : (_slots[0], gracePeriod - _slots[0].Age);
                _released = released;
            }

            if (wait > TimeSpan.Zero)
                await released.Task.WaitAsync(wait, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            else if (Release(victim))
                victim.Connection.Dispose();
            cancel.ThrowIfCancellationRequested();
        }
    }

    private bool Release(Slot slot)
    {
        lock (_lock)
        {
            _released?.TrySetResult();
            return _slots.Remove(slot);
        }
    }

    private sealed class Slot(HandshakeLimiter owner, IPAddress source, IDisposable connection) : IDisposable
    {
        private readonly long _started = TimeProvider.System.GetTimestamp();

        public IPAddress Source => source;

        public IDisposable Connection => connection;

        public TimeSpan Age => TimeProvider.System.GetElapsedTime(_started);

        public void Dispose() => owner.Release(this);
    }
}
