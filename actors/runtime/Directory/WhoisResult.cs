namespace IpvlanActors.Runtime.Directory;

/// <summary>The endpoints that a search found on all hosts.</summary>
/// <param name="Entries">The matches, newest first.</param>
/// <param name="Gaps">The reasons why matches may be missing. Empty if the result is complete.</param>
public sealed record WhoisResult(ImmutableArray<WhoisMatch> Entries, ImmutableArray<WhoisGap> Gaps)
{
    private const int MaxHostsInText = 5;

    /// <summary>Combines the hosts' replies. Hosts that are incomplete for the same reason share one gap.</summary>
    /// <param name="forgotten">The names of the hosts that were removed from the cluster.</param>
    internal static WhoisResult Merge(
        EndpointSearch search,
        IReadOnlyList<HostMatches> replies,
        IEnumerable<string> forgotten
    )
    {
        var found = replies.Where(r => r.Matches.Refusal is null).ToList();
        var entries = found
            .SelectMany(r => r.Matches.Value.Records.Select(record => new WhoisMatch(r.Host, r.HostName, record)))
            .OrderByDescending(e => e.Record.From)
            .ToList();
        var refused = replies.Where(r => r.Matches.Refusal is not null).ToLookup(r => GetReason(r.Matches.Refusal!));
        var compacted = found.FindAll(r => r.Matches.Value.CompactedUntil is { } until && !(search.At > until));
        var omitted = found
            .Where(r => r.Matches.Value.HasMore)
            .Select(r => r.HostName)
            .Concat(entries.Skip(search.Limit).Select(e => e.HostName));

        var gaps = ImmutableArray.CreateBuilder<WhoisGap>();
        Add(WhoisGap.Unreachable, Names(refused[WhoisGap.Unreachable]), hosts =>
            $"no reply from {hosts}. Check 'ipvlanctl cluster status'."
        );
        Add(WhoisGap.OldVersion, Names(refused[WhoisGap.OldVersion]), hosts =>
            $"ipvland on {hosts} is too old to be searched. Upgrade it, or run 'ipvlanctl events' there."
        );
        Add(WhoisGap.Failed, Names(refused[WhoisGap.Failed]), hosts =>
            $"the search failed on {hosts}: {refused[WhoisGap.Failed].First().Matches.Refusal!.Text}"
        );
        Add(WhoisGap.Forgotten, forgotten, hosts =>
            $"the history of {hosts} is unavailable. A host takes its journal with it when it leaves or is forgotten."
        );
        Add(WhoisGap.Compacted, Names(compacted), hosts =>
            $"journal compaction on {hosts} has deleted endpoints that were removed up to "
            + $"{TimeArgument.Format(compacted.Max(r => r.Matches.Value.CompactedUntil!.Value))}."
        );
        Add(WhoisGap.Unreadable, Names(found.Where(r => r.Matches.Value.HasUnreadable)), hosts =>
            $"some events on {hosts} cannot be read. Run 'ipvlanctl journal verify' there."
        );
        Add(WhoisGap.Limit, omitted, hosts =>
            $"older matches on {hosts} exceed the limit of {search.Limit}. Raise the limit, or specify a time."
        );
        return new([.. entries.Take(search.Limit)], gaps.ToImmutable());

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
            RefusalCodes.HostUnreachable => WhoisGap.Unreachable,
            RefusalCodes.RequestUnknown => WhoisGap.OldVersion,
            _ => WhoisGap.Failed,
        };

    private static string FormatHosts(ImmutableArray<string> hosts) =>
        (hosts.Length == 1 ? "host " : "hosts ")
        + string.Join(", ", hosts.Take(MaxHostsInText))
        + (hosts.Length > MaxHostsInText ? $" and {hosts.Length - MaxHostsInText} more" : "");
}

public sealed record WhoisMatch(HostId Host, string HostName, EndpointRecord Record);

/// <summary>A reason why a search may have missed endpoints.</summary>
/// <param name="Reason">One of this type's constants. Clients depend on their values.</param>
/// <param name="Hosts">The names of the affected hosts.</param>
public sealed record WhoisGap(string Reason, ImmutableArray<string> Hosts, string Text)
{
    public const string Unreachable = "unreachable";
    public const string OldVersion = "old-version";
    public const string Failed = "failed";
    public const string Forgotten = "forgotten";
    public const string Compacted = "compacted";
    public const string Unreadable = "unreadable";
    public const string Limit = "limit";
}

/// <summary>One host's reply to a search.</summary>
internal sealed record HostMatches(HostId Host, string HostName, Result<EndpointMatches> Matches);
