using System.CommandLine;
using System.CommandLine.Parsing;
using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>Delegates commands that must work while the daemon is down to the daemon binary, using exec.</summary>
internal static class Handover
{
    /// <summary>Returns whether the daemon binary is installed.</summary>
    public static bool IsThere(Session session) => Daemon(session) is not null;

    /// <param name="options">Passed in addition to the options that the user typed.</param>
    public static int Become(Session session, params string[] options)
    {
        if (Daemon(session) is not { } daemon)
        {
            return session.Complain(
                $"this command requires {DaemonProgram.Name}, which was not found in {session.Around.Home} or PATH. "
                    + "Install it in the same directory as ipvlanctl",
                "no-ipvland",
                ExitCode.Refused
            );
        }

        session.Out.Flush();
        var code = session.Around.Exec(daemon, Arguments(session.Parsed, options));
        return code < 0
            ? session.Complain($"{daemon}: {Marshal.GetPInvokeErrorMessage(-code)}", "no-ipvland", ExitCode.Refused)
            : code;
    }

    private static string? Daemon(Session session) =>
        DaemonProgram.Find(session.Around.Home, session.Around.Variable("PATH"));

    /// <summary>
    /// Returns the original arguments with the command names first. Omits --socket, since these commands work on files.
    /// </summary>
    private static IReadOnlyList<string> Arguments(ParseResult parsed, string[] options)
    {
        var words = parsed.Tokens.Where(
            (t, at) => t.Value != "--socket" && !(at > 0 && parsed.Tokens[at - 1].Value == "--socket")
        );
        var byKind = words.ToLookup(t => t.Type == TokenType.Command, t => t.Value);
        return [.. byKind[true], .. options, .. byKind[false]];
    }
}
