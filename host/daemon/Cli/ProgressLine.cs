using IpvlanActors.Journal;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// A terminal progress line that is redrawn in place and erased at the end. Quick operations show nothing.
/// </summary>
/// <param name="terminal">The terminal, or null to disable output.</param>
internal sealed class ProgressLine(TextWriter? terminal) : IProgress<JournalProgress>, IDisposable
{
    private const string StartAndErase = "\r\e[K";
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly long _started = TimeProvider.System.GetTimestamp();
    private JournalProgress _current;
    private Timer? _timer;
    private bool _shown;

    public void Report(JournalProgress value)
    {
        lock (_gate)
        {
            _current = value;
            _timer ??= terminal is null ? null : new(_ => Show(), null, InitialDelay, RedrawInterval);
        }
    }

    internal void Show()
    {
        lock (_gate)
        {
            if (_current.Step is null || terminal is null)
                return;
            _shown = true;
            terminal.Write(
                FormattableString.Invariant(
                    $"{StartAndErase}{_current}, {TimeProvider.System.GetElapsedTime(_started).TotalSeconds:0} s"
                )
            );
            terminal.Flush();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _timer?.Dispose();
            (_timer, _current) = (null, default);
            if (_shown)
                terminal!.Write(StartAndErase);
            _shown = false;
        }
    }
}
