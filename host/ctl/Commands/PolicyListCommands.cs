using System.Text.Json;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The commands <c>policy ls</c> and <c>policy export</c>.</summary>
internal static class PolicyListCommands
{
    public static Verb List(GlobalOptions globals) =>
        WithRules(
            new Verb(
                "ls",
                "List the rules",
                "ipvlanctl policy ls",
                "ipvlanctl policy ls --at 2h",
                "ipvlanctl policy ls --filter to=shop/db --filter port=5432"
            ).WithAlias("list"),
            globals,
            (session, rows, _) => session.Json ? session.Print(JsonText.FormatArray(rows)) : WriteTable(session, rows)
        );

    public static Verb Export(GlobalOptions globals) =>
        WithRules(
            new(
                "export",
                "Print the rules as a file for 'policy apply'",
                "ipvlanctl policy export",
                "ipvlanctl policy export --filter network=shop"
            ),
            globals,
            (session, rows, isComplete) =>
            {
                var rules = RuleWriter.Combine(rows.Select(Read));
                return session.Print(
                    session.Json ? RuleWriter.WriteJson(rules, isComplete)
                    : isComplete ? RuleWriter.WriteComplete(rules)
                    : RuleWriter.Write(rules)
                );
            },
            mustBeComplete: true
        );

    /// <summary>Filters here, so that it works with every version of the daemon.</summary>
    /// <param name="write">Prints the rows, and is told whether they are unfiltered.</param>
    /// <param name="mustBeComplete">Refuses a replay with gaps, because applying it could remove rules.</param>
    private static Verb WithRules(
        Verb verb,
        GlobalOptions globals,
        Func<Session, List<JsonElement>, bool, int> write,
        bool mustBeComplete = false
    )
    {
        var filter = new Option<string[]>("--filter")
        {
            HelpName = "key=value",
            Description =
                $"Filter by {string.Join(", ", RuleFilter.Keys)}. All keys must match; repeat a key to match any of "
                + "several values",
        };
        filter.Validators.Add(result =>
        {
            foreach (var error in result.Tokens.Select(t => RuleFilter.Validate(t.Value)).OfType<string>())
                result.AddError($"--filter: {error}");
        });
        var at = new ReplayOption("rules");
        return verb.With(filter, at.Option)
            .WithAction(globals, s =>
            {
                var path = at.GetPath(s) is { } replay ? $"{replay}&endpoints=false" : PolicyCommands.RulesPath;
                return s.SendAndHandle(HttpMethod.Get, path, null, body => Show(s, body));
            });

        int Show(Session session, byte[] body)
        {
            if (mustBeComplete && at.IsSet(session) && Session.Read(body, c => c.PastListing).Gaps is [var gap, ..])
            {
                return session.ReportError(
                    $"cannot export the rules of that time, because some may be missing: {gap.Text} List the known "
                        + "ones with 'ipvlanctl policy ls --at'",
                    RefusalCodes.RequestInvalid,
                    ExitCode.Refused
                );
            }

            using var document = JsonDocument.Parse(body);
            var list = at.IsSet(session) ? JsonFields.GetValue(document.RootElement, "rules") : document.RootElement;
            if (list.ValueKind != JsonValueKind.Array)
                throw new JsonException();
            var rows = list.EnumerateArray().ToList();
            if (session.Get(filter) is [_, ..] criteria && RuleFilter.Create(criteria) is var matches)
                rows.RemoveAll(row => Parse(Read(row)) is not { } rule || !matches(rule));
            var exitCode = write(session, rows, session.Get(filter) is not [_, ..]);
            if (at.IsSet(session))
                ReplayOption.WriteNotes(session, body);
            return exitCode;
        }
    }

    private static RuleDetail Read(JsonElement row) => Session.Read(row, c => c.RuleDetail);

    private static AllowRule? Parse(RuleDetail rule) =>
        new RuleRequest(rule.From, rule.To, rule.As.Length > 0 ? [] : [rule.Port]) { As = rule.As }
            .Read([])
            .SingleOrDefault();

    private static int WriteTable(Session session, List<JsonElement> rows)
    {
        var table = new Table("FROM", "TO", "PORT", "NOTE");
        foreach (var rule in rows.Select(Read))
            table.Add(rule.From, rule.As.Length > 0 ? $"--as {rule.As}" : rule.To, rule.Port, rule.Note);
        table.Write(session.Page);
        return ExitCode.Success;
    }
}
