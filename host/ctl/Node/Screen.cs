namespace IpvlanActors.Ctl.Node;

/// <summary>The terminal's alternate screen, redrawn until Ctrl-C. Disposing it restores the terminal.</summary>
internal sealed class Screen : IDisposable
{
    private const string Enter = "\e[?1049h\e[?25l";
    private const string Home = "\e[H";
    private const string RestOfLine = "\e[K\n";
    private const string RestOfScreen = "\e[J";
    private const string Leave = "\e[?25h\e[?1049l";
    private static readonly (int Width, int Height) Usual = (80, 24);

    private readonly Surroundings _around;
    private readonly CancellationTokenSource _ended = new();
    private readonly IDisposable _interrupts;

    public Screen(Surroundings around)
    {
        _around = around;
        _interrupts = around.Interrupted(_ended.Cancel);
        around.Out.Write(Enter);
    }

    public CancellationToken Ended => _ended.Token;

    /// <summary>The current size, queried each time because the window may be resized.</summary>
    public (int Width, int Height) Size => _around.Terminal() ?? Usual;

    /// <summary>Draws the text. Lines that do not fit are replaced by a count.</summary>
    public void Show(string text)
    {
        var (lines, room) = (text.TrimEnd('\n').Split('\n'), Size.Height - 1);
        if (lines.Length > room)
            lines = [.. lines.Take(room - 1), $"and {lines.Length - room + 1} more lines"];
        _around.Out.Write(Home + string.Join(RestOfLine, lines) + RestOfScreen);
        _around.Out.Flush();
    }

    /// <summary>Waits for the given time or until interrupted.</summary>
    public Task Wait(TimeSpan time) => Task.WhenAny(Task.Delay(time, Ended));

    public void Dispose()
    {
        _around.Out.Write(Leave);
        _around.Out.Flush();
        _interrupts.Dispose();
        _ended.Dispose();
    }
}
