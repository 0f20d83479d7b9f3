using System.Globalization;
using System.Text.Json;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>whois</c> command, which finds current and former endpoints on all hosts.</summary>
internal static class WhoisCommand
{
    public static Verb Build(GlobalOptions globals)
    {
        var text = Flags.Ref(
            "ADDRESS|NAME",
            "An IP address, prefix or MAC address, or the name, alias or ID of a container, pod or endpoint"
        );
        var at = TimeFlags.CreatePeriod("--at", "Only show endpoints that existed at this time or in this period");
        var limit = CreateLimitOption();
        var verb = new Verb(
            "whois",
            "Show who has or had an address or a name, on any host, and at whose request",
            "ipvlanctl whois 10.1.0.9",
            "ipvlanctl whois 10.1.0.9 --at 2026-03-01T14:30:00Z",
            "ipvlanctl whois 10.1.0.0/24 --at 2026-03-01",
            "ipvlanctl whois postgres --at 2h --format '{{.host}} {{.requestedBy}}'"
        )
        {
            Fields = c => c.WhoisReportEntry,
            ProgressText = "searching the hosts' journals",
        };
        return verb.With(text, at, limit).WithAction(globals, s => Search(s, s.Get(text), s.Get(at), s.Get(limit)));
    }

    private static Task<int> Search(Session session, string text, string? at, string? limit)
    {
        var path = $"v1/whois?query={Session.Escape(text)}" + (limit is null ? "" : $"&limit={limit}");
        var period = TimeFlags.ParsePeriod(at);
        TimeFlags.WriteNote(session, period ?? default);
        if (period is { } range)
            path += $"&at={TimeArgument.Format(range)}";
        return session.SendAndHandle(HttpMethod.Get, path, null, body => Show(session, text, body));
    }

    private static Option<string?> CreateLimitOption()
    {
        var option = Flags.One("--limit", "N", $"Show the newest N endpoints (default: {EndpointSearch.DefaultLimit})");
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && !IsValidLimit(t.Value)))
                result.AddError($"--limit: '{token.Value}' must be a number from 1 to {EndpointSearch.MaxLimit}");
        });
        return option;
    }

    private static bool IsValidLimit(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
        && limit is >= 1 and <= EndpointSearch.MaxLimit;

    private static int Show(Session session, string text, byte[] body)
    {
        if (session.Json)
            return session.Print(JsonText.Format(body));

        var report = Session.Read(body, c => c.WhoisReport);
        if (session.Template is { } template)
            template.Write(report.Entries.Select(ToJson), session.Page, _ => null);
        else if (report.Entries.Count > 0)
            WriteTable(report, session.Page);
        if (report.Entries.Count == 0)
            session.WriteNote($"no endpoint found for '{text}'");
        foreach (var gap in report.Gaps)
            ReplayOption.WriteGap(session, gap);
        return ExitCode.Success;
    }

    private static JsonElement ToJson(WhoisReportEntry entry) =>
        JsonSerializer.SerializeToElement(entry, ContractJson.Default.WhoisReportEntry);

    private static void WriteTable(WhoisReport report, OutputTarget page)
    {
        string[] columns = ["NAME", "ADDRESSES", "HOST", "NETWORK", "STATE", "FROM", "UNTIL", "REQUESTED BY", "MAC"];
        var count = columns.Length - (report.Entries.Any(e => e.Mac.Length > 0) ? 0 : 1);
        var table = new Table(columns[..count]);
        foreach (var e in report.Entries)
        {
            string[] cells =
            [
                e.Name,
                string.Join(',', e.Addresses),
                e.Host,
                e.RuntimeNetwork.Length > 0 ? e.RuntimeNetwork : e.Network,
                e.State,
                FormatTime(e.From),
                e.Until is { } until ? FormatTime(until) : "-",
                e.RequestedBy,
                e.Mac,
            ];
            table.Add(cells[..count]);
        }

        table.Write(page);
    }

    /// <summary>Includes milliseconds, so that passing the value to --at finds the same endpoint.</summary>
    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
