using System.Collections.Concurrent;
using System.Threading.RateLimiting;

namespace IpvlanActors.Runtime;

/// <summary>A request from one host to another that changes no state.</summary>
public interface IHostQuery : IClusterMessage;

/// <summary>A host query and the type of its reply. Both need an entry in <c>ClusterMessageCodec</c>.</summary>
public interface IHostQuery<TReply> : IHostQuery, IRequest<TReply>
    where TReply : IClusterMessage;

/// <summary>Finds other hosts' query actors through the current cluster connection.</summary>
internal interface IHostQueryRouter
{
    /// <summary>Returns the recipient for a host's queries, or the reason why the host cannot be queried.</summary>
    Result<ActorSelection> Find(HostId host);
}

/// <summary>
/// Sends typed queries to any host of the cluster, including this one, and runs the handlers for the queries that this
/// host receives. Thread-safe.
/// </summary>
/// <remarks>
/// A query fails with <see cref="RefusalCodes.HostUnreachable"/> if the host is unreachable or does not reply in time,
/// and with <see cref="RefusalCodes.RequestUnknown"/> if its version is too old. Handlers do not know the original
/// caller, so the sending host must authorize the request.
/// </remarks>
public sealed class HostQueries(HostId self, IClusterModels models)
{
    /// <summary>The number of hosts that <see cref="AskAll"/> queries concurrently.</summary>
    internal const int MaxParallelHosts = 32;

    /// <summary>The number of concurrent handler calls for each query type.</summary>
    internal const int MaxConcurrent = 4;

    internal const int MaxQueued = 64;

    /// <summary>The time after which a handler is cancelled, including its time in the queue.</summary>
    private static readonly TimeSpan HandlerTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Type, Handler> _handlers = new();
    private IHostQueryRouter? _router;

    /// <summary>Sets the handler for a query type. It runs on the thread pool, outside any actor.</summary>
    public void Register<TQuery, TReply>(Func<TQuery, CancellationToken, Task<Result<TReply>>> handler)
        where TQuery : IHostQuery<TReply>
        where TReply : IClusterMessage =>
        _handlers[typeof(TQuery)] = new(
            async (query, cancellationToken) => await handler((TQuery)query, cancellationToken),
            new(new() { PermitLimit = MaxConcurrent, QueueLimit = MaxQueued })
        );

    /// <summary>Queries one host. An exception from this host's own handler propagates to the caller.</summary>
    public async Task<Result<TReply>> Ask<TReply>(HostId host, IHostQuery<TReply> query, TimeSpan timeout)
        where TReply : IClusterMessage
    {
        try
        {
            if (host == self)
            {
                using var deadline = new CancellationTokenSource(timeout);
                var local = await Handle(query, deadline.Token).WaitAsync(deadline.Token);
                return local.Refused ?? (Result<TReply>)local;
            }

            if (Volatile.Read(ref _router) is not { } router)
                return Unreachable(host, "cannot be queried because this host is not connected to the cluster");
            var recipient = router.Find(host);
            return recipient.Refused ?? await recipient.Value.Request(query, timeout);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return Unreachable(host, FormattableString.Invariant($"did not reply within {timeout.TotalSeconds:0.#} s"));
        }
    }

    /// <summary>
    /// Queries several hosts, a limited number at a time because each query may open a connection. Returns one result
    /// per host, in the given order.
    /// </summary>
    /// <param name="timeout">The deadline for all hosts together.</param>
    public async Task<ImmutableArray<(HostId Host, Result<TReply> Result)>> AskAll<TReply>(
        IEnumerable<HostId> hosts,
        IHostQuery<TReply> query,
        TimeSpan timeout
    )
        where TReply : IClusterMessage
    {
        var targets = hosts.Distinct().ToArray();
        var results = new (HostId, Result<TReply>)[targets.Length];
        var started = TimeProvider.System.GetTimestamp();
        await Parallel.ForAsync(
            0,
            targets.Length,
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelHosts },
            async (index, _) =>
            {
                var (host, remaining) = (targets[index], timeout - TimeProvider.System.GetElapsedTime(started));
                results[index] = (
                    host,
                    remaining > TimeSpan.Zero
                        ? await Ask(host, query, remaining)
                        : Unreachable(host, "was not queried because slower hosts used up the time limit")
                );
            }
        );
        return [.. results];
    }

    internal void Connect(IHostQueryRouter router) => Volatile.Write(ref _router, router);

    /// <summary>Removes the router, unless a newer cluster connection has already replaced it.</summary>
    internal void Disconnect(IHostQueryRouter router) => Interlocked.CompareExchange(ref _router, null, router);

    /// <summary>Runs this host's handler for a query.</summary>
    /// <exception cref="OperationCanceledException">The token was cancelled, or the handler timed out.</exception>
    internal async Task<Result> Handle(IHostQuery query, CancellationToken cancellationToken)
    {
        if (!_handlers.TryGetValue(query.GetType(), out var handler))
        {
            return Result.From(
                new(RefusalCodes.NotReady, $"host {GetName(self)} is still starting. Retry in a few seconds.")
            );
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(HandlerTimeout);
        using var lease = await handler.Limiter.AcquireAsync(1, deadline.Token);
        return lease.IsAcquired
            ? await Task.Run(() => handler.Run(query, deadline.Token), deadline.Token)
            : Result.From(
                new(RefusalCodes.Busy, $"host {GetName(self)} has too many queries queued. Retry in a few seconds.")
            );
    }

    internal string GetName(HostId host) => KnownMembers.GetName(host, models);

    internal Refusal Unreachable(HostId host, string problem) =>
        new(RefusalCodes.HostUnreachable, $"host {GetName(host)} {problem}. Check 'ipvlanctl cluster status'.");

    private sealed record Handler(Func<IHostQuery, CancellationToken, Task<Result>> Run, ConcurrencyLimiter Limiter);
}
