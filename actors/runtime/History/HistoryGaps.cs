using IpvlanActors.Domain.History;

namespace IpvlanActors.Runtime.History;

/// <summary>Collects what a query of the journals lacks. Hosts with the same reason share one gap.</summary>
internal sealed class HistoryGaps
{
    // The reasons of gaps. Clients depend on their values.
    public const string Limit = "limit";
    private const string Unreachable = "unreachable";
    private const string Failed = "failed";
    private const string Forgotten = "forgotten";
    private const string Compacted = "compacted";
    private const string Restored = "restored";
    private const string Unreadable = "unreadable";
    private const string Recovered = "recovered";
    private const string Clock = "clock";
    private const string BeforeStart = "before-start";

    private const int MaxHostsInText = 5;

    private readonly List<WhoisReportGap> _gaps = [];

    public IReadOnlyList<WhoisReportGap> All => _gaps;

    /// <param name="describe">Returns the text, given a phrase such as "hosts h1, h2".</param>
    public void Add(string reason, IEnumerable<string> names, Func<string, string> describe)
    {
        ImmutableArray<string> hosts = [.. names.Distinct().Order(StringComparer.Ordinal)];
        if (!hosts.IsEmpty)
            _gaps.Add(new(reason, hosts, describe(FormatHosts(hosts))));
    }

    /// <param name="replies">Each host's name, with its refusal or null.</param>
    public void AddRefusals(IEnumerable<(string Host, Refusal? Refusal)> replies)
    {
        var refused = replies.Where(r => r.Refusal is not null).ToLookup(r => GetReason(r.Refusal!));
        Add(Unreachable, refused[Unreachable].Select(r => r.Host), hosts =>
            $"no reply from {hosts}. Any endpoints listed for it are only its last known ones. Check 'ipvlanctl "
            + "cluster status'."
        );
        Add(Failed, refused[Failed].Select(r => r.Host), hosts =>
            $"the search failed on {hosts}: {refused[Failed].First().Refusal!.Text}"
        );
    }

    public void AddForgotten(IEnumerable<string> names) =>
        Add(Forgotten, names, hosts =>
            $"the history of {hosts} is unavailable. A host takes its journal with it when it leaves or is forgotten."
        );

    /// <param name="since">The earliest time that the query covers, or null if it has none.</param>
    public void AddCompacted(IEnumerable<(string Host, DateTimeOffset? Until)> cuts, DateTimeOffset? since)
    {
        var relevant = cuts.Where(cut => cut.Until is { } until && !(since > until)).ToList();
        Add(Compacted, relevant.Select(cut => cut.Host), hosts =>
            $"journal compaction on {hosts} has deleted endpoints that were removed up to "
            + $"{TimeArgument.Format(relevant.Max(cut => cut.Until!.Value))}."
        );
    }

    public void AddRestored(IEnumerable<(string Host, DateTimeOffset? At)> restores)
    {
        var relevant = restores.Where(restore => restore.At is not null).ToList();
        Add(Restored, relevant.Select(restore => restore.Host), hosts =>
            $"the journal of {hosts} was restored or copied, and lacks any events between the backup and the restore. "
            + $"The latest was at {TimeArgument.Format(relevant.Max(r => r.At!.Value))}."
        );
    }

    public void AddUnreadable(IEnumerable<string> names) =>
        Add(Unreadable, names, hosts =>
            $"some events on {hosts} cannot be read. Run 'ipvlanctl journal verify' there."
        );

    public void AddClockSteps(IEnumerable<string> names) =>
        Add(Clock, names, hosts =>
            $"the clock of {hosts} was set or differs from the registry's, so the result may be for another time."
        );

    public void AddBeforeStart() => _gaps.Add(new(BeforeStart, [], "the registry's history begins after that time."));

    public void AddRegistryRefusal(Refusal refusal) =>
        _gaps.Add(new(GetReason(refusal), [], $"the registry's history is unavailable: {refusal.Text}"));

    public void AddRegistryCopy(string voter) =>
        _gaps.Add(
            new(
                Unreachable,
                [],
                $"no leader of the registry replied, and the copy on host {voter} may lack its latest changes."
            )
        );

    public void AddRegistryCompacted(DateTimeOffset until) =>
        _gaps.Add(
            new(
                Compacted,
                [],
                $"journal compaction has deleted the registry's events up to {TimeArgument.Format(until)}."
            )
        );

    public void AddRegistry(PastRegistry registry)
    {
        if (registry.CompactedUntil is { } until)
            AddRegistryCompacted(until);
        if (registry.Recovered is { } recovered)
        {
            var text =
                $"the registry was recovered or merged at {TimeArgument.Format(recovered)}, and may lack earlier "
                + "changes of networks and rules.";
            _gaps.Add(new(Recovered, [], text));
        }

        if (registry.HasClockStep)
            _gaps.Add(new(Clock, [], "the registry's clock was set, so the replay may show another time."));
        if (registry.HasUnreadable)
            _gaps.Add(new(Unreadable, [], "some of the registry's events cannot be read."));
    }

    private static string GetReason(Refusal refusal) =>
        refusal.Code is RefusalCodes.HostUnreachable or RefusalCodes.RegistryUnreachable ? Unreachable : Failed;

    private static string FormatHosts(ImmutableArray<string> hosts) =>
        (hosts.Length == 1 ? "host " : "hosts ")
        + string.Join(", ", hosts.Take(MaxHostsInText))
        + (hosts.Length > MaxHostsInText ? $" and {hosts.Length - MaxHostsInText} more" : "");
}
