using System.Globalization;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Keyset pagination with <c>?limit=</c> and <c>?after=</c>. The Link header points to the next page. Pages are ordered
/// by key, so every item that exists throughout an iteration is returned exactly once, despite concurrent changes.
/// </summary>
/// <param name="After">The last key of the previous page, or null for the first page.</param>
/// <param name="Limit">The page size, or null for no limit.</param>
internal sealed record Paging(string? After, int? Limit)
{
    public const int MaxLimit = 1000;

    /// <summary>Whether the request has no paging parameters.</summary>
    public bool IsUnpaged => After is null && Limit is null;

    public static (Paging? Paging, IResult? Refusal) Read(HttpRequest request)
    {
        var (after, limit) = (request.Query["after"].FirstOrDefault(), request.Query["limit"].FirstOrDefault());
        if (string.IsNullOrEmpty(limit))
            return (new(after, null), null);
        return
            int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number is >= 1 and <= MaxLimit
            ? (new(after, number), null)
            : (
                null,
                Problems.From(RefusalCodes.RequestInvalid, $"limit={limit} must be an integer from 1 to {MaxLimit}.")
            );
    }

    /// <param name="items">The items, in any order.</param>
    /// <param name="defaultOrder">Sorts the items for an unpaged request.</param>
    /// <param name="map">Maps each item to its contract type as it is written.</param>
    public static IResult List<TSource, T>(
        HttpContext http,
        IEnumerable<TSource> items,
        Func<TSource, string> key,
        Func<IEnumerable<TSource>, IEnumerable<TSource>> defaultOrder,
        Func<TSource, T> map,
        JsonTypeInfo<T> type
    )
    {
        var (paging, refusal) = Read(http.Request);
        if (paging is null)
            return refusal!;
        if (paging.IsUnpaged)
            return new ListResult<T>(defaultOrder(items).Select(map), type);
        var remaining = items
            .Where(k => paging.After is null || string.CompareOrdinal(key(k), paging.After) > 0)
            .OrderBy(key, StringComparer.Ordinal);
        if (paging.Limit is not { } limit)
            return new ListResult<T>(remaining.Select(map), type);
        List<TSource> page = [.. remaining.Take(limit)];
        if (page.Count == limit)
        {
            http.Response.Headers.Link =
                $"<{http.Request.Path}{BuildNextQuery(http.Request, key(page[^1]))}>; rel=\"next\"";
        }
        return new ListResult<T>(page.Select(map), type);
    }

    private static string BuildNextQuery(HttpRequest request, string lastKey) =>
        QueryString
            .Create(
                request
                    .Query.Where(q => q.Key != "after")
                    .SelectMany(q => q.Value.Select(v => KeyValuePair.Create(q.Key, v)))
                    .Append(KeyValuePair.Create("after", (string?)lastKey))
            )
            .ToString();
}
