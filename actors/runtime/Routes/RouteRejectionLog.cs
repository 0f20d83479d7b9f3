using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Published once for each rejected peer route or message. A rejection changes no state.</summary>
/// <param name="Subject">The prefix or message.</param>
/// <param name="Code">One of <see cref="RejectCodes"/>, or a lowercase <see cref="Domain.Feeds.FeedOutcome"/>.</param>
public sealed record RouteRejected(string Origin, string Subject, string Code, string Reason);

/// <summary>
/// Counts, publishes and logs rejected routes, with rate-limited logging. A route can arrive before the data on who
/// owns its address block, for example after a restart. Rejections that this could explain are reported only if they
/// persist for several checks.
/// </summary>
internal sealed class RouteRejectionLog(EventStream events, ILoggingAdapter log)
{
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private const int MaxChecks = 5;

    /// <summary>The maximum number of log lines per check interval. The rest are logged as a count.</summary>
    private const int MaxLines = 10;

    private readonly Dictionary<(HostId Owner, Prefix Block), (RouteRejection Why, int Looks)> _pending = [];
    private int _lines;
    private int _suppressed;

    public ImmutableSortedDictionary<string, long> Counts { get; private set; } = RouteReadModel.Empty.Rejected;

    public void Add(ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)> rejected)
    {
        foreach (var (owner, block, rejection) in rejected)
        {
            if (rejection.HasGracePeriod)
                _pending[(owner, block)] = (rejection, 0);
            else
                Add(owner, block, rejection);
        }
    }

    public void AddParseErrors(HostId origin, ImmutableArray<string> problems)
    {
        foreach (var problem in problems)
            Add(new RouteRejected(origin.ToString(), "a next hop", RejectCodes.Unreadable, problem));
    }

    public void AddFeedRejection(FeedRefused refused) =>
        Add(
            new RouteRejected(
                refused.From,
                $"{refused.Feed} {refused.Mark}",
                refused.Outcome.ToString().ToLowerInvariant(),
                "the update could not be verified against the data published by the originating host"
            )
        );

    public void CheckPending(RouteTable table)
    {
        if (_suppressed > 0)
        {
            log.Warning(
                "{Count} more routes or route updates were rejected. Run 'ipvlanctl route ls' to see the currently "
                    + "rejected routes",
                _suppressed
            );
        }

        (_lines, _suppressed) = (0, 0);
        foreach (var (key, (rejection, checks)) in _pending.ToList())
        {
            if (table.Verdicts.GetValueOrDefault(key.Owner)?.GetValueOrDefault(key.Block).Rejection != rejection)
                _pending.Remove(key);
            else if (checks < MaxChecks)
                _pending[key] = (rejection, checks + 1);
            else if (_pending.Remove(key))
                Add(key.Owner, key.Block, rejection);
        }
    }

    private void Add(HostId owner, Prefix block, RouteRejection rejection) =>
        Add(new RouteRejected(owner.ToString(), block.ToString(), rejection.Code, rejection.Reason));

    private void Add(RouteRejected rejected)
    {
        Counts = Counts.SetItem(rejected.Code, Counts.GetValueOrDefault(rejected.Code) + 1);
        events.Publish(rejected);
        if (_lines++ < MaxLines)
        {
            log.Warning(
                "route rejected: {What} from {Origin}: {Reason}",
                rejected.Subject,
                rejected.Origin,
                rejected.Reason
            );
        }
        else
        {
            _suppressed++;
        }
    }
}
