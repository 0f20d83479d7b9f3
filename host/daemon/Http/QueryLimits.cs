namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Limits concurrent GET requests. Lists, single resources and event streams have separate limits, so that they cannot
/// starve each other or the web page. The dispatcher limits commands across all APIs.
/// </summary>
internal sealed class QueryLimits(RequestDelegate next, TimeProvider clock)
{
    private readonly ConcurrencyLimit _lists = new("lists", 8, 500, ConcurrencyLimit.ListMemoryThreshold)
    {
        Clock = clock,
    };
    private readonly ConcurrencyLimit _lookups = new("questions", 32, 1000, ConcurrencyLimit.CommandMemoryThreshold)
    {
        Clock = clock,
    };
    private readonly ConcurrencyLimit _streams = new("followers", 500, 0, ConcurrencyLimit.ListMemoryThreshold)
    {
        Clock = clock,
    };

    public async Task InvokeAsync(HttpContext context)
    {
        if (
            !HttpMethods.IsGet(context.Request.Method)
            || context.GetEndpoint()?.Metadata.GetMetadata<Operation>() is not { } operation
        )
        {
            await next(context);
            return;
        }

        var limit = GetLimit(operation);
        if (await limit.Enter(context.RequestAborted) is { } busy)
        {
            await Problems.From(new Refused(busy)).ExecuteAsync(context);
            return;
        }

        try
        {
            await next(context);
        }
        finally
        {
            limit.Release();
        }
    }

    private ConcurrencyLimit GetLimit(Operation operation) =>
        operation switch
        {
            { MessageTypes.Count: > 0 } => _streams,
            { ResponseType.IsGenericType: true } => _lists,
            _ => _lookups,
        };
}
