using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering.Mapping;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>A peer has advertised or withdrawn next hops for its blocks.</summary>
/// <param name="Whole">This is a full update, so omitted hops are withdrawn.</param>
/// <param name="Unreadable">One error for each item that could not be parsed.</param>
public sealed record HopsHeard(
    HostId Host,
    bool Whole,
    ImmutableArray<HopAd> Told,
    ImmutableArray<HopKey> Withdrawn,
    ImmutableArray<string> Unreadable
) : INoSerializationVerificationNeeded
{
    internal static HopsHeard Read(HostId host, bool whole, ImmutableArray<FeedChange> changes)
    {
        var told = ImmutableArray.CreateBuilder<HopAd>(changes.Length);
        var withdrawn = ImmutableArray.CreateBuilder<HopKey>();
        var unreadable = ImmutableArray.CreateBuilder<string>();
        foreach (var change in changes)
        {
            if (!HopItems.TryRead(change, out var key, out var ad, out var problem))
                unreadable.Add(problem);
            else if (ad is { } put)
                told.Add(put);
            else
                withdrawn.Add(key);
        }

        return new(host, whole, told.DrainToImmutable(), withdrawn.DrainToImmutable(), unreadable.ToImmutable());
    }
}

/// <summary>A feed message was rejected because it does not match what the writer published.</summary>
public sealed record FeedRefused(FeedId Feed, FeedMark Mark, FeedOutcome Why, string From)
    : INoSerializationVerificationNeeded;
