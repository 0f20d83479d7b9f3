using System.CommandLine.Parsing;
using System.Globalization;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Daemon.Cli;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// The <c>journal</c> commands. They exec the daemon binary, which reads the file directly whether or not the daemon is
/// running.
/// </summary>
internal static class JournalCommands
{
    public static Verb Build(GlobalOptions globals)
    {
        var data = Flags.One(
            "--data",
            "DIR",
            "Data directory (default: that of the node at --socket, or the configured directory)"
        );
        data.Recursive = true;
        var verb = new Verb(
            "journal",
            "Inspect, verify and back up the event journal, even if ipvland is stopped. For registry events stored in "
                + "PostgreSQL, use 'ipvlanctl journal export'",
            "ipvlanctl journal ls"
        ).With(data);
        var syntax = new JournalSyntax("ipvlanctl");
        Flags.RejectBlank(syntax.By);
        Flags.RejectBlank(syntax.Config);
        syntax.From.Validators.Add(ValidateSequenceNumber);
        syntax.To.Validators.Add(ValidateSequenceNumber);
        return verb.With(
            Forward(syntax.List),
            Forward(syntax.Show),
            Forward(syntax.Replay),
            Forward(JournalSyntax.Verify),
            Forward(syntax.Backup),
            Forward(syntax.Restore),
            JournalCompactCommand.Build(globals, data),
            Forward(syntax.Export),
            Forward(syntax.Import)
        );

        Verb Forward(JournalVerb command) =>
            new Verb(command.Name, command.Description, [.. command.Examples.Select(e => $"ipvlanctl journal {e}")])
            {
                IsForwarded = true,
            }
                .With(command.Symbols)
                .WithAction(globals, s => ForwardCommand(s, globals));
    }

    private static void ValidateSequenceNumber(OptionResult result)
    {
        foreach (var token in result.Tokens.Where(t => !ulong.TryParse(t.Value, CultureInfo.InvariantCulture, out _)))
            result.AddError($"{result.Option.Name}: '{token.Value}' is not a number");
    }

    /// <summary>Runs a journal command on the journal of the node that the user selected by its socket.</summary>
    private static async Task<int> ForwardCommand(Session session, GlobalOptions globals)
    {
        var option = session.Get(globals.Socket);
        var socket = option ?? session.Environment.GetVariable(GlobalOptions.SocketVariable);
        if (string.IsNullOrEmpty(socket) || session.Parsed.Tokens.Any(t => t.Value is "--data" or "--config"))
            return DaemonCommandForwarder.Exec(session);
        if (await session.Send(HttpMethod.Get, "v1/status") is NodeCallSuccess(var body))
        {
            return session.CatchInvalidResponse(() =>
                DaemonCommandForwarder.Exec(session, "--data", Session.Read(body, c => c.NodeStatus).DataDirectory)
            );
        }

        // The node did not report its data directory. The one in the configuration may belong to another node, and
        // backing up or replacing the wrong journal loses data.
        var command = session.Parsed.CommandResult.Command.Name;
        if (
            socket != GlobalOptions.DefaultSocket
            && (command == "restore" || (command == "backup" && option is not null))
        )
        {
            return session.ReportError(
                $"the node at {socket} did not report its data directory. Specify it with '--data DIR'",
                "unreachable",
                ExitCode.Unreachable
            );
        }

        return DaemonCommandForwarder.Exec(session);
    }
}
