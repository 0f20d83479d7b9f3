using Akka.Actor;
using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// Probes for supervisors such as Kubernetes, which return 200 or 503 with a short message. Liveness indicates whether
/// a restart would help, and readiness whether containers can be connected. Other problems that need an operator are
/// listed in /v1/status.
/// </summary>
internal static class HealthProbes
{
    public const string LivePath = "/livez";
    public const string ReadyPath = "/readyz";

    /// <summary>A healthy node responds within milliseconds, but an overloaded machine may take longer.</summary>
    private static readonly TimeSpan LivenessTimeout = TimeSpan.FromSeconds(5);

    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var node = daemon.Node;
        app.MapGet(LivePath, async () => ToResponse(await CheckLiveness(node), "ipvland is responding."));
        app.MapGet(ReadyPath, () =>
            ToResponse(
                CheckReadiness(node.Context.ReadModels) ?? daemon.Kubernetes?.Readiness.NetworkProblem,
                "Ready to connect containers."
            )
        );
    }

    private static IResult ToResponse(string? problem, string successMessage) =>
        Results.Text(
            $"{problem ?? successMessage}\n",
            statusCode: problem is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable
        );

    /// <summary>
    /// Checks only that the command dispatcher responds. A restart would not fix cluster or kernel problems.
    /// </summary>
    private static async Task<string?> CheckLiveness(Node node)
    {
        try
        {
            var identity = await node.Commands.Ask<ActorIdentity>(new Identify(null), LivenessTimeout);
            return identity.Subject is null ? "ipvland has stopped accepting commands." : null;
        }
        catch (AskTimeoutException)
        {
            return $"The liveness check timed out after {LivenessTimeout.TotalSeconds} s.";
        }
    }

    /// <summary>
    /// Returns why the host is not ready, or null. A host that has joined a cluster before can connect containers from
    /// its own blocks even if the other hosts are unreachable.
    /// </summary>
    public static string? CheckReadiness(ReadModels models)
    {
        if (NodeHealth.Evaluate(models).FirstOrDefault(PreventsJoins) is { } condition)
            return condition.Message;
        if (models.View.Current.Host.Cluster is not null)
            return null;
        var reason = NodeProblems.GetClusterProblem(models);
        return reason.Length > 0 ? reason : "This host is waiting to join its cluster for the first time.";
    }

    private static bool PreventsJoins(HealthCondition condition) =>
        condition.Code
            is HealthCodes.Fenced
                or HealthCodes.Disk
                or HealthCodes.DiskHung
                or HealthCodes.JournalUnwritable
                or HealthCodes.SurveyFailed;
}
