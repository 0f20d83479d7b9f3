using System.Reflection;
using System.Text.Json;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>status</c>, <c>doctor</c>, <c>uninstall</c> and <c>version</c> commands.</summary>
internal static class NodeCommands
{
    public static string ClientVersion =>
        typeof(NodeCommands).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        ?? "?";

    public static Verb Status(GlobalOptions globals) =>
        new Verb(
            "status",
            "Show the node's state, problems and resource counts",
            "ipvlanctl status",
            "ipvlanctl status --format json",
            "ipvlanctl status --format '{{.state}}'"
        )
        {
            Fields = c => c.NodeStatus,
        }.WithAction(globals, s => s.Show("v1/status", c => c.NodeStatus, WriteText));

    public static Verb Doctor(GlobalOptions globals) =>
        new Verb(
            "doctor",
            "Diagnose this host and suggest fixes, even if ipvland is stopped. Exits with 1 if it finds an error",
            "ipvlanctl doctor"
        )
        {
            ProgressText = "checking this host and querying its peers",
        }
            .With(
                Flags.One("--config", "FILE", "Configuration file to use instead of the default if ipvland is stopped"),
                Flags.One("--data", "DIR", "Data directory to use instead of the configured one if ipvland is stopped")
            )
            .WithAction(globals, Doctor);

    public static Verb Uninstall(GlobalOptions globals) =>
        new Verb(
            "uninstall",
            "Remove all links, routes and marks that ipvland created in the kernel. Stop ipvland first",
            "ipvlanctl uninstall --dry-run"
        )
        {
            IsForwarded = true,
        }
            .With(
                Flags.One("--data", "DIR", "Data directory (default: the configured directory)"),
                Flags.Switch("--dry-run", "Show what would be removed without removing it")
            )
            .WithAction(globals, s => Task.FromResult(DaemonCommandForwarder.Exec(s)));

    public static Verb Version(GlobalOptions globals) =>
        new Verb("version", "Show the version of ipvlanctl, and of ipvland if it is running", "ipvlanctl version")
            .WithAlias("--version")
            .WithAction(globals, Version);

    private static void WriteText(NodeStatus node, OutputTarget page) =>
        new Fields()
            .Add("Host", $"{node.Host} ({node.HostId}, incarnation {node.Incarnation})")
            .Add("Version", node.Version ?? "")
            .Add("State", node.State)
            .Add("Problems", node.Problems)
            .Add("Warnings", GetWarnings(node.Conditions))
            .Add("Cluster", FormatCluster(node.Cluster))
            .Add("Networks", $"{node.Networks}")
            .Add("Endpoints", $"{node.Endpoints}")
            .Add("Routes", $"{node.Routes}{FormatPathCounts(node.Paths)}")
            .Add("Journal", $"{node.JournalEvents} events in {node.DataDirectory}")
            .Add("Started", node.Started)
            .Add("Ready", FormattableString.Invariant($"after {node.ReadySeconds:0.###} s"))
            .Write(page);

    /// <param name="cluster">The outline, or null if the daemon is too old to report it.</param>
    private static string FormatCluster(ClusterOutline? cluster) =>
        cluster switch
        {
            null => "",
            { Hosts: 1, Registry.Length: > 0 } => "this host only",
            _ => $"{cluster.Reachable} of {cluster.Hosts} hosts reachable, "
                + (cluster.Registry.Length > 0 ? $"registry on {cluster.Registry}" : "no registry")
                + cluster.FailureTolerance switch
                {
                    null or < 0 => "",
                    0 => ", tolerates no voter failure",
                    var count => $", tolerates {count} voter {(count == 1 ? "failure" : "failures")}",
                },
        };

    /// <param name="conditions">The daemon's health conditions, or null if it is too old to report them.</param>
    private static string[] GetWarnings(IReadOnlyList<ConditionDetail>? conditions) =>
        [.. (conditions ?? []).Where(c => c.Severity == "warning").Select(c => c.Text)];

    /// <param name="paths">
    /// The number of routes per forwarding path, or null if the daemon is too old to report it.
    /// </param>
    private static string FormatPathCounts(IReadOnlyDictionary<string, int>? paths)
    {
        if (paths?.Keys.Any(p => p != "native") != true)
            return "";
        var counts = paths.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => $"{p.Value} {p.Key}");
        return $" ({string.Join(", ", counts)})";
    }

    /// <summary>
    /// Runs the checks. If the node is unreachable, the daemon binary checks the machine instead, which may reveal the
    /// cause.
    /// </summary>
    private static async Task<int> Doctor(Session session) =>
        await session.SendWithProgress(HttpMethod.Get, "v1/doctor") switch
        {
            NodeCallSuccess(var body) => session.CatchInvalidResponse(() =>
            {
                session.Render(body, session.Json, c => c.DoctorReport, WriteText);
                return Session.Read(body, c => c.DoctorReport).Healthy ? ExitCode.Success : ExitCode.Refused;
            }),
            NodeCallUnreachable response when session.IsRemote || !DaemonCommandForwarder.IsDaemonInstalled(session) =>
                session.ReportError(response),
            NodeCallUnreachable => DaemonCommandForwarder.Exec(session),
            var response => session.ReportError(response),
        };

    private static void WriteText(DoctorReport report, OutputTarget page)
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
        var response = await session.Send(HttpMethod.Get, "v1/version");
        return session.CatchInvalidResponse(() => Version(session, response));
    }

    private static int Version(Session session, NodeCallResult response)
    {
        if (session.Json)
            session.Out.Write(JsonText.Serialize(json => Version(json, response)));
        else
            new Fields().Add("ipvlanctl", ClientVersion).Add("ipvland", FormatVersion(response)).Write(session.Page);
        return ExitCode.Success;
    }

    /// <summary>Writes the versions of both ipvlanctl and the node.</summary>
    private static void Version(Utf8JsonWriter json, NodeCallResult response)
    {
        json.WriteStartObject();
        json.WriteString("ipvlanctl", ClientVersion);
        json.WritePropertyName("ipvland");
        if (response is NodeCallSuccess(var body))
            JsonText.Copy(body, json);
        else
            json.WriteNullValue();
        json.WriteEndObject();
    }

    private static string FormatVersion(NodeCallResult response) =>
        response switch
        {
            NodeCallSuccess(var body) => FormatVersion(Session.Read(body, c => c.VersionReply)),
            NodeCallError(var reasons) => $"unknown: {reasons[0].Text}",
            NodeCallUnreachable(var text) => $"unreachable: {text}",
            _ => "unknown",
        };

    private static string FormatVersion(VersionReply node) => $"{node.Version} (kernel {node.Kernel}, {node.Runtime})";
}
