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

    private static Verb Revoke(GlobalOptions globals)
    {
        var holder = CreateHolderArgument();
        return new Verb(
            "revoke",
            "Immediately revoke all certificates and tokens with this name on every host",
            "ipvlanctl access revoke ops"
        )
            .With(holder)
            .WithAction(globals, s =>
                s.Execute(HttpMethod.Put, $"{Path}/{Session.Escape(s.Get(holder))}", s.Get(holder))
            );
    }

    private static Verb Allow(GlobalOptions globals)
    {
        var holder = CreateHolderArgument();
        return new Verb("allow", "Restore access for a revoked certificate or token", "ipvlanctl access allow ops")
            .With(holder)
            .WithAction(globals, s =>
                s.Execute(HttpMethod.Delete, $"{Path}/{Session.Escape(s.Get(holder))}", s.Get(holder))
            );
    }

    private static System.CommandLine.Argument<string> CreateHolderArgument() =>
        new("HOLDER") { Description = "Certificate or token name, or the SHA-256 hash of one certificate or token" };
}
