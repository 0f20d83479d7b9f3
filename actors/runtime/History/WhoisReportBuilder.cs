using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.History;

/// <summary>Combines the hosts' replies to a search.</summary>
internal static class WhoisReportBuilder
{
    /// <param name="forgotten">The names of the hosts that were removed from the cluster.</param>
    public static WhoisReport Build(
        EndpointSearch search,
        IReadOnlyList<HostMatches> replies,
        IEnumerable<string> forgotten
    )
    {
        var found = replies.Where(r => r.Matches.Refusal is null).ToList();
        var entries = replies
            .SelectMany(
                r => r.Matches.Refusal is null ? r.Matches.Value.Records : r.LastKnown,
                (r, record) => RowMapper.ToRow(record, r.HostName, r.Host)
            )
            .OrderByDescending(e => e.From)
            .ToList();
        var omitted = found
            .Where(r => r.Matches.Value.HasMore)
            .Select(r => r.HostName)
            .Concat(entries.Skip(search.Limit).Select(e => e.Host));

        var gaps = new HistoryGaps();
        gaps.AddRefusals(replies.Select(r => (r.HostName, r.Matches.Refusal)));
        gaps.AddForgotten(forgotten);
        gaps.AddCompacted(found.Select(r => (r.HostName, r.Matches.Value.CompactedUntil)), search.At);
        gaps.AddRestored(found.Select(r => (r.HostName, r.Matches.Value.RestoredAt)));
        gaps.AddUnreadable(found.Where(r => r.Matches.Value.HasUnreadable).Select(r => r.HostName));
        gaps.AddClockSteps(found.Where(r => r.Matches.Value.HasClockStep).Select(r => r.HostName));
        gaps.Add(HistoryGaps.Limit, omitted, hosts =>
            $"older matches on {hosts} exceed the limit of {search.Limit}. Raise the limit, or specify a time."
        );
        return new([.. entries.Take(search.Limit)], gaps.All.Count == 0, gaps.All);
    }
}

/// <summary>One host's reply to a search.</summary>
internal sealed record HostMatches(HostId Host, string HostName, Result<EndpointMatches> Matches)
{
    /// <summary>What the directory knows instead, if the host is unreachable.</summary>
    public IEnumerable<EndpointRecord> LastKnown { get; init; } = [];
}
