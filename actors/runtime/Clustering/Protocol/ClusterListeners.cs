using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>The actors in the host system that receive cluster messages.</summary>
public sealed record ClusterListeners(IActorRef Networks, IActorRef Routes, IActorRef Host)
{
    /// <summary>Creates the actor that serves the .NET client. Null if clients are not allowed.</summary>
    public Props? ClientApi { get; init; }

    /// <summary>The actor that caches the registry's state on disk for the next start.</summary>
    public IActorRef Catalogue { get; init; } = ActorRefs.Nobody;

    /// <summary>The actor that receives other hosts' endpoint feeds.</summary>
    public IActorRef Directory { get; init; } = ActorRefs.Nobody;

    /// <summary>This host's endpoint feed.</summary>
    public Latest<Feed> OwnEndpoints { get; init; } = new(Feed.Empty);

    /// <summary>The host system's event stream, which carries reports of failed peers in both directions.</summary>
    public EventStream? Events { get; init; }
}

/// <summary>Tells the host actor that the membership read model was updated.</summary>
internal sealed record MembersUpdated;

/// <summary>
/// Signals that this host is a compatible member. Until then it replicates no data and does not contact the registry.
/// </summary>
internal sealed record Admitted;
