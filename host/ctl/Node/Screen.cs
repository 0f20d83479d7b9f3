namespace IpvlanActors.Ctl.Node;

/// <summary>The terminal's alternate screen, redrawn until Ctrl-C. Disposing it restores the terminal.</summary>
internal sealed class Screen : IDisposable
{
    private const string Enter = "\e[?1049h\e[?25l";
    private const string Home = "\e[H";
    private const string ClearToLineEnd = "\e[K\n";
    private const string ClearToScreenEnd = "\e[J";
    private const string Leave = "\e[?25h\e[?1049l";
    private static readonly (int Width, int Height) DefaultSize = (80, 24);

    private readonly CliEnvironment _environment;
    private readonly CancellationTokenSource _interrupted = new();
    private readonly IDisposable _interrupts;

    public Screen(CliEnvironment environment)
    {
        _environment = environment;
        _interrupts = environment.RegisterInterruptHandler(_interrupted.Cancel);
        environment.Out.Write(Enter);
    }

    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The current size, queried each time because the window may be resized.</summary>
    public (int Width, int Height) Size => _environment.Terminal() ?? DefaultSize;

    /// <summary>Draws the text. Lines that do not fit are replaced by a count.</summary>
    public void Show(string text)
    {
        var (lines, maxLines) = (text.TrimEnd('\n').Split('\n'), Size.Height - 1);
        if (lines.Length > maxLines)
            lines = [.. lines.Take(maxLines - 1), $"and {lines.Length - maxLines + 1} more lines"];
        _environment.Out.Write(Home + string.Join(ClearToLineEnd, lines) + ClearToScreenEnd);
        _environment.Out.Flush();
    }

    /// <summary>Waits for the given time or until interrupted.</summary>
    public Task Wait(TimeSpan time) => Task.WhenAny(Task.Delay(time, Interrupted));

    public void Dispose()
    {
        _environment.Out.Write(Leave);
        _environment.Out.Flush();
        _interrupts.Dispose();
        _interrupted.Dispose();
    }
}
