using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Routes;

/// <summary>A peer has advertised or withdrawn next hops for its blocks.</summary>
/// <param name="IsFull">This is a full update, so omitted hops are withdrawn.</param>
/// <param name="ParseErrors">One error for each item that could not be parsed.</param>
public sealed record PeerHopsUpdate(
    HostId Host,
    bool IsFull,
    ImmutableArray<HopAdvertisement> Advertised,
    ImmutableArray<HopKey> Withdrawn,
    ImmutableArray<string> ParseErrors
)
{
    internal static PeerHopsUpdate Parse(HostId host, bool isFull, ImmutableArray<FeedChange> changes)
    {
        var advertised = ImmutableArray.CreateBuilder<HopAdvertisement>(changes.Length);
        var withdrawn = ImmutableArray.CreateBuilder<HopKey>();
        var parseErrors = ImmutableArray.CreateBuilder<string>();
        foreach (var change in changes)
        {
            if (!HopItems.TryRead(change, out var key, out var ad, out var problem))
                parseErrors.Add(problem);
            else if (ad is { } hop)
                advertised.Add(hop);
            else
                withdrawn.Add(key);
        }

        return new(
            host,
            isFull,
            advertised.DrainToImmutable(),
            withdrawn.DrainToImmutable(),
            parseErrors.ToImmutable()
        );
    }
}

/// <summary>Reports that replicated data was rejected because it differs from what its source host published.</summary>
public sealed record FeedRefused(FeedId Feed, FeedMark Mark, FeedOutcome Outcome, string From);
