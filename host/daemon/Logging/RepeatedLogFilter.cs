using Akka.Event;

namespace IpvlanActors.Daemon.Logging;

/// <summary>
/// Suppresses Akka.Remote messages repeated within ten minutes. Akka.Remote retries an unreachable host every few
/// seconds and logs three lines each time. Its lost-connection (disassociation) error and stack trace are also
/// suppressed, because they duplicate a warning.
/// </summary>
internal sealed class RepeatedLogFilter(TimeProvider clock)
{
    private static readonly TimeSpan SuppressionPeriod = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, long> _lastLogged = [];

    public bool ShouldSuppress(LogEvent e)
    {
        if (!LogLine.IsRemotingEvent(e) || e.Message?.ToString() is not { } text)
            return false;
        if (e.Cause?.GetType().Name == "EndpointDisassociatedException")
            return true;
        foreach (var (old, _) in _lastLogged.Where(t => clock.GetElapsedTime(t.Value) >= SuppressionPeriod).ToList())
            _lastLogged.Remove(old);
        return !_lastLogged.TryAdd(text, clock.GetTimestamp());
    }
}
