using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Node;

/// <summary>The outcome of a request to the node.</summary>
internal abstract record NodeCallResult
{
    private protected NodeCallResult() { }
}

/// <param name="Body">The JSON body, which may be empty.</param>
internal sealed record NodeCallSuccess(byte[] Body) : NodeCallResult;

internal sealed record NodeCallError(IReadOnlyList<ProblemReason> Reasons) : NodeCallResult
{
    /// <summary>
    /// Whether the failure is transient, as during startup or shutdown, so the request can be retried.
    /// </summary>
    public bool IsTransient { get; init; }
}

/// <param name="Text">A message with the socket path, the cause and the fix.</param>
internal sealed record NodeCallUnreachable(string Text) : NodeCallResult;
