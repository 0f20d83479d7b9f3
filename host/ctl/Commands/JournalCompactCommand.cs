using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>journal compact</c> command. It uses the API, because a running node locks its journal.</summary>
internal static class JournalCompactCommand
{
    public static Verb Build(GlobalOptions globals, Option<string?> data)
    {
        var keep = Flags.One(
            "--keep",
            "PERIOD",
            "History to keep in hours or days, such as 12h or 30d (default: ipvland.journal.keep)"
        );
        var verb = new Verb(
            "compact",
            "Delete old history and release its disk space. If ipvland is stopped, specify --data and --keep",
            "ipvlanctl journal compact --keep 30d"
        )
        {
            ProgressText = "compacting the journal",
            HasTimeout = false,
        };
        return verb.With(keep)
            .WithAction(globals, s =>
                s.Get(data) is null ? Send(s, s.Get(keep)) : Task.FromResult(DaemonCommandForwarder.Exec(s))
            );
    }

    private static Task<int> Send(Session session, string? keep)
    {
        var query = keep is null ? "" : $"?keep={Session.Escape(keep)}";
        return session.SendAndHandle(HttpMethod.Post, $"v1/journal/compact{query}", null, body =>
            session.Render(body, session.Json, c => c.CompactionReply, WriteResult)
        );
    }

    private static void WriteResult(CompactionReply reply, OutputTarget page)
    {
        page.Out.WriteLine($"Deleted {reply.DeletedEvents} events. The history after event {reply.Cut} is complete.");
        page.Out.WriteLine(
            $"Size: {reply.BytesAfter} bytes (was {reply.BytesBefore}), {reply.ReusableBytes} reusable."
        );
        if (reply.ReusableBytes >= reply.BytesAfter / 4)
        {
            page.Out.WriteLine(
                "To release the reusable space, stop ipvland and repeat the command with --data. This needs free "
                    + "disk space of three times the retained data."
            );
        }
    }
}
