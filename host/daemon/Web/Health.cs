using Akka.Actor;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// For whoever starts nodes and watches over them, as Kubernetes does: 200 or 503, and a sentence. Whether a restart
/// would help is another question than whether containers can be connected here; what an operator should see to is
/// neither, and stands in /v1/status.
/// </summary>
internal static class Health
{
    public const string LivePath = "/livez";
    public const string ReadyPath = "/readyz";

    /// <summary>A node at work answers within milliseconds; a machine at its limits may take longer.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapGet(LivePath, async () => Answer(await WhyNotLive(node), "The node answers."));
        app.MapGet(ReadyPath, () => Answer(WhyNotReady(node.Context.ReadModels), "Containers can be connected here."));
    }

    private static IResult Answer(string? problem, string fine) =>
        Results.Text(
            $"{problem ?? fine}\n",
            statusCode: problem is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable
        );

    /// <summary>
    /// The actor that takes all commands is asked whether it is there. Nothing else: a restart mends neither the
    /// cluster nor the kernel.
    /// </summary>
    private static async Task<string?> WhyNotLive(Node node)
    {
        try
        {
            var found = await node.Commands.Ask<ActorIdentity>(new Identify(null), Patience);
            return found.Subject is null ? "The node has stopped taking commands." : null;
        }
        catch (AskTimeoutException)
        {
            return $"The node has taken no command for {Patience.TotalSeconds} s.";
        }
    }

    /// <summary>
    /// A host that was in its cluster before connects containers from the blocks that it owns, whether or not the
    /// others can be reached.
    /// </summary>
    private static string? WhyNotReady(ReadModels models)
    {
        if (NodeHealth.Of(models).FirstOrDefault(PreventsJoins) is { } condition)
            return condition.Message;
        if (models.View.Current.Host.Cluster is not null)
            return null;
        var why = NodeProblems.OfCluster(models);
        return why.Length > 0 ? why : "This host looks for its cluster, and has never been in one.";
    }

    private static bool PreventsJoins(HealthCondition condition) =>
        condition.Code
            is HealthCodes.Fenced
                or HealthCodes.Disk
                or HealthCodes.JournalUnwritable
                or HealthCodes.SurveyFailed;
}
