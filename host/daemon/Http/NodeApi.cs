using System.Reflection;
using System.Runtime.InteropServices;
using IpvlanActors.Daemon.Checkup;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Http;

/// <summary>/v1/routes, /v1/cluster, /v1/status, /v1/doctor, /v1/version</summary>
internal static class NodeApi
{
    /// <param name="isOpen">
    /// Whether any local user can reach the listener. If so, /v1/doctor is omitted, because it creates test links and
    /// pings all hosts.
    /// </param>
    public static void Map(IEndpointRouteBuilder app, NodeFacts facts, bool isOpen)
    {
        app.MapGet("/v1/routes", (HttpContext http, string? host, string? network) =>
                Routes(http, host, network, facts.Node)
            )
            .Is(
                "List advertised and received routes with their status, keyed by hostId/networkId/prefix",
                typeof(IReadOnlyList<RouteDetail>),
                [
                    .. OperationMetadata.Paged,
                    new("host", "query", "Filter by the name of the advertising host."),
                    new("network", "query", "Filter by network name or ID."),
                ]
            );
        app.MapGet("/v1/cluster", () => Results.Json(Cluster(facts.Node), ContractJson.Default.ClusterStatus))
            .Is("List the cluster members as seen by this host", typeof(ClusterStatus));
        app.MapPost("/v1/cluster/leave", () => Ask(facts.Node, new LeaveClusterCommand()))
            .Is("Release this host's blocks and routes, and leave the cluster until ipvland restarts", null);
        app.MapPost("/v1/cluster/form", () => Ask(facts.Node, new FormClusterCommand()))
            .Is("Re-form the cluster on this host when the other hosts are unreachable", null);
        app.MapPost("/v1/cluster/promote", () => Promote(facts.Node))
            .Is("Move the registry to this host", typeof(PromoteReply));
        app.MapPost("/v1/cluster/merge", (MergeRequest request) => Merge(facts.Node, request))
            .Is(
                new(
                    "Merge this host's cluster into another one, or preview the merge",
                    typeof(MergeReply),
                    StatusCodes.Status200OK
                )
                {
                    Request = typeof(MergeRequest),
                }
            );
        app.MapPost("/v1/cluster/forget/{host}", (string host) => Ask(facts.Node, new ForgetHostCommand(host)))
            .Is("Remove a permanently failed host and reclaim its address blocks", null);
        app.MapGet("/v1/status", () => Results.Json(Status(facts), ContractJson.Default.NodeStatus))
            .Is("Get this host's state, health conditions and resource counts", typeof(NodeStatus));
        if (!isOpen)
        {
            app.MapPost("/v1/reload", () => Reload(facts))
                .Is(
                    "Reload the configuration. Certificates, tokens and the log level take effect "
                        + "immediately; other settings require a restart",
                    typeof(ReloadReply)
                );
            app.MapGet("/v1/doctor", async () =>
                    Results.Json(await Doctor.Examine(facts), ContractJson.Default.DoctorReport)
                )
                .Is("Run diagnostics on this host and suggest fixes", typeof(DoctorReport));
        }

        app.MapGet("/v1/openapi.json", () =>
                Results.Stream(
                    Assembly.GetExecutingAssembly().GetManifestResourceStream("openapi.json")!,
                    "application/json"
                )
            )
            .Is("Get this OpenAPI document", typeof(string));
        app.MapGet("/v1/version", () => Results.Json(Version(), ContractJson.Default.VersionReply))
            .Is("Get the ipvland, kernel and .NET runtime versions", typeof(VersionReply));
    }

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(100);

    private static async Task<IResult> Ask(Node node, INodeCommand command) =>
        await node.Ask(command, Patience) is Refused refused ? Problems.From(refused) : Results.NoContent();

    private static async Task<IResult> Promote(Node node)
    {
        var reply = await node.Ask(new PromoteHostCommand(), Patience);
        return reply is PromotedReply promoted
            ? Results.Json(new PromoteReply(promoted.Host, [.. promoted.WaitingFor]), ContractJson.Default.PromoteReply)
            : Problems.From((Refused)reply);
    }

    private static async Task<IResult> Merge(Node node, MergeRequest request)
    {
        var reply = await node.Ask(new MergeClusterCommand(request.Address, request.DryRun), Patience);
        return reply is MergedReply merged
            ? Results.Json(
                new MergeReply(request.DryRun, [.. merged.Imported], [.. merged.Unified], [.. merged.Hosts]),
                ContractJson.Default.MergeReply
            )
            : Problems.From((Refused)reply);
    }

    private static IResult Reload(NodeFacts facts)
    {
        if (facts.Reload is not { } reload)
            return Problems.From(RefusalCodes.NotReady, "ipvland is still starting. Retry in a few seconds.");
        var result = reload.Run();
        return result.Problems.Count > 0
            ? Problems.From(
                new Refused([.. result.Problems.Select(p => new Refusal(RefusalCodes.ConfigurationInvalid, p))])
            )
            : Results.Json(new ReloadReply(result.Taken, result.Waiting), ContractJson.Default.ReloadReply);
    }

    private static IResult Routes(HttpContext http, string? host, string? network, Node node) =>
        Paging.List(
            http,
            ShownRoutes
                .Of(node.Context)
                .Where(r => string.IsNullOrEmpty(host) || r.HostName == host)
                .Where(r => string.IsNullOrEmpty(network) || r.NetworkName == network || r.Network.Value == network),
            r => r.Key,
            all => all.OrderBy(r => r.NetworkName, StringComparer.Ordinal),
            ContractForm.Of,
            ContractJson.Default.RouteDetail
        );

    private static ClusterStatus Cluster(Node node)
    {
        var models = node.Context.ReadModels;
        var cluster = models.Cluster.Current;
        return new(
            node.Context.HostName,
            cluster.Registry ?? "",
            [.. ShownHosts.Of(models).Select(ContractForm.Of).OrderBy(m => m.Host, StringComparer.Ordinal)]
        )
        {
            Problem = NodeProblems.OfCluster(models),
        };
    }

    private static NodeStatus Status(NodeFacts facts)
    {
        var models = facts.Node.Context.ReadModels;
        var view = models.View.Current;
        HealthChecks.RefreshDisk(facts);
        var shown = Showing.Node(facts.Node.Context);
        var routes = ShownRoutes.Of(facts.Node.Context).ToList();
        return new(
            shown.Name,
            shown.Id.ToString(),
            facts.Node.Incarnation,
            shown.State,
            shown.Problems,
            view.Networks.Count,
            view.Endpoints.Count,
            routes.Count,
            SqliteJournalFile.MaxOrdering(facts.Settings.JournalPath),
            facts.Settings.Data,
            facts.Ready,
            facts.ReadySeconds
        )
        {
            Conditions = [.. shown.Conditions.Select(ContractForm.Of)],
            Rejected = models.Routes.Current.Rejected,
            Paths = routes.Where(r => r.Path != "-").CountBy(r => r.Path).ToDictionary(),
            HostsWithoutRole = ClusterChecks.WithoutRole(models),
        };
    }

    public static VersionReply Version() =>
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
