using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>
/// Serves the data of the status page. Only the page's listener has these routes, and they change together with the
/// page, so they are no part of the API.
/// </summary>
internal sealed class PageApi(DaemonContext daemon)
{
    private const int DefaultLimit = 30;
    private const int MaxLimit = 2000;

    /// <summary>The page polls a past time to compare it with the present, which needs no second replay.</summary>
    private readonly WeakReference<PastState?> _lastReplay = new(null);

    private Node Node => daemon.Node;

    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var api = new PageApi(daemon);
        app.MapGet("/page/view", (string? at, string? search, string? tab, string? open, int? limit) =>
                api.GetView(at, new(new(search ?? ""), tab ?? "", open ?? "", Clamp(limit)))
            )
            .WithOperation("Get the status page's rows", typeof(IReadOnlyList<PageView>));
        app.MapGet("/page/changes", (string? at, string? search, int? limit, CancellationToken aborted) =>
                api.GetChanges(at, new(search ?? ""), Clamp(limit), aborted)
            )
            .WithOperation("List the changes on all hosts", typeof(IReadOnlyList<EventRow>));
    }

    private static int Clamp(int? limit) => Math.Clamp(limit ?? DefaultLimit, 1, MaxLimit);

    private async Task<IResult> GetView(string? at, PageQuery query)
    {
        var (time, error) = TimeParameter.Parse("at", at, Node);
        if (error is not null)
            return Problems.From(RefusalCodes.RequestInvalid, error);
        return time is { } value ? await Replay(value).ToResponse(Respond) : Respond(null);

        IResult Respond(PastState? past) =>
            Results.Json(new PageViewBuilder(daemon, query, past).Build(), PageJson.Default.PageView);
    }

    private async Task<IResult> GetChanges(string? at, PageSearch search, int limit, CancellationToken aborted)
    {
        var (time, error) = TimeParameter.Parse("since", at ?? "1h", Node);
        return time is { } since
            ? Results.Json(
                await RecentChanges.List(Node.Context, since, search, limit, aborted),
                PageJson.Default.EventList
            )
            : Problems.From(RefusalCodes.RequestInvalid, error!);
    }

    private async Task<Result<PastState>> Replay(DateTimeOffset at)
    {
        if (_lastReplay.TryGetTarget(out var last) && last.Listing.At == at)
            return last;
        var isOver = at < Node.Context.Clock.GetUtcNow();
        var listing = await Node.Send(new ReplayCommand(at));
        if (listing.Refusal is { } refusal)
            return refusal;
        var past = (await Node.Send(new ReplayDefinitionsCommand(at))).Map(definitions => new PastState(
            listing.Value,
            definitions.Specs.ToDictionary()
        ));
        if (isOver && past.Refusal is null && listing.Value.Complete)
            _lastReplay.SetTarget(past.Value);
        return past;
    }
}
