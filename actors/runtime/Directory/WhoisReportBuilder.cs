using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Directory;

/// <summary>Combines the hosts' replies to a search.</summary>
internal static class WhoisReportBuilder
{
    private const int MaxHostsInText = 5;

    // The reasons of gaps. Clients depend on their values.
    private const string Unreachable = "unreachable";
    private const string OldVersion = "old-version";
    private const string Failed = "failed";
    private const string Forgotten = "forgotten";
    private const string Compacted = "compacted";
    private const string Unreadable = "unreadable";
    private const string Limit = "limit";

    /// <summary>Builds the report. Hosts that are incomplete for the same reason share one gap.</summary>
    /// <param name="forgotten">The names of the hosts that were removed from the cluster.</param>
    public static WhoisReport Build(
        EndpointSearch search,
        IReadOnlyList<HostMatches> replies,
        IEnumerable<string> forgotten
    )
    {
        var found = replies.Where(r => r.Matches.Refusal is null).ToList();
        var entries = found
            .SelectMany(r => r.Matches.Value.Records.Select(record => RowMapper.ToRow(record, r.HostName, r.Host)))
            .OrderByDescending(e => e.From)
            .ToList();
        var refused = replies.Where(r => r.Matches.Refusal is not null).ToLookup(r => GetReason(r.Matches.Refusal!));
        var compacted = found.FindAll(r => r.Matches.Value.CompactedUntil is { } until && !(search.At > until));
        var omitted = found
            .Where(r => r.Matches.Value.HasMore)
            .Select(r => r.HostName)
            .Concat(entries.Skip(search.Limit).Select(e => e.Host));

        var gaps = ImmutableArray.CreateBuilder<WhoisReportGap>();
        Add(Unreachable, Names(refused[Unreachable]), hosts =>
            $"no reply from {hosts}. Check 'ipvlanctl cluster status'."
        );
        Add(OldVersion, Names(refused[OldVersion]), hosts =>
            $"ipvland on {hosts} is too old to be searched. Upgrade it, or run 'ipvlanctl events' there."
        );
        Add(Failed, Names(refused[Failed]), hosts =>
            $"the search failed on {hosts}: {refused[Failed].First().Matches.Refusal!.Text}"
        );
        Add(Forgotten, forgotten, hosts =>
            $"the history of {hosts} is unavailable. A host takes its journal with it when it leaves or is forgotten."
        );
        Add(Compacted, Names(compacted), hosts =>
            $"journal compaction on {hosts} has deleted endpoints that were removed up to "
            + $"{TimeArgument.Format(compacted.Max(r => r.Matches.Value.CompactedUntil!.Value))}."
        );
        Add(Unreadable, Names(found.Where(r => r.Matches.Value.HasUnreadable)), hosts =>
            $"some events on {hosts} cannot be read. Run 'ipvlanctl journal verify' there."
        );
        Add(Limit, omitted, hosts =>
            $"older matches on {hosts} exceed the limit of {search.Limit}. Raise the limit, or specify a time."
        );
        return new([.. entries.Take(search.Limit)], gaps.Count == 0, gaps.ToImmutable());

        void Add(string reason, IEnumerable<string> names, Func<string, string> describe)
        {
            ImmutableArray<string> hosts = [.. names.Distinct().Order(StringComparer.Ordinal)];
            if (!hosts.IsEmpty)
                gaps.Add(new(reason, hosts, describe(FormatHosts(hosts))));
        }
    }

    private static IEnumerable<string> Names(IEnumerable<HostMatches> replies) => replies.Select(r => r.HostName);

    private static string GetReason(Refusal refusal) =>
        refusal.Code switch
        {
            RefusalCodes.HostUnreachable => Unreachable,
            RefusalCodes.RequestUnknown => OldVersion,
            _ => Failed,
        };

    private static string FormatHosts(ImmutableArray<string> hosts) =>
        (hosts.Length == 1 ? "host " : "hosts ")
        + string.Join(", ", hosts.Take(MaxHostsInText))
        + (hosts.Length > MaxHostsInText ? $" and {hosts.Length - MaxHostsInText} more" : "");
}

/// <summary>One host's reply to a search.</summary>
internal sealed record HostMatches(HostId Host, string HostName, Result<EndpointMatches> Matches);
