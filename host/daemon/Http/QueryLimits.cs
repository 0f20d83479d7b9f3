using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Load;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Limits concurrent GET requests. Lists, single resources and event streams have separate limits, so that they cannot
/// starve each other or the web page. The dispatcher limits commands across all APIs.
/// </summary>
internal sealed class QueryLimits(RequestDelegate next)
{
    private readonly ConcurrencyLimit _lists = new("lists", 8, 500, ConcurrencyLimit.MostForLists);
    private readonly ConcurrencyLimit _singles = new("questions", 32, 1000, ConcurrencyLimit.MostForCommands);
    private readonly ConcurrencyLimit _streams = new("followers", 500, 0, ConcurrencyLimit.MostForLists);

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

        var limit = LimitOf(operation);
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
            limit.Leave();
        }
    }

    private ConcurrencyLimit LimitOf(Operation operation) =>
        operation switch
        {
            { Messages.Count: > 0 } => _streams,
            { Reply.IsGenericType: true } => _lists,
            _ => _singles,
        };
}
