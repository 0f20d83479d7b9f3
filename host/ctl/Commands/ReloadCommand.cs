namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>reload</c> command, which reloads the node's configuration.</summary>
internal static class ReloadCommand
{
    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "reload",
            "Reload the configuration. Certificates, tokens and the log level take effect immediately; other settings "
                + "require a restart",
            "ipvlanctl reload"
        ).WithAction(globals, s =>
            s.SendAndHandle(HttpMethod.Post, "v1/reload", null, body =>
                s.Render(body, s.Json, c => c.ReloadReply, WriteResult)
            )
        );

    private static void WriteResult(ReloadReply reload, OutputTarget page)
    {
        if (reload.Taken.Count + reload.Waiting.Count == 0)
            page.Out.WriteLine("configuration unchanged");
        new Fields().Add("Taken", reload.Taken).Add("Needs a restart", reload.Waiting).Write(page);
    }
}
