using System.Globalization;
using System.Text.Json;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>flows</c> command, which shows who talks to whom.</summary>
internal static class FlowsCommand
{
    private const string EndForms = "container, service, project, namespace, network, host, address or prefix";

    public static Verb Build(GlobalOptions globals)
    {
        var from = Flags.One("--from", "CLIENT", $"Only show connections from this {EndForms}");
        var to = Flags.One("--to", "SERVER", "Only show connections to it, in the same forms");
        var network = Flags.One("--network", "NETWORK", "Only show connections of this network");
        var follow = Flags.Switch(
            "--follow",
            "Keep printing the flows that have new connections or bytes",
            aliases: "-f"
        );
        var verb = new Verb(
            "flows",
            "List the recent connections of the containers on all hosts, including denied ones",
            "ipvlanctl flows",
            "ipvlanctl flows --to db",
            "ipvlanctl flows --from any@internet --follow"
        )
        {
            Fields = c => c.FlowDetail,
            ProgressText = "reading the hosts' connections",
        };
        return verb.With(from, to, network, follow)
            .WithAction(globals, s =>
            {
                var path = $"v1/flows?from={Get(from)}&to={Get(to)}&network={Get(network)}";
                return s.Get(follow)
                    ? Follow(s, path)
                    : s.SendAndHandle(HttpMethod.Get, path, null, body => Show(s, body));

                string Get(Option<string?> option) => Session.Escape(s.Get(option) ?? "");
            });
    }

    /// <summary>Selects the flows that were active since the previous list. Expiry only lowers numbers.</summary>
    internal static IEnumerable<FlowDetail> SelectActive(IEnumerable<FlowDetail> before, IEnumerable<FlowDetail> now)
    {
        var earlier = before.ToLookup(f => (f.From, f.To, f.Port, f.State));
        return now.Where(f =>
            earlier[(f.From, f.To, f.Port, f.State)]
                .All(e =>
                    f.Connections > e.Connections || f.Bytes > (e.Bytes ?? 0) || f.DeniedPackets > e.DeniedPackets
                )
        );
    }

    private static int Show(Session session, byte[] body)
    {
        if (session.Json)
            return session.Print(JsonText.Format(body));
        var report = Session.Read(body, c => c.FlowReport);
        if (session.Template is { } template)
        {
            template.Write(report.Flows.Select(ToJson), session.Page, _ => null);
        }
        else
        {
            var table = new Table("FROM", "TO", "PORT", "STATE", "CONNECTIONS", "BYTES");
            foreach (var f in report.Flows)
                table.Add(f.From, f.To, f.Port, FormatState(f), Format(f.Connections), FormatBytes(f));
            table.Write(session.Page);
        }

        foreach (var gap in report.Gaps)
            session.WriteNote(gap);
        return ExitCode.Success;
    }

    /// <summary>Only the first request must succeed. Later errors may be a restart, and are retried.</summary>
    private static async Task<int> Follow(Session session, string path)
    {
        FlowReport? previous = null;
        while (true)
        {
            var response = await session.Send(HttpMethod.Get, path);
            if (previous is null && response is not NodeCallSuccess)
                return session.ReportError(response);
            var exitCode = session.CatchInvalidResponse(() =>
            {
                var report = response is NodeCallSuccess(var body)
                    ? Session.Read(body, c => c.FlowReport)
                    : previous! with
                    {
                        Gaps = [$"retrying after an error: {Session.DescribeError(response)}"],
                    };
                foreach (var gap in report.Gaps.Except(previous?.Gaps ?? []))
                    session.WriteNote(gap);
                foreach (var flow in SelectActive(previous?.Flows ?? [], report.Flows))
                    WriteLine(session, flow);
                previous = report;
                return ExitCode.Success;
            });
            if (exitCode != ExitCode.Success)
                return exitCode;
            await session.Out.FlushAsync();
            await session.Wait(2 * session.Environment.WatchInterval);
        }
    }

    private static void WriteLine(Session session, FlowDetail f)
    {
        if (session.Template is { } template)
        {
            template.Write([ToJson(f)], session.Page, _ => null);
            return;
        }

        var time = TimeProvider.System.GetUtcNow().UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
        var sizes = $"connections={Format(f.Connections)} bytes={FormatBytes(f)}";
        session.Out.WriteLine(
            session.Json
                ? PrintableText.Escape(ToJson(f).GetRawText())
                : Table.Sanitize($"{time}  {f.From} -> {f.To}  {f.Port}  {FormatState(f)}  {sizes}")
        );
    }

    private static JsonElement ToJson(FlowDetail flow) =>
        JsonSerializer.SerializeToElement(flow, ContractJson.Default.FlowDetail);

    private static string Format(long count) => count.ToString(CultureInfo.InvariantCulture);

    private static string FormatState(FlowDetail flow) =>
        flow.DeniedPackets switch
        {
            0 => flow.State,
            1 => $"{flow.State} (1 packet)",
            var packets => $"{flow.State} ({Format(packets)} packets)",
        };

    private static string FormatBytes(FlowDetail flow) => flow.Bytes is { } bytes ? ByteSize.Format(bytes) : "-";
}
