using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>access</c> commands, which issue, revoke and restore credentials across the cluster.</summary>
internal static class AccessCommands
{
    private const string Path = "v1/access/revoked";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "access",
            "Issue profiles, and revoke and restore certificates and tokens across the cluster",
            "ipvlanctl access issue billing --role attach",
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
            new Verb(
                "ls",
                "List revoked credentials. To list profiles, use 'access credentials'",
                "ipvlanctl access ls"
            )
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
        var holder = new Argument<string>("HOLDER")
        {
            Description =
                "A name, a profile's file, or the SHA-256 of one certificate or token. For a profile or an existing "
                + $"revocation, any letter case and the first {HolderSpellings.MinPrefixLength} or more digits suffice",
        };
        var exact = Flags.Switch(
            "--exact",
            "Use HOLDER as it is. Revoking a token or a certificate from files needs this"
        );
        return RolloutReport.Attach(verb.With(holder, exact), globals, (s, rollout) =>
            s.CatchInvalidResponse(() => Change(s, rollout, method, s.Get(holder), s.Get(exact)))
        );
    }

    private static async Task<int> Change(
        Session session,
        RolloutReport rollout,
        HttpMethod method,
        string text,
        bool isExact
    )
    {
        var isRevoking = method == HttpMethod.Put;
        var lookup = new HolderLookup(session, isRevoking);
        await lookup.Load();
        if (lookup.Failure is NodeCallUnreachable unreachable)
            return session.ReportError(unreachable);
        var holders = lookup.Resolve(text, isExact);
        if (holders is not [var holder])
        {
            return session.ReportError(
                $"'{text}' matches {string.Join(" and ", holders)}. Specify one of them, or add --exact",
                RefusalCodes.ReferenceAmbiguous,
                ExitCode.Refused
            );
        }

        if (isRevoking && !isExact && lookup.ExplainMismatch(holder) is { } mismatch)
            return session.ReportError(mismatch, RefusalCodes.RequestInvalid, ExitCode.Refused);
        if (lookup.FindNamesake(text, isExact) is not { } namesake)
            return await Send(holder, lookup.Describe(text, holder));
        var code = await Send(text, note: null);
        return code == ExitCode.Success ? await Send(namesake, lookup.DescribeBoth(text, namesake)) : code;

        // Only the last request has a note. Its response is the one JSON document, and its pending hosts cover both.
        Task<int> Send(string name, string? note) =>
            session.SendAndHandle(method, $"{Path}/{Session.Escape(name)}", null, body =>
            {
                var line = $"{Table.Sanitize(name)}\n";
                if (note is null)
                    return session.Print(session.Json ? "" : line);

                var result = Session.Read(body, c => c.AccessResult);
                rollout.Add(result.PendingHosts, withdraws: isRevoking);
                session.WriteNote(note);
                if (result.Profiles is [_, ..] profiles)
                    session.WriteNote($"also revoked the profiles that {name} issued: {string.Join(", ", profiles)}.");
                var printed = session.Print(session.Json ? JsonText.Format(body) : line);
                return !result.HadCaKey
                    ? printed
                    : session.ReportError(
                        $"{name} had the CA key, so it can still create certificates. Run "
                            + "'ipvlanctl cluster ca rotate' on the registry host.",
                        RefusalCodes.ChangeIncomplete,
                        ExitCode.NotInForce
                    );
            });
    }
}
