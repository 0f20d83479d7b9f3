using System.CommandLine;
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
