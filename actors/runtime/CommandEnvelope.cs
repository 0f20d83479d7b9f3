using System.Diagnostics;

namespace IpvlanActors.Runtime;

/// <summary>
/// Wraps a command with the caller's trace context, identity and cancellation. The reply is that of the command.
/// </summary>
public record CommandEnvelope(INodeCommand Command, ActivityContext Parent)
{
    /// <summary>Cancelled when the caller stops waiting. A command that has already started continues.</summary>
    public CancellationToken Cancellation { get; init; }

    public Principal Principal { get; init; } = Principal.Node;
}

/// <summary>An envelope that keeps its command's reply type.</summary>
public sealed record CommandEnvelope<TReply> : CommandEnvelope, IRequest<TReply>
    where TReply : notnull
{
    public CommandEnvelope(INodeCommand<TReply> command, ActivityContext parent)
        : base(command, parent) { }
}
