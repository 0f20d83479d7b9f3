using System.Globalization;
using System.Text;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Flows;

namespace IpvlanActors.Daemon.Features.Flows;

/// <summary>Serves /v1/flows and /v1/traffic.</summary>
internal static class FlowApi
{
    public const string MetricsPath = "/v1/traffic/metrics";

    private const string EndForms = "a container, service, project, namespace, network, host, address or prefix.";

    private static readonly TimeSpan ScrapeTimeout = TimeSpan.FromSeconds(10);

    private static readonly OperationParameter Network = new("network", "query", "Filter by network.");

    private static readonly (string Name, string Help, Func<EndpointTraffic, long> Get)[] Counters =
    [
        ("received_bytes", "Bytes that a container's interface has received.", e => e.ReceivedBytes),
        ("sent_bytes", "Bytes that a container's interface has sent.", e => e.SentBytes),
        ("received_packets", "Packets that a container's interface has received.", e => e.ReceivedPackets),
        ("sent_packets", "Packets that a container's interface has sent.", e => e.SentPackets),
        ("drops", "Packets that a container's interface has dropped.", e => e.Drops),
    ];

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapGet("/v1/flows", (string? from, string? to, string? network) =>
                node.Send(new ListFlowsCommand(from ?? "", to ?? "", network ?? "")).ToJson()
            )
            .WithCommand<ListFlowsCommand>(
                "List the recent connections of the containers on all hosts",
                typeof(FlowReport),
                new("from", "query", $"Filter by client: {EndForms}"),
                new("to", "query", $"Filter by server: {EndForms}"),
                Network
            );
        app.MapGet("/v1/traffic", (string? network) => node.Send(new ListTrafficCommand(network ?? "")).ToJson())
            .WithCommand<ListTrafficCommand>(
                "List the bytes, packets and drops of the containers on all hosts",
                typeof(TrafficReport),
                Network
            );
        app.MapGet(MetricsPath, () => Scrape(node))
            .WithOperation(
                new("Get the counters of this host's containers in Prometheus's format", typeof(string))
                {
                    MediaType = "text/plain",
                }
            );
    }

    /// <summary>
    /// Writes the text itself, because OpenTelemetry never frees the series of a departed container, and serves the
    /// same series to every caller.
    /// </summary>
    public static Task<IResult> Scrape(Node node) =>
        node
            .Context.Queries.Ask(node.Context.Host, new TrafficQuery(null), ScrapeTimeout)
            .ToResponse(reply => Results.Text(Format(reply), "text/plain; version=0.0.4; charset=utf-8"));

    private static string Format(TrafficReply reply)
    {
        var (text, culture) = (new StringBuilder(), CultureInfo.InvariantCulture);

        // An endpoint's ID is no label, because each restart of a container would begin a new series.
        var containers = reply.Endpoints.ToLookup(e =>
            $"ipvland_container={Quote(e.Name)},ipvland_network_display_name={Quote(e.Network)}"
        );
        foreach (var (name, help, get) in Counters)
        {
            var metric = $"ipvland_container_{name}_total";
            text.Append(culture, $"# HELP {metric} {help}\n# TYPE {metric} counter\n");
            foreach (var endpoints in containers)
                text.Append(culture, $"{metric}{{{endpoints.Key}}} {endpoints.Sum(get)}\n");
        }

        foreach (var gap in reply.Gaps)
            text.Append(culture, $"# Incomplete: {Quote(gap)}\n");
        return text.ToString();
    }

    private static string Quote(string text) =>
        $"\"{new StringBuilder(text).Replace(@"\", @"\\").Replace("\"", "\\\"").Replace("\n", @"\n")}\"";
}
