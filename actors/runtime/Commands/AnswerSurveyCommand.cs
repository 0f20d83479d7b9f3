using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Merge;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Answers the merge preview of a cluster with another CA. See <see cref="IForeignCluster"/>.</summary>
public sealed record AnswerSurveyCommand(SurveyMessage Request) : AdminCommand<SurveyMessage>(CommandQueue.None)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns null, because the enrolment protocol limits the size of a request.</summary>
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<SurveyMessage>> Handle(CommandContext context)
    {
        var state = await context.Services.Registry.Ask<MergeState>(new GetMergeState(), Timeout);
        if (state.Survey is not { } survey)
            return DisconnectedReplies.NotConnected(context.Models.Cluster.Current.Problem).Reason;
        return await survey.Answer(Request.Decode()) is { } reply
            ? SurveyMessage.Encode(reply)
            : new Refusal(RefusalCodes.NotReady, $"{context.Node.HostName} cannot report its state. Retry shortly.");
    }
}
