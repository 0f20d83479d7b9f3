namespace IpvlanActors.Ctl.Node;

/// <summary>Runs a journal command on the journal of the node that the user selected by its socket.</summary>
internal static class JournalLocation
{
    public static async Task<int> ForwardCommand(Session session, GlobalOptions globals)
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
