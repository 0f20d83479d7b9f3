using System.Net;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Limits enrolment requests per source address and in total. The total also bounds its memory.</summary>
internal sealed class EnrolmentRateLimit(TimeProvider clock)
{
    public const int MaxPerSource = 10;
    public const int MaxTotal = 200;

    public static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<IPAddress> _sources = [];
    private long _windowStart = clock.GetTimestamp();

    public bool TryAcquire(IPAddress source)
    {
        lock (_lock)
        {
            if (clock.GetElapsedTime(_windowStart) >= Window)
            {
                _windowStart = clock.GetTimestamp();
                _sources.Clear();
            }

            if (_sources.Count >= MaxTotal || _sources.Count(source.Equals) >= MaxPerSource)
                return false;
            _sources.Add(source);
            return true;
        }
    }
}
