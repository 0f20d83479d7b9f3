using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Domain.Deciding;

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
    public bool IsWhole => After is null && Limit is null;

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

    /// <param name="all">The items, in any order.</param>
    /// <param name="whole">Sorts the items for an unpaged request.</param>
    /// <param name="form">Maps each item to its contract type as it is written.</param>
    public static IResult List<TShown, T>(
        HttpContext http,
        IEnumerable<TShown> all,
        Func<TShown, string> key,
        Func<IEnumerable<TShown>, IEnumerable<TShown>> whole,
        Func<TShown, T> form,
        JsonTypeInfo<T> type
    )
    {
        var (paging, refusal) = Read(http.Request);
        if (paging is null)
            return refusal!;
        if (paging.IsWhole)
            return new ListResult<T>(whole(all).Select(form), type);
        var behind = all.Where(k => paging.After is null || string.CompareOrdinal(key(k), paging.After) > 0)
            .OrderBy(key, StringComparer.Ordinal);
        if (paging.Limit is not { } limit)
            return new ListResult<T>(behind.Select(form), type);
        List<TShown> part = [.. behind.Take(limit)];
        if (part.Count == limit)
            http.Response.Headers.Link = $"<{http.Request.Path}{Next(http.Request, key(part[^1]))}>; rel=\"next\"";
        return new ListResult<T>(part.Select(form), type);
    }

    private static string Next(HttpRequest request, string last) =>
        QueryString
            .Create(
                request
                    .Query.Where(q => q.Key != "after")
                    .SelectMany(q => q.Value.Select(v => KeyValuePair.Create(q.Key, v)))
                    .Append(KeyValuePair.Create("after", (string?)last))
            )
            .ToString();
}
