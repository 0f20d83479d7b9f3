using System.Diagnostics;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Ctl.Node;

/// <summary>What a command waits for, for whoever waits at a terminal.</summary>
internal static class Progress
{
    private const string StartAndErase = "\r\e[K";

    /// <summary>
    /// One line on standard error, which is gone at the end; nothing where nobody looks, nor for what is done at once.
    /// </summary>
    /// <param name="how">How far it is, or what it is about.</param>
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
