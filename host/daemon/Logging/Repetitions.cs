using Akka.Event;

namespace IpvlanActors.Daemon.Logging;

/// <summary>
/// Suppresses Akka.Remote messages repeated within ten minutes. While a host is down, it retries every two seconds and
/// logs three lines each time. Also suppresses the disassociation error and its stack trace, which duplicate a warning.
/// </summary>
internal sealed class Repetitions(TimeProvider clock)
{
    private static readonly TimeSpan Again = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, long> _told = [];

    public bool IsOne(LogEvent e)
    {
        if (!LogLine.IsOfRemoting(e) || e.Message?.ToString() is not { } text)
            return false;
        if (e.Cause?.GetType().Name == "EndpointDisassociatedException")
            return true;
        foreach (var (old, _) in _told.Where(t => clock.GetElapsedTime(t.Value) >= Again).ToList())
            _told.Remove(old);
        return !_told.TryAdd(text, clock.GetTimestamp());
    }
}
