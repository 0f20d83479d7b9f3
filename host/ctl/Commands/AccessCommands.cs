namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>access</c> commands, which issue, revoke and restore credentials across the cluster.</summary>
internal static class AccessCommands
{
    private const string Path = "v1/access/revoked";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "access",
            "Issue profiles, and revoke and restore certificates and tokens across the cluster",
            "ipvlanctl access issue billing --role client",
            "ipvlanctl access revoke ops"
        ).With(
            CredentialCommands.Issue(globals),
            CredentialCommands.Renew(globals),
            CredentialCommands.List(globals),
            List(globals),
            Revoke(globals),
            Allow(globals)
        );

    private static Verb List(GlobalOptions globals) =>
        new ListCommandBuilder<RevokedAccess>(
            c => c.RevokedAccess,
            "holders",
            new("HOLDER", "holder"),
            new("SINCE", "since"),
            new("ASKED BY", "askedBy")
        )
        {
            Formatters = { ["since"] = r => Session.Read(r, c => c.RevokedAccess).Since.UtcDateTime.ToString("u") },
        }.Build(
            new Verb("ls", "List revoked credentials", "ipvlanctl access ls")
            {
                Fields = c => c.RevokedAccess,
            }.WithAlias("list"),
            globals,
            _ => Path
        );

    private static Verb Revoke(GlobalOptions globals) =>
        Change(
            new(
                "revoke",
                "Immediately revoke all certificates and tokens with this name on every host",
                "ipvlanctl access revoke ops"
            ),
            globals,
            HttpMethod.Put
        );

    private static Verb Allow(GlobalOptions globals) =>
        Change(
            new("allow", "Restore access for a revoked certificate or token", "ipvlanctl access allow ops"),
            globals,
            HttpMethod.Delete
        );

    private static Verb Change(Verb verb, GlobalOptions globals, HttpMethod method)
    {
        var holder = CreateHolderArgument();
        return RolloutReport.Attach(verb.With(holder), globals, (s, rollout) =>
            s.SendAndHandle(method, $"{Path}/{Session.Escape(s.Get(holder))}", null, body =>
            {
                // Before version 1.1, the response has no body.
                rollout.Add(body.Length == 0 ? null : Session.Read(body, c => c.AccessResult).PendingHosts);
                return s.Print(s.Json ? JsonText.Format(body) : $"{Table.Sanitize(s.Get(holder))}\n");
            })
        );
    }

    private static System.CommandLine.Argument<string> CreateHolderArgument() =>
        new("HOLDER") { Description = "Certificate or token name, or the SHA-256 hash of one certificate or token" };
}
