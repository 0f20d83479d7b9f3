using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/trace, which explains why a container cannot reach a destination.</summary>
internal static class TraceApi
{
    public static void Map(IEndpointRouteBuilder app, Node node) =>
        app.MapPost("/v1/trace", (TraceRequest r, CancellationToken aborted) =>
                node.Send(new TraceCommand(r.From ?? "", r.To ?? "", r.Port), aborted)
                    .ToJson(report => ToReply(report, node.Context.ReadModels))
            )
            .WithCommand<TraceCommand>(
                "Check and probe the path from a container to a container or an address, and report each step",
                typeof(TraceReply)
            );

    private static TraceReply ToReply(TraceReport report, IClusterModels models)
    {
        return new(
            report.Outcome,
            report.FirstBroken?.Name ?? "",
            ToDetail(report.Source),
            ToDetail(report.Target),
            [.. report.Steps.Select(s => new TraceStepDetail(s.Name, s.StatusName, Rename(s.Text), Rename(s.Fix)))]
        );

        TraceEndDetail ToDetail(TraceEnd end) =>
            new(end.Name, end.Host, end.Network, end.Address.ToString()) { NetworkDisplayName = Rename(end.Network) };

        string Rename(string text) => NetworkNames.ReplaceGenerated(text, models);
    }
}
