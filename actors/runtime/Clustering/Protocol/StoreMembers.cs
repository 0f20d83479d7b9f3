namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Asks the host actor to journal the hosts of a catalogue, which it may not have received yet.</summary>
internal sealed record StoreMembers(Catalogue Catalogue) : IRequest<Done>
{
    /// <summary>The addresses of hosts that the roster may not list yet, as host:port.</summary>
    public ImmutableDictionary<HostId, string> Addresses { get; init; } = [];
}
