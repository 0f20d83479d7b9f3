using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Published once for each rejected peer route or message. A rejection changes no state.</summary>
/// <param name="What">The prefix or message.</param>
/// <param name="Code">One of <see cref="RejectCodes"/>, or a lowercase <see cref="Domain.Feeds.FeedOutcome"/>.</param>
public sealed record RouteRejected(string Origin, string What, string Code, string Reason)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Counts, publishes and logs route rejections, with rate-limited logging. Catalogue updates arrive separately and may
/// lag, such as after a host restart, so a rejection that one could resolve counts only if it lasts several checks.
/// </summary>
internal sealed class RejectLog(EventStream events, ILoggingAdapter log)
{
    public static readonly TimeSpan Every = TimeSpan.FromSeconds(1);

    private const int MostLooks = 5;

    /// <summary>The maximum number of log lines per check interval. The rest are logged as a count.</summary>
    private const int MaxLines = 10;

    private readonly Dictionary<(HostId Owner, Prefix Block), (RouteRejection Why, int Looks)> _unsettled = [];
    private int _lines;
    private int _unsaid;

    public ImmutableSortedDictionary<string, long> Counts { get; private set; } = RouteReadModel.Empty.Rejected;

    public void Add(ImmutableArray<(HostId Owner, Prefix Block, RouteRejection Why)> rejected)
    {
        foreach (var (owner, block, why) in rejected)
        {
            if (RejectCodes.MayCome(why.Code))
                _unsettled[(owner, block)] = (why, 0);
            else
                Add(owner, block, why);
        }
    }

    public void Unreadable(HostId origin, ImmutableArray<string> problems)
    {
        foreach (var problem in problems)
            Add(new RouteRejected(origin.ToString(), "a next hop", RejectCodes.Unreadable, problem));
    }

    public void Refused(FeedRefused refused) =>
        Add(
            new RouteRejected(
                refused.From,
                $"{refused.Feed} {refused.Mark}",
                refused.Why.ToString().ToLowerInvariant(),
                "the update could not be verified against the data published by the originating host"
            )
        );

    public void Settle(RouteTable table)
    {
        if (_unsaid > 0)
        {
            log.Warning(
                "{Count} more routes or route updates were rejected. Run 'ipvlanctl route ls' to see the currently "
                    + "rejected routes",
                _unsaid
            );
        }

        (_lines, _unsaid) = (0, 0);
        foreach (var (key, (why, looks)) in _unsettled.ToList())
        {
            if (table.Verdicts.GetValueOrDefault(key.Owner)?.GetValueOrDefault(key.Block).Why != why)
                _unsettled.Remove(key);
            else if (looks < MostLooks)
                _unsettled[key] = (why, looks + 1);
            else if (_unsettled.Remove(key))
                Add(key.Owner, key.Block, why);
        }
    }

    private void Add(HostId owner, Prefix block, RouteRejection why) =>
        Add(new RouteRejected(owner.ToString(), block.ToString(), why.Code, why.Reason));

    private void Add(RouteRejected rejected)
    {
        Counts = Counts.SetItem(rejected.Code, Counts.GetValueOrDefault(rejected.Code) + 1);
        events.Publish(rejected);
        if (_lines++ < MaxLines)
        {
            log.Warning(
                "route rejected: {What} from {Origin}: {Reason}",
                rejected.What,
                rejected.Origin,
                rejected.Reason
            );
        }
        else
        {
            _unsaid++;
        }
    }
}
