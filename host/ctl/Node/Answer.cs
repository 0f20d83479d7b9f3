using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Node;

/// <summary>The outcome of a request to the node.</summary>
internal abstract record Answer
{
    private protected Answer() { }
}

/// <param name="Body">The JSON body, which may be empty.</param>
internal sealed record Answered(byte[] Body) : Answer;

internal sealed record Declined(IReadOnlyList<ProblemReason> Reasons) : Answer
{
    /// <summary>
    /// Whether the failure is transient, as during startup or shutdown, so the request can be retried.
    /// </summary>
    public bool IsPassing { get; init; }
}

/// <param name="Text">A message with the socket path, the cause and the fix.</param>
internal sealed record NotReached(string Text) : Answer;
