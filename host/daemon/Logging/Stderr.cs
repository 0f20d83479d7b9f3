using System.Globalization;
using System.Text;
using IpvlanActors.Daemon.Machine;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Logging;

/// <summary>Writes the node's lines to stderr, with a priority prefix if journald reads them.</summary>
internal static class Stderr
{
    private static readonly bool IsJournal = IsJournalStream(
        Environment.GetEnvironmentVariable("JOURNAL_STREAM"),
        "/proc/self/fd/2"
    );

    /// <summary>Writes a warning while no actor system is available for logging.</summary>
    public static void Warn(string text) => WriteLine(LogLevel.WarningLevel, $"ipvland: {text}");

    /// <summary>Writes an error that prevents the start.</summary>
    public static void Fail(string text) => WriteLine(LogLevel.ErrorLevel, $"ipvland: {text}");

    public static void WriteLine(LogLevel level, string text) =>
        Console.Error.WriteLine(IsJournal ? AddPriority(level, text) : text);

    /// <summary>Starts each line with its syslog priority, which journald removes. See sd-daemon(3).</summary>
    internal static string AddPriority(LogLevel level, string text)
    {
        var prefix = level switch
        {
            LogLevel.DebugLevel => "<7>",
            LogLevel.InfoLevel => "<6>",
            LogLevel.WarningLevel => "<4>",
            _ => "<3>",
        };
        return prefix + text.Replace("\n", "\n" + prefix, StringComparison.Ordinal);
    }

    /// <summary>
    /// Returns whether the file is the socket that systemd names as DEVICE:INODE. The variable alone proves nothing,
    /// because a process with redirected output inherits it. All sockets have the same device.
    /// </summary>
    internal static bool IsJournalStream(string? variable, string path) =>
        variable?.Split(':') is [_, var inode]
        && FileStatus.Read(path) is { IsSocket: true } file
        && inode == file.Inode.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Escapes control characters in everything that ipvland writes to stdout or stderr.</summary>
internal sealed class EscapingWriter(TextWriter inner) : TextWriter(inner.FormatProvider)
{
    public override Encoding Encoding => inner.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => inner.Write(PrintableText.Escape(value ?? ""));

    /// <summary>Uses a single write, so that lines from stdout and stderr do not interleave.</summary>
    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Flush() => inner.Flush();
}
