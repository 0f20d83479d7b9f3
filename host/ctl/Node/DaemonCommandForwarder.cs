using System.CommandLine.Parsing;
using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>Delegates commands that must work while the daemon is down to the daemon binary, using exec.</summary>
internal static class DaemonCommandForwarder
{
    /// <summary>Returns whether the daemon binary is installed.</summary>
    public static bool IsDaemonInstalled(Session session) => FindDaemon(session) is not null;

    /// <param name="options">Passed in addition to the options that the user typed.</param>
    public static int Exec(Session session, params string[] options)
    {
        if (session.IsRemote)
            return session.RefuseRemote();
        if (FindDaemon(session) is not { } daemon)
        {
            return session.ReportError(
                $"this command requires {DaemonProgram.Name}, which was not found in "
                    + $"{session.Environment.BinaryDirectory} or PATH. Install it in the same directory as ipvlanctl",
                "no-ipvland",
                ExitCode.Refused
            );
        }

        session.Out.Flush();
        var code = session.Environment.Exec(daemon, BuildArguments(session.Parsed, options));
        return code < 0
            ? session.ReportError($"{daemon}: {Marshal.GetPInvokeErrorMessage(-code)}", "no-ipvland", ExitCode.Refused)
            : code;
    }

    private static string? FindDaemon(Session session) =>
        DaemonProgram.Find(session.Environment.BinaryDirectory, session.Environment.GetVariable("PATH"));

    /// <summary>
    /// Returns the original arguments with the command names first. Omits --socket, since these commands work on files.
    /// </summary>
    private static IReadOnlyList<string> BuildArguments(ParseResult parsed, string[] options)
    {
        var tokens = parsed.Tokens.Where(
            (t, index) => t.Value != "--socket" && !(index > 0 && parsed.Tokens[index - 1].Value == "--socket")
        );
        var byKind = tokens.ToLookup(t => t.Type == TokenType.Command, t => t.Value);
        return [.. byKind[true], .. options, .. byKind[false]];
    }
}

/// <summary>Locates and executes the daemon binary, for commands that must work while the daemon is down.</summary>
internal static partial class DaemonProgram
{
    public const string Name = "ipvland";

    /// <summary>Searches the directory of ipvlanctl first, because a binary there has the same version.</summary>
    /// <param name="path">The PATH variable.</param>
    public static string? Find(string preferredDirectory, string? path) =>
        (path ?? "")
            .Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Prepend(preferredDirectory)
            .Select(folder => Path.Combine(folder, Name))
            .FirstOrDefault(File.Exists);

    /// <summary>
    /// Replaces this process using execv, so streams, signals and the exit code need no forwarding. Returns only on
    /// failure, with the negated errno.
    /// </summary>
    public static int Exec(string program, IReadOnlyList<string> arguments)
    {
        _ = Execv(program, [program, .. arguments, null]);
        return -Marshal.GetLastPInvokeError();
    }

    [LibraryImport("libc", EntryPoint = "execv", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execv(string path, string?[] arguments);
}
