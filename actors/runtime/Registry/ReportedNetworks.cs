using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Registry;

/// <summary>
/// The registry's view of its networks' journals. It is updated incrementally, so that a change to one network costs
/// the same however many others there are.
/// </summary>
internal sealed class ReportedNetworks
{
    public SortedMap<NetworkId, NetworkJournal> Journals { get; private set; } =
        SortedMap<NetworkId, NetworkJournal>.Empty;

    /// <summary>The total length of the journals.</summary>
    public long EventCount { get; private set; }

    /// <summary>The networks published to hosts. A removed one stays until the registry journals its removal.</summary>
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

    /// <summary>Updates the catalogue entry of a network whose name is reserved.</summary>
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
