using System.Diagnostics;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Receives the commands of all APIs (HTTP, Docker, CNI and the client package), applies their policies and runs their
/// handlers. Commands run in parallel, and each is measured and traced.
/// </summary>
/// <param name="getHostPrefixes">Routes and name servers that a default subnet must not overlap.</param>
/// <param name="watch">The actor that serves watch requests.</param>
internal sealed class CommandDispatcherActor(
    NodeContext node,
    NetworkServices services,
    IActorRef networks,
    Func<ImmutableArray<Prefix>> getHostPrefixes,
    IActorRef watch
) : UntypedActor
{
    private static readonly TimeSpan NetworkArrivalTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The limit is high because most commands only wait for the registry or the kernel.</summary>
    private const int MaxConcurrent = 250;

    private const int MaxQueued = 1000;
    private const double MaxMemory = ConcurrencyLimit.CommandMemoryThreshold;

    private readonly CommandContext _context = new(
        node,
        services,
        networks,
        getHostPrefixes,
        Context.GetLogger(),
        Context.System.WhenTerminated
    );

    private readonly Dictionary<CommandQueue, ConcurrencyLimit?> _limits = new()
    {
        [CommandQueue.None] = null,
        [CommandQueue.Networks] = new("commands about networks", MaxConcurrent, MaxQueued, MaxMemory),
        [CommandQueue.Endpoints] = new("commands about endpoints", MaxConcurrent, MaxQueued, MaxMemory),

        // Removals free resources, so they neither wait behind other commands nor need free memory.
        [CommandQueue.Removals] = new("removals", MaxConcurrent, MaxQueued, maxMemoryFraction: 1),

        // Each trace sends probes and occupies a thread for seconds.
        [CommandQueue.Traces] = new("traces", 4, 16, MaxMemory),
    };

    protected override void PreStart() => ListNetworkHostsCommand.ServeHosts(_context.Node);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case WatchCommand command when command.CheckLimits() is { } tooLarge:
                Sender.Tell(new Refused(tooLarge));
                break;
            case WatchCommand command:
                watch.Forward(command);
                break;
            case CommandEnvelope traced:
                Execute(traced).PipeTo(Sender, success: result => result.Message);
                break;
            case INodeCommand command:
                Execute(new(command, default)).PipeTo(Sender, success: result => result.Message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private async Task<Result> Execute(CommandEnvelope request)
    {
        var (command, parent) = request;
        Principal.Current = request.Principal;
        var (name, started) = (command.GetType().Name, Stopwatch.GetTimestamp());
        using var span = Spans.Start(name, parent);
        var context = _context with
        {
            Trace = span.ContextOr(parent),
            Cancellation = request.Cancellation,
            Started = _context.Node.Clock.GetTimestamp(),
        };
        Result reply;
        try
        {
            await WaitForNetwork(command, context.Models); // Authorization depends on what the reference resolves to.
            reply = (command.Authorize(request.Principal, context.Models) ?? command.CheckLimits()) is { } refusal
                ? Result.From(refusal)
                : await RunInQueue(command, context);
        }
        catch (Exception e)
        {
            reply = Result.From(Faults.ToRefusal(context.Log, e, "the command", command.IsMutating));
        }

        var outcome = reply.Refusal?.Code ?? Instruments.Done;
        span?.SetTag(Instruments.OutcomeTag, outcome);
        Instruments.RecordCommand(name, outcome, Stopwatch.GetElapsedTime(started), span);
        return reply.Refused is { } refused ? WithDockerNames(refused, context.Models) : reply;
    }

    /// <summary>A network's creation is acknowledged before the other hosts learn of it.</summary>
    private static async Task WaitForNetwork(INodeCommand command, ReadModels models)
    {
        if (command.GetRequiredNetwork() is not { Length: > 0 } network || models.Catalogue.Current.Hosts.Count < 2)
            return;
        await models.WaitUntil(
            () => ReferenceResolver.ResolveNetwork(network, models).Refusal?.Code != RefusalCodes.NetworkUnknown,
            NetworkArrivalTimeout
        );
    }

    private static Result<Done> WithDockerNames(Refused refused, IClusterModels models) =>
        new Refused([.. refused.Reasons.Select(r => r with { Text = NetworkNames.ReplaceGenerated(r.Text, models) })]);

    private async Task<Result> RunInQueue(INodeCommand command, CommandContext context)
    {
        var limit = _limits[command.Queue];
        if (limit is not null && await limit.Enter(context.Cancellation) is { } busy)
            return Result.From(busy);
        try
        {
            return await command.Run(context);
        }
        finally
        {
            limit?.Release();
        }
    }
}
