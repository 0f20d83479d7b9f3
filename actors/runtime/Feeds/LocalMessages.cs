using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Feeds;

/// <summary>Sent by the local registry to publish a catalogue to all hosts.</summary>
internal sealed record PublishCatalogue(Catalogue Catalogue) : INoSerializationVerificationNeeded;

/// <summary>All feeds received from a member's relay so far. Empty once the link to that member has closed.</summary>
internal sealed record FeedsRelayed(Address Member, SortedMap<FeedId, Feed> Feeds) : INoSerializationVerificationNeeded;

/// <summary>An attached agent has a newer version of its own feed than this member.</summary>
internal sealed record AgentDigest(FeedId Feed, FeedDigest Digest) : INoSerializationVerificationNeeded;
