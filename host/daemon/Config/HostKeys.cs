using System.Net;
using IpvlanActors.Daemon.Logging;

namespace IpvlanActors.Daemon.Config;

/// <summary>Declares the settings for the host's identity, logging and monitoring.</summary>
internal static class HostKeys
{
    public static SettingGroup Group { get; } = new("Host, logging and monitoring");

    public static Setting<string?> Name { get; } =
        Group.Add(
            "host.name",
            SettingTypes.Optional(SettingTypes.Text),
            defaultText: "",
            "The name of this host in listings and in the `parent@HOST` option. If empty, the system host name is used."
        );

    public static Setting<string> Data { get; } =
        Group.Add(
            "data",
            SettingTypes.FilePath.Require(path => path.Length > 0, "is empty. Specify a directory."),
            defaultText: "/var/lib/ipvland",
            """
            Directory for the journal (journal.db) and the lock file. The journal contains the host's identity. If
            it has been copied, moved or restored, the host allocates no new addresses until the registry has
            confirmed its state.
            """
        );

    public static Setting<TimeSpan?> JournalKeep { get; } =
        Group.Add(
            "journal.keep",
            RetentionPeriod.Type,
            defaultText: "forever",
            """
            How long the journal keeps the history of endpoints, their addresses and a SQLite registry. Older history is
            deleted at startup and every hour. Current state is never deleted.
            """
        );

    public static Setting<string> LogLevel { get; } =
        Group.Add(
            "log.level",
            SettingTypes.Choice("DEBUG", "INFO", "WARNING", "ERROR"),
            defaultText: "INFO",
            """
            Minimum severity of logged messages. DEBUG adds Akka.NET's own messages, and a reload applies it only if
            ipvland was started with DEBUG.
            """,
            isReloadable: true
        );

    public static Setting<string> LogFormat { get; } =
        Group.Add(
            "log.format",
            SettingTypes.Choice(LogLine.Text, LogLine.Json),
            defaultText: "text",
            """
            Format of the log on stderr, one line per event: text, or json (includes each message's values as named
            fields).
            """
        );

    public static Setting<IPAddress> WebBind { get; } =
        Group.Add(
            "web.bind",
            SettingTypes.Address,
            defaultText: "127.0.0.1",
            """
            Address of the read-only listener for the status page and Prometheus `/metrics`. On a non-loopback
            address it uses `security.tls` and requires a client certificate signed by the cluster's CA.
            """
        );

    public static Setting<int> WebPort { get; } =
        Group.Add(
            "web.port",
            SettingTypes.Port,
            defaultText: "7440",
            "TCP port of the status page and metrics. 0 disables them."
        );

    public static Setting<IPAddress?> MetricsBind { get; } =
        Group.Add(
            "metrics.bind",
            SettingTypes.Optional(SettingTypes.Address),
            defaultText: "",
            """
            Address of a listener that serves only `/metrics` and `/v1/traffic/metrics`, without TLS or authentication.
            They contain the names of hosts, networks and containers. If empty, the listener is disabled.
            """
        );

    public static Setting<int> MetricsPort { get; } =
        Group.Add(
            "metrics.port",
            SettingTypes.Port,
            defaultText: "7442",
            "TCP port of the listener on `metrics.bind`. 0 disables it."
        );

    public static Setting<Uri?> Collector { get; } =
        Group.Add(
            "telemetry.collector",
            SettingTypes.Optional<Uri>(new("HTTP or HTTPS URL", ParseCollector)),
            defaultText: "",
            """
            URL of an OpenTelemetry collector (OTLP over HTTP) for metrics and traces, such as
            "http://127.0.0.1:4318". If empty, export and tracing are disabled.
            """,
            redact: Telemetry.CollectorHandler.Redact
        );

    /// <summary>Returns the address of the metrics listener, or null if it is disabled.</summary>
    public static IPEndPoint? ReadMetricsAddress(SettingValues config) =>
        (config.Get(MetricsBind), config.Get(MetricsPort)) is ({ } address, > 0 and var port)
            ? new(address, port)
            : null;

    private static Uri ParseCollector(SettingValue value) =>
        Uri.TryCreate(value.AsText(), UriKind.Absolute, out var uri)
        && uri is { Scheme: "http" or "https", Query: "", Fragment: "" }
            ? uri
            : throw value.Invalid("must be the URL of an OTLP/HTTP collector, such as http://127.0.0.1:4318.");
}
