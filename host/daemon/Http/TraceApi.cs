using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/trace, which explains why a container cannot reach a destination.</summary>
internal static class TraceApi
{
    public const string Path = "/v1/trace";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(45);

    public static void Map(IEndpointRouteBuilder app, Node node) =>
        app.MapPost(Path, async (TraceRequest r, CancellationToken aborted) => await Trace(node, r, aborted))
            .WithOperation(
                new Operation(
                    "Check and probe the path from a container to a container or an address, and report each step",
                    typeof(TraceReply),
                    StatusCodes.Status200OK
                )
                {
                    RequestType = typeof(TraceRequest),
                }
            );

    private static async Task<IResult> Trace(Node node, TraceRequest request, CancellationToken aborted)
    {
        var command = new TraceCommand(request.From ?? "", request.To ?? "", request.Port);
        return (await node.Ask(command, CommandTimeout, aborted)).Match(
            report => Results.Json(ToReply(report), ContractJson.Default.TraceReply),
            refused => Problems.From(refused)
        );
    }

    private static TraceReply ToReply(TraceReport report) =>
        new(
            report.Outcome,
            report.FirstBroken?.Name ?? "",
            ToDetail(report.Source),
            ToDetail(report.Target),
            [.. report.Steps.Select(s => new TraceStepDetail(s.Name, s.StatusName, s.Text, s.Fix))]
        );

    private static TraceEndDetail ToDetail(TraceEnd end) =>
        new(end.Name, end.Host, end.Network, end.Address.ToString());
}
