using System.Diagnostics;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Ctl.Node;

/// <summary>Shows the progress of slow commands on a terminal.</summary>
internal static class Progress
{
    private const string StartAndErase = "\r\e[K";

    /// <summary>
    /// Shows a status line on stderr and erases it when the work completes. Shows nothing if stderr is not a terminal
    /// or the work completes quickly.
    /// </summary>
    /// <param name="how">Returns the current progress text.</param>
    public static async Task<T> Watch<T>(Func<Task<T>> start, Func<Task<string>> how, Surroundings around)
    {
        var work = start();
        if (around.ErrorTerminal() is not { } terminal)
            return await work;
        var (started, shown) = (Stopwatch.GetTimestamp(), false);
        while (await Task.WhenAny(work, Task.Delay(shown ? around.Frame : around.Frame * 2)) != work)
        {
            var text = FormattableString.Invariant(
                $"{PrintableText.Of(await how())}, {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s"
            );
            await around.Error.WriteAsync(StartAndErase + text[..Math.Min(text.Length, terminal.Width - 1)]);
            shown = true;
        }

        if (shown)
            await around.Error.WriteAsync(StartAndErase);
        return await work;
    }
}
