using IpvlanActors.Domain.Recovery;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// The registry's cache of each network's persisted state. Updating one network does not scan the others.
/// </summary>
internal sealed class ReportedNetworks
{
    public SortedMap<NetworkId, NetworkJournal> Journals { get; private set; } =
        SortedMap<NetworkId, NetworkJournal>.Empty;

    /// <summary>The total number of events in all networks' journals.</summary>
    public long EventCount { get; private set; }

    /// <summary>The networks published to hosts. A network is listed until the registry persists its removal.</summary>
    public SortedMap<NetworkId, CatalogueEntry> Entries { get; private set; } =
        SortedMap<NetworkId, CatalogueEntry>.Empty;

    public IEnumerable<NetworkId> Ids => Journals.Keys;

    public IEnumerable<NetworkId> OwnedBy(HostId host) =>
        Journals.Where(n => n.Value.State.GetClaims(host).Any()).Select(n => n.Key);

    public void UpdateJournal(NetworkChanged changed)
    {
        EventCount += changed.EventCount - (Journals.GetValueOrDefault(changed.Network)?.Events ?? 0);
        Journals = Journals.SetItem(changed.Network, new(changed.State, changed.EventCount));
    }

    /// <summary>Refreshes a registered network's entry in the list that is published to hosts.</summary>
    public void UpdateEntry(NetworkId network)
    {
        if (Journals.GetValueOrDefault(network)?.State is { Exists: true } state)
            Entries = Entries.SetItem(network, state.ToEntry());
    }

    public void Remove(NetworkId network)
    {
        EventCount -= Journals.GetValueOrDefault(network)?.Events ?? 0;
        Journals = Journals.Remove(network);
        Entries = Entries.Remove(network);
    }
}
