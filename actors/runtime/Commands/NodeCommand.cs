using System.Diagnostics;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// A request to a node from any API or service, with its policy and its handler. To declare one, derive from
/// <see cref="ReaderCommand{T}"/>, <see cref="ClientCommand{T}"/> or <see cref="AdminCommand{T}"/>.
/// </summary>
public interface INodeCommand
{
    CommandQueue Queue { get; }

    /// <summary>Whether the command changes state. If so, its outcome is unknown after a timeout.</summary>
    bool IsMutating { get; }

    /// <summary>An existing network that the command needs, and that another host may have just created.</summary>
    string? GetRequiredNetwork();

    /// <summary>Returns why the caller may not run the command, or null if the command is allowed.</summary>
    Refusal? Authorize(Principal caller, IClusterModels models);

    /// <summary>Checks the size of every string and list before the command is queued or parsed.</summary>
    Refusal? CheckLimits();

    /// <summary>Runs the handler without any of the checks above.</summary>
    Task<Result> Run(CommandContext context);
}

/// <summary>Exposes the role of a command type, so that an API can check it before reading the request.</summary>
public interface IRequiresRole
{
    static abstract CallerRole Role { get; }
}

/// <summary>Selects a concurrency limit. Commands in one queue cannot delay those in another.</summary>
public enum CommandQueue
{
    /// <summary>No limit, for example because operators need the command during an outage.</summary>
    None,
    Networks,
    Endpoints,
    Removals,
    Traces,
}

/// <summary>A command whose reply is a <typeparamref name="TReply"/> or <see cref="Refused"/>.</summary>
public abstract record NodeCommand<TReply>(CommandQueue Queue, bool IsMutating) : INodeCommand, IRequest<TReply>
    where TReply : notnull
{
    public virtual string? GetRequiredNetwork() => null;

    public abstract Refusal? Authorize(Principal caller, IClusterModels models);

    public abstract Refusal? CheckLimits();

    /// <summary>Runs concurrently with other commands. <see cref="Principal.Current"/> is the caller.</summary>
    public abstract Task<Result<TReply>> Handle(CommandContext context);

    public async Task<Result> Run(CommandContext context) => await Handle(context);
}

/// <summary>A command that every caller may run.</summary>
public abstract record ReaderCommand<TReply>(CommandQueue Queue)
    : NodeCommand<TReply>(Queue, IsMutating: false),
        IRequiresRole
    where TReply : notnull
{
    public static CallerRole Role => CallerRole.Reader;

    public sealed override Refusal? Authorize(Principal caller, IClusterModels models) => caller.Require(Role);
}

/// <summary>A command that requires the client role, and access to the network that it targets.</summary>
public abstract record ClientCommand<TReply>(CommandQueue Queue, bool IsMutating = true)
    : NodeCommand<TReply>(Queue, IsMutating),
        IRequiresRole
    where TReply : notnull
{
    public static CallerRole Role => CallerRole.Client;

    public sealed override Refusal? Authorize(Principal caller, IClusterModels models)
    {
        if (caller.Require(GetRequiredRole()) is { } forbidden)
            return forbidden;
        if (caller.Networks.IsEmpty || caller.Networks.Contains("*") || GetTargetNetwork(models) is not { } network)
            return null;
        return network.Refusal is not null || caller.MayChangeNetwork(network.Value)
            ? network.Refusal
            : new(
                RefusalCodes.Forbidden,
                $"{caller.Name} may only change networks named {string.Join(" or ", caller.Networks)}. Use a token or "
                    + "certificate with access to this network."
            );
    }

    protected virtual CallerRole GetRequiredRole() => Role;

    /// <summary>Returns the name that must match <see cref="Principal.Networks"/>, or null to skip the check.</summary>
    protected abstract Result<string>? GetTargetNetwork(IClusterModels models);

    /// <summary>Resolves a network reference to its name. An unknown reference is returned unchanged.</summary>
    protected static string ResolveNetwork(string network, IClusterModels models) =>
        ReferenceResolver.ResolveNetwork(network, models) is (var id, null)
            ? StateItems.GetNetworkName(id, models)
            : network;

    protected static Result<string> ResolveEndpointNetwork(string endpoint, IClusterModels models) =>
        ReferenceResolver.ResolveEndpoint(endpoint, models).Map(e => StateItems.GetNetworkName(e.Network, models));
}

/// <summary>A command that changes only an endpoint, and so also accepts the connect role.</summary>
public abstract record AttachCommand<TReply>(CommandQueue Queue) : ClientCommand<TReply>(Queue), IRequiresRole
    where TReply : notnull
{
    public static new CallerRole Role => CallerRole.Connect;

    protected override CallerRole GetRequiredRole() => Role;
}

/// <summary>A command for administrators and for the daemon's own services, such as the Docker plugin.</summary>
public abstract record AdminCommand<TReply>(CommandQueue Queue, bool IsMutating = true)
    : NodeCommand<TReply>(Queue, IsMutating),
        IRequiresRole
    where TReply : notnull
{
    public static CallerRole Role => CallerRole.Admin;

    public sealed override Refusal? Authorize(Principal caller, IClusterModels models) => caller.Require(Role);
}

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
    public CommandEnvelope(NodeCommand<TReply> command, ActivityContext parent)
        : base(command, parent) { }
}
