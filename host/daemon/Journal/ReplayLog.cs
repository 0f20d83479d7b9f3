using IpvlanActors.Daemon.Machine;
using IpvlanActors.Journal;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Logs the progress of a slow journal replay and extends systemd's startup timeout meanwhile.</summary>
internal sealed class ReplayLog(ILoggingAdapter log, TimeProvider clock) : IProgress<JournalProgress>
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(1);
    private long _lastLogged = clock.GetTimestamp();

    public void Report(JournalProgress value)
    {
        if (clock.GetElapsedTime(_lastLogged) < LogInterval)
            return;
        _lastLogged = clock.GetTimestamp();
        log.Info("{Progress}", value);
        Systemd.ExtendStartupTimeout(value.ToString());
    }
}
