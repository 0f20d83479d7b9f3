using System.Diagnostics;

namespace IpvlanActors.Ctl.Node;

/// <summary>Shows the progress of slow commands on a terminal.</summary>
internal static class Progress
{
    private const string ClearLine = "\r\e[K";

    /// <summary>
    /// Shows a status line on stderr and erases it when the work completes. Shows nothing if stderr is not a terminal
    /// or the work completes quickly.
    /// </summary>
    /// <param name="getStatus">Returns the current progress text.</param>
    public static async Task<T> Watch<T>(Func<Task<T>> start, Func<Task<string>> getStatus, CliEnvironment environment)
    {
        var work = start();
        if (environment.ErrorTerminal() is not { } terminal)
            return await work;
        var (started, shown) = (Stopwatch.GetTimestamp(), false);
        while (!await EndsWithin(work, shown ? environment.ProgressInterval : environment.ProgressInterval * 2))
        {
            var text = FormattableString.Invariant(
                $"{PrintableText.Sanitize(await getStatus())}, {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s"
            );
            await environment.Error.WriteAsync(ClearLine + text[..Math.Min(text.Length, terminal.Width - 1)]);
            shown = true;
        }

        if (shown)
            await environment.Error.WriteAsync(ClearLine);
        return await work;
    }

    private static async Task<bool> EndsWithin(Task work, TimeSpan time)
    {
        await work.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return work.IsCompleted;
    }
}
