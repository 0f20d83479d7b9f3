using System.Reflection;
using System.Text.Json;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>status</c>, <c>doctor</c>, <c>uninstall</c> and <c>version</c> commands.</summary>
internal static class NodeCommands
{
    private static string OwnVersion =>
        typeof(NodeCommands).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        ?? "?";

    public static Verb Status(Globals globals) =>
        new Verb(
            "status",
            "Show the node's state, problems and resource counts",
            "ipvlanctl status",
            "ipvlanctl status --format json",
            "ipvlanctl status --format '{{.state}}'"
        )
        {
            Fields = c => c.NodeStatus,
        }.Does(globals, s => s.Show("v1/status", c => c.NodeStatus, Text));

    public static Verb Doctor(Globals globals) =>
        new Verb(
            "doctor",
            "Diagnose this host and suggest fixes, even if ipvland is stopped. Exits with 1 if it finds an error",
            "ipvlanctl doctor"
        )
        {
            Waiting = "checking this host and querying its peers",
        }
            .With(
                Flags.One("--config", "FILE", "Configuration file to use instead of the default if ipvland is stopped"),
                Flags.One("--data", "DIR", "Data directory to use instead of the configured one if ipvland is stopped")
            )
            .Does(globals, Doctor);

    public static Verb Uninstall(Globals globals) =>
        new Verb(
            "uninstall",
            "Remove all links, routes and marks that ipvland created in the kernel. Stop ipvland first",
            "ipvlanctl uninstall --dry-run"
        )
        {
            HandsOn = true,
        }
            .With(
                Flags.One("--data", "DIR", "Data directory (default: the configured directory)"),
                Flags.Switch("--dry-run", "Show what would be removed without removing it")
            )
            .Does(globals, s => Task.FromResult(Handover.Become(s)));

    public static Verb Version(Globals globals) =>
        new Verb(
            "version",
            "Show the version of ipvlanctl, and of ipvland if it is running",
            "ipvlanctl version"
        )
            .Also("--version")
            .Does(globals, Version);

    private static void Text(NodeStatus node, Page page) =>
        new Fields()
            .Add("Host", $"{node.Host} ({node.HostId}, incarnation {node.Incarnation})")
            .Add("State", node.State)
            .Add("Problems", node.Problems)
            .Add("Warnings", Warnings(node.Conditions))
            .Add("Networks", $"{node.Networks}")
            .Add("Endpoints", $"{node.Endpoints}")
            .Add("Routes", $"{node.Routes}{ByPath(node.Paths)}")
            .Add("Journal", $"{node.JournalEvents} events in {node.DataDirectory}")
            .Add("Certificates", WithoutRole(node.HostsWithoutRole))
            .Add("Started", node.Started)
            .Add("Ready", FormattableString.Invariant($"after {node.ReadySeconds:0.###} s"))
            .Write(page);

    /// <param name="conditions">Null if the node is too old to report them.</param>
    private static string[] Warnings(IReadOnlyList<ConditionDetail>? conditions) =>
        [.. (conditions ?? []).Where(c => c.Severity == "warning").Select(c => c.Text)];

    /// <param name="paths">Null if the node is too old to report them.</param>
    private static string ByPath(IReadOnlyDictionary<string, int>? paths)
    {
        if (paths?.Keys.Any(p => p != "native") != true)
            return "";
        var counts = paths.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => $"{p.Value} {p.Key}");
        return $" ({string.Join(", ", counts)})";
    }

    /// <param name="hosts">Null if the node is too old to report them.</param>
    private static string WithoutRole(IReadOnlyList<string>? hosts) =>
        hosts is { Count: > 0 }
            ? $"{hosts.Count} without a role ({string.Join(", ", hosts)}). Run 'ipvlanctl doctor'"
            : "";

    /// <summary>
    /// Runs the checks. If the node is unreachable, the daemon binary checks the machine instead, which may reveal the
    /// cause.
    /// </summary>
    private static async Task<int> Doctor(Session session) =>
        await session.SendAndWait(HttpMethod.Get, "v1/doctor") switch
        {
            Answered(var body) => session.Reading(() =>
            {
                session.Draw(body, session.Json, c => c.DoctorReport, Text);
                return Session.Read(body, c => c.DoctorReport).Healthy ? ExitCode.Done : ExitCode.Refused;
            }),
            NotReached answer when !Handover.IsThere(session) => session.Complain(answer),
            NotReached => Handover.Become(session),
            var answer => session.Complain(answer),
        };

    private static void Text(DoctorReport report, Page page)
    {
        var table = new Table("LEVEL", "CHECK", "FINDING");
        foreach (var finding in report.Findings)
        {
            table.Add(finding.Level, finding.Check, finding.Text);
            if (finding.Advice.Length > 0)
                table.Add("", "", $"-> {finding.Advice}");
        }

        table.Write(page);
    }

    private static async Task<int> Version(Session session)
    {
        var answer = await session.Send(HttpMethod.Get, "v1/version");
        return session.Reading(() => Version(session, answer));
    }

    private static int Version(Session session, Answer answer)
    {
        if (session.Json)
            session.Out.Write(JsonText.Text(json => Version(json, answer)));
        else
            new Fields().Add("ipvlanctl", OwnVersion).Add("ipvland", Told(answer)).Write(session.Page);
        return ExitCode.Done;
    }

    /// <summary>Writes the versions of both ipvlanctl and the node.</summary>
    private static void Version(Utf8JsonWriter json, Answer answer)
    {
        json.WriteStartObject();
        json.WriteString("ipvlanctl", OwnVersion);
        json.WritePropertyName("ipvland");
        if (answer is Answered(var body))
            JsonText.Copy(body, json);
        else
            json.WriteNullValue();
        json.WriteEndObject();
    }

    private static string Told(Answer answer) =>
        answer switch
        {
            Answered(var body) => Told(Session.Read(body, c => c.VersionReply)),
            Declined(var reasons) => $"unknown: {reasons[0].Text}",
            NotReached(var text) => $"unreachable: {text}",
            _ => "unknown",
        };

    private static string Told(VersionReply node) => $"{node.Version} (kernel {node.Kernel}, {node.Runtime})";
}
