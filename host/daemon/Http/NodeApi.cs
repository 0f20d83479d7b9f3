using System.Reflection;
using System.Runtime.InteropServices;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Runtime.Watching;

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
        var node = daemon.Node;
        app.MapGet("/v1/routes", (HttpContext http, string? host, string? network) =>
                ListRoutes(http, host, network, node)
            )
            .WithList<RouteDetail>(
                "List advertised and received routes with their status, keyed by hostId/networkId/prefix",
                new("host", "query", "Filter by the name of the advertising host."),
                new("network", "query", "Filter by network name or ID.")
            );
        app.MapGet("/v1/cluster", () => Results.Json(GetClusterStatus(daemon), ContractJson.Default.ClusterStatus))
            .WithOperation("List the cluster members as seen by this host", typeof(ClusterStatus));
        CertificateApi.Map(app, daemon);
        app.MapPost("/v1/cluster/leave", (bool? force, CancellationToken aborted) =>
                node.Send(new LeaveCommand(daemon.Enrolment, force == true), aborted)
                    .ToResponse(restarts => restarts ? AcceptLeave(node) : Results.NoContent())
            )
            .WithCommand<LeaveCommand>(
                "Release this host's blocks and routes, and leave the cluster. A manually configured host rejoins "
                    + "when ipvland restarts. An enrolled host becomes standalone; status 202 means that it is "
                    + "ready once /v1/status reports a new host ID",
                null,
                new OperationParameter("force", "query", "Leave even if the registry is unreachable.", "boolean")
            );
        app.MapPost("/v1/cluster/form", () => node.Send(new FormClusterCommand()).ToNoContent())
            .WithCommand<FormClusterCommand>(
                "Re-form the cluster on this host when the other hosts are unreachable",
                null
            );
        app.MapPost("/v1/cluster/promote", () =>
                node.Send(new PromoteHostCommand()).ToJson(reply => new PromoteReply(reply.Host, reply.WaitingFor))
            )
            .WithCommand<PromoteHostCommand>("Move the registry to this host", typeof(PromoteReply));
        app.MapPost("/v1/cluster/merge", (MergeRequest r) =>
                (
                    r.Token is null
                        ? node.Send(new MergeClusterCommand(r.Address, r.DryRun))
                        : node.Send(new MergeWithTokenCommand(daemon.Enrolment, r))
                ).ToJson(m => new MergeReply(
                    r.DryRun,
                    m.Imported,
                    m.Unified,
                    m.Hosts,
                    m.InvalidProfiles,
                    m.DroppedRules,
                    m.ExtendedRules,
                    m.DockerNames
                ))
            )
            .WithCommand<MergeClusterCommand>(
                "Merge this host's cluster into another one, or preview the merge",
                typeof(MergeReply)
            );
        app.MapPost("/v1/cluster/forget/{host}", (string host) => node.Send(new ForgetHostCommand(host)).ToNoContent())
            .WithCommand<ForgetHostCommand>("Remove a permanently failed host and reclaim its address blocks", null);
        var position = new JournalPosition(daemon.Settings.JournalPath);
        app.MapGet("/v1/status", async () =>
                Results.Json(await GetStatus(daemon, position), ContractJson.Default.NodeStatus)
            )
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

    private static IResult AcceptLeave(Node node) =>
        Results.Json(
            new LeaveReply(node.Context.Host.ToString()),
            ContractJson.Default.LeaveReply,
            statusCode: StatusCodes.Status202Accepted
        );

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

    private static ClusterStatus GetClusterStatus(DaemonContext daemon)
    {
        var models = daemon.Node.Context.ReadModels;
        var (cluster, voters) = (models.Cluster.Current, VoterSummary.Of(models, daemon.Settings.Journal.IsShared));
        return new(
            daemon.Node.Context.HostName,
            cluster.Registry ?? "",
            [.. HostListBuilder.Build(models).OrderBy(m => m.Host, StringComparer.Ordinal)]
        )
        {
            Problem = NodeProblems.GetClusterProblem(models),
            Voters = voters?.Names ?? [],
            MissingVoters = voters?.Missing ?? [],
            FailedVoters = voters?.Failed ?? [],
            FailureTolerance = voters?.FailureTolerance,
        };
    }

    private static async Task<NodeStatus> GetStatus(DaemonContext daemon, JournalPosition position)
    {
        var models = daemon.Node.Context.ReadModels;
        var view = models.View.Current;
        await HealthChecks.Refresh(new(daemon), group => group == HealthCodes.Disk);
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
            position.Get(),
            daemon.Settings.Data,
            daemon.ReadyAt,
            daemon.ReadySeconds
        )
        {
            Conditions = nodeView.Conditions,
            Rejected = models.Routes.Current.Rejected,
            Paths = routes.Where(r => r.Path != "-").CountBy(r => r.Path).ToDictionary(),
            Version = GetVersion().Version,
            Cluster = GetOutline(daemon, models),
        };
    }

    private static ClusterOutline GetOutline(DaemonContext daemon, ReadModels models)
    {
        var (cluster, self) = (models.Cluster.Current, daemon.Node.Context);
        var hosts = models.Catalogue.Current.Hosts.Keys.Union([self.Host]).ToList();
        var registry = cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry && m.Reachable)?.Host;
        return new(
            hosts.Count,
            hosts.Count(host => !models.IsHostStale(host)),
            registry is not { } id ? ""
                : id == self.Host ? self.HostName
                : KnownMembers.GetName(id, models),
            VoterSummary.Of(models, daemon.Settings.Journal.IsShared)?.FailureTolerance
        );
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
