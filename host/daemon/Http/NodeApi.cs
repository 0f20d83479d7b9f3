using System.Reflection;
using System.Runtime.InteropServices;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Http;

/// <summary>/v1/routes, /v1/cluster, /v1/status, /v1/doctor, /v1/version</summary>
internal static class NodeApi
{
    /// <param name="isPublic">
    /// Whether any local user can reach the listener. If so, /v1/doctor is omitted, because it creates test links and
    /// pings all hosts.
    /// </param>
    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon, bool isPublic)
    {
        app.MapGet("/v1/routes", (HttpContext http, string? host, string? network) =>
                ListRoutes(http, host, network, daemon.Node)
            )
            .WithOperation(
                "List advertised and received routes with their status, keyed by hostId/networkId/prefix",
                typeof(IReadOnlyList<RouteDetail>),
                [
                    .. OperationMetadata.PagingParameters,
                    new("host", "query", "Filter by the name of the advertising host."),
                    new("network", "query", "Filter by network name or ID."),
                ]
            );
        app.MapGet("/v1/cluster", () => Results.Json(GetClusterStatus(daemon.Node), ContractJson.Default.ClusterStatus))
            .WithOperation("List the cluster members as seen by this host", typeof(ClusterStatus));
        app.MapPost("/v1/cluster/leave", (bool? force, CancellationToken cancel) =>
                daemon.Settings.Enrolment is not null || force == true
                    ? EnrolmentApi.Leave(daemon, force == true, cancel)
                    : Execute(daemon.Node, new LeaveClusterCommand())
            )
            .WithOperation(
                "Release this host's blocks and routes, and leave the cluster. A manually configured host rejoins "
                    + "when ipvland restarts. An enrolled host becomes standalone; status 202 means that it is "
                    + "ready once /v1/status reports a new host ID",
                null,
                new OperationParameter("force", "query", "Leave even if the registry is unreachable.", "boolean")
            );
        app.MapPost("/v1/cluster/form", () => Execute(daemon.Node, new FormClusterCommand()))
            .WithOperation("Re-form the cluster on this host when the other hosts are unreachable", null);
        app.MapPost("/v1/cluster/promote", () => Promote(daemon.Node))
            .WithOperation("Move the registry to this host", typeof(PromoteReply));
        app.MapPost("/v1/cluster/merge", (MergeRequest request) => Merge(daemon.Node, request))
            .WithOperation(
                new(
                    "Merge this host's cluster into another one, or preview the merge",
                    typeof(MergeReply),
                    StatusCodes.Status200OK
                )
                {
                    RequestType = typeof(MergeRequest),
                }
            );
        app.MapPost("/v1/cluster/forget/{host}", (string host) => Execute(daemon.Node, new ForgetHostCommand(host)))
            .WithOperation("Remove a permanently failed host and reclaim its address blocks", null);
        app.MapGet("/v1/status", () => Results.Json(GetStatus(daemon), ContractJson.Default.NodeStatus))
            .WithOperation("Get this host's state, health conditions and resource counts", typeof(NodeStatus));
        if (!isPublic)
        {
            app.MapPost("/v1/reload", () => Reload(daemon))
                .WithOperation(
                    "Reload the configuration. Certificates, tokens and the log level take effect "
                        + "immediately; other settings require a restart",
                    typeof(ReloadReply)
                );
            app.MapGet("/v1/doctor", async () =>
                    Results.Json(await Doctor.RunChecks(daemon), ContractJson.Default.DoctorReport)
                )
                .WithOperation("Run diagnostics on this host and suggest fixes", typeof(DoctorReport));
        }

        app.MapGet("/v1/openapi.json", () =>
                Results.Stream(
                    Assembly.GetExecutingAssembly().GetManifestResourceStream("openapi.json")!,
                    "application/json"
                )
            )
            .WithOperation("Get this OpenAPI document", typeof(string));
        app.MapGet("/v1/version", () => Results.Json(GetVersion(), ContractJson.Default.VersionReply))
            .WithOperation("Get the ipvland, kernel and .NET runtime versions", typeof(VersionReply));
    }

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(100);

    private static async Task<IResult> Execute(Node node, INodeCommand<HostReply> command) =>
        await node.Ask(command, CommandTimeout) is { Refused: { } refused }
            ? Problems.From(refused)
            : Results.NoContent();

    private static async Task<IResult> Promote(Node node)
    {
        var reply = await node.Ask(new PromoteHostCommand(), CommandTimeout);
        return reply.Match(
            promoted =>
                Results.Json(
                    new PromoteReply(promoted.Host, [.. promoted.WaitingFor]),
                    ContractJson.Default.PromoteReply
                ),
            refused => Problems.From(refused)
        );
    }

    private static async Task<IResult> Merge(Node node, MergeRequest request)
    {
        var reply = await node.Ask(new MergeClusterCommand(request.Address, request.DryRun), CommandTimeout);
        return reply.Match(
            merged =>
                Results.Json(
                    new MergeReply(request.DryRun, [.. merged.Imported], [.. merged.Unified], [.. merged.Hosts]),
                    ContractJson.Default.MergeReply
                ),
            refused => Problems.From(refused)
        );
    }

    private static IResult Reload(DaemonContext daemon)
    {
        if (daemon.Reload is not { } reload)
            return Problems.From(RefusalCodes.NotReady, "ipvland is still starting. Retry in a few seconds.");
        var result = reload.Run();
        return result.Problems.Count > 0
            ? Problems.From(
                new Refused([.. result.Problems.Select(p => new Refusal(RefusalCodes.ConfigurationInvalid, p))])
            )
            : Results.Json(new ReloadReply(result.Applied, result.PendingRestart), ContractJson.Default.ReloadReply);
    }

    private static IResult ListRoutes(HttpContext http, string? host, string? network, Node node) =>
        Paging.List(
            http,
            RouteListBuilder
                .Build(node.Context)
                .Where(r => string.IsNullOrEmpty(host) || HostNames.Match(r.Host, host))
                .Where(r => string.IsNullOrEmpty(network) || r.Network == network || r.NetworkId == network),
            r => StateItem.From(r).Key,
            all => all.OrderBy(r => r.Network, StringComparer.Ordinal),
            r => r,
            ContractJson.Default.RouteDetail
        );

    private static ClusterStatus GetClusterStatus(Node node)
    {
        var models = node.Context.ReadModels;
        var cluster = models.Cluster.Current;
        return new(
            node.Context.HostName,
            cluster.Registry ?? "",
            [.. HostListBuilder.Build(models).OrderBy(m => m.Host, StringComparer.Ordinal)]
        )
        {
            Problem = NodeProblems.GetClusterProblem(models),
        };
    }

    private static NodeStatus GetStatus(DaemonContext daemon)
    {
        var models = daemon.Node.Context.ReadModels;
        var view = models.View.Current;
        HealthChecks.RefreshDisk(daemon);
        var nodeView = StateItems.GetNode(daemon.Node.Context);
        var routes = RouteListBuilder.Build(daemon.Node.Context).ToList();
        return new(
            nodeView.Host,
            nodeView.HostId,
            daemon.Node.Incarnation,
            nodeView.State,
            nodeView.Problems,
            view.Networks.Count,
            view.Endpoints.Count,
            routes.Count,
            SqliteJournalFile.MaxOrdering(daemon.Settings.JournalPath),
            daemon.Settings.Data,
            daemon.ReadyAt,
            daemon.ReadySeconds
        )
        {
            Conditions = nodeView.Conditions,
            Rejected = models.Routes.Current.Rejected,
            Paths = routes.Where(r => r.Path != "-").CountBy(r => r.Path).ToDictionary(),
            HostsWithoutRole = ClusterChecks.GetHostsWithoutRole(models),
        };
    }

    public static VersionReply GetVersion() =>
        new(
            Assembly
                .GetExecutingAssembly()
                .GetCustomAttribute<AssemblyInformationalVersionAttribute>()
                ?.InformationalVersion
                ?? "0",
            File.ReadAllText("/proc/sys/kernel/osrelease").Trim(),
            RuntimeInformation.FrameworkDescription
        );
}
