using System.Globalization;
using System.Text.Json;
using IpvlanActors.Ctl.Yaml;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The commands <c>policy denied</c> and <c>policy suggest</c>.</summary>
internal static class PolicyDenialCommands
{
    private const string Path = "v1/policy/denials";
    private const string ProgressText = "reading the hosts' filters";
    private const int MaxNotes = 20;

    public static Verb Denied(GlobalOptions globals) =>
        new Verb("denied", "List the recent connections that no rule allowed, on all hosts", "ipvlanctl policy denied")
        {
            ProgressText = ProgressText,
        }.WithAction(globals, s => s.Show(
                Path,
                c => c.DenialReport,
                (report, page) =>
                {
                    Write(report, page);
                    foreach (var gap in DescribeGaps(report))
                        s.WriteNote(gap);
                }
            ));

    public static Verb Suggest(GlobalOptions globals)
    {
        var denied = Flags.Switch("--denied", "Also allow the connections that closed networks have denied");
        return new Verb(
            "suggest",
            "Print the rules that would allow the connections recorded by policy=audit",
            "ipvlanctl policy suggest",
            "ipvlanctl policy suggest --denied"
        )
        {
            ProgressText = ProgressText,
        }
            .With(denied)
            .WithAction(globals, s =>
                s.SendAndHandle(HttpMethod.Get, Path, null, body =>
                    Suggest(s, Session.Read(body, c => c.DenialReport), s.Get(denied))
                )
            );
    }

    /// <summary>Writes every note to standard error, and into the file, which someone else may review.</summary>
    private static int Suggest(Session session, DenialReport report, bool includesDenied)
    {
        var all = GetCandidates(report).OrderBy(c => c.Text, StringComparer.Ordinal).ToList();
        var chosen = all.FindAll(c => c.Verdict == "audited" || includesDenied);
        var safe = chosen.FindAll(c => !c.IsUnsafe);
        var rules = RuleWriter.Combine(safe.Select(c => c.Rule));
        var widened = safe.Where(c => c.Note.Length > 0)
            .ToLookup(c => (c.Rule.From, c.Rule.To, c.Rule.As), c => $"{c.Text}: {c.Note}");
        var omitted = chosen
            .Where(c => c.IsUnsafe)
            .Select(c => $"not suggested: {c.Text}, because {c.Note}")
            .Distinct()
            .ToList();
        var notes = widened.SelectMany(g => g).Distinct().Concat(omitted).ToList();
        foreach (var note in DescribeGaps(report).Concat(notes.Take(MaxNotes)))
            session.WriteNote(note);
        if (notes.Count > MaxNotes)
            session.WriteNote($"{notes.Count - MaxNotes} more notes are comments in the YAML output.");
        if (chosen.Count == 0 && all.Count > 0)
            session.WriteNote("nothing was audited. Add '--denied' to include denied connections.");
        return session.Print(
            session.Json
                ? JsonText.Format(JsonSerializer.SerializeToUtf8Bytes(new(rules), ContractJson.Default.PolicyRequest))
                : RuleWriter.Write(rules, r => widened[(r.From!, r.To ?? "", r.As ?? "")].Distinct())
                    + string.Concat(omitted.Concat(DescribeGaps(report)).Select(RuleWriter.ToComment))
        );
    }

    private static IEnumerable<Candidate> GetCandidates(DenialReport report) =>
        report
            .Denials.Where(d => !d.Allowed)
            .Select(d => new Candidate(new(d.From, d.To, d.Port, ""), d.Verdict, d.Note, d.Unsafe))
            .Concat(report.Sources.Select(d => new Candidate(new(d.From, "", "", d.As), d.Verdict, d.Note, d.Unsafe)));

    private static IEnumerable<string> DescribeGaps(DenialReport report) =>
        report.Gaps.Select(gap => $"the result may be incomplete: {gap}");

    private static void Write(DenialReport report, OutputTarget page)
    {
        var table = new Table("FROM", "TO", "PORT", "VERDICT", "PACKETS", "LAST", "SOURCE", "DESTINATION");
        foreach (var d in report.Denials)
        {
            var verdict = d.Allowed ? $"{d.Verdict}, now allowed" : d.Verdict;
            table.Add(d.From, d.To, d.Port, verdict, Format(d.Packets), Format(d.Last), d.Source, d.Destination);
        }

        foreach (var d in report.Sources)
            table.Add(d.From, $"--as {d.As}", "", d.Verdict, Format(d.Packets), Format(d.Last), d.As, "");
        table.Write(page);
    }

    private static string Format(long packets) => packets.ToString(CultureInfo.InvariantCulture);

    private static string Format(DateTimeOffset time) => time.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);

    private sealed record Candidate(RuleDetail Rule, string Verdict, string Note, bool IsUnsafe)
    {
        public string Text => Rule.As.Length > 0 ? $"{Rule.From} --as {Rule.As}" : $"{Rule.From} {Rule.To} {Rule.Port}";
    }
}
