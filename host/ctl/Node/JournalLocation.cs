using IpvlanActors.Ctl.Line;

namespace IpvlanActors.Ctl.Node;

/// <summary>Runs a journal command on the journal of the node that the user selected by its socket.</summary>
internal static class JournalLocation
{
    public static async Task<int> HandOver(Session session, Globals globals)
    {
        var option = session.Get(globals.Socket);
        var socket = option ?? session.Around.Variable(Globals.SocketVariable);
        if (string.IsNullOrEmpty(socket) || session.Parsed.Tokens.Any(t => t.Value is "--data" or "--config"))
            return Handover.Become(session);
        if (await session.Send(HttpMethod.Get, "v1/status") is Answered(var body))
        {
            return session.Reading(() =>
                Handover.Become(session, "--data", Session.Read(body, c => c.NodeStatus).DataDirectory)
            );
        }

        // The configured journal may belong to another node, and backing up or replacing the wrong one loses data.
        var command = session.Parsed.CommandResult.Command.Name;
        if (socket != Globals.DefaultSocket && (command == "restore" || (command == "backup" && option is not null)))
        {
            return session.Complain(
                $"the node at {socket} did not report its data directory. Specify it with '--data DIR'",
                "unreachable",
                ExitCode.Unreachable
            );
        }

        return Handover.Become(session);
    }
}
