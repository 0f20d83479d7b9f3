using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Ipam;

/// <param name="Identity">The container that last had the address. See <c>ContainerIdentity</c>.</param>
/// <param name="Endpoint">The endpoint or reservation through which the container had it.</param>
/// <param name="Since">When the address was last allocated to the container or released by it.</param>
public sealed record RememberedAddress(Ip Address, string Identity, EndpointId Endpoint, DateTimeOffset Since)
{
    /// <summary>The MAC address that ipvland last chose for the container, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mac { get; init; }
}

/// <summary>
/// Records which container last had each address on this host, so that it gets the same one when it restarts. An entry
/// is only a preference: it reserves nothing and has no effect on ownership.
/// </summary>
public sealed class RememberedAddresses
{
    /// <summary>The maximum number of addresses per network. The oldest entry is dropped first.</summary>
    public const int Capacity = 4096;

    private readonly ImmutableDictionary<Ip, RememberedAddress> _byAddress;
    private readonly ImmutableDictionary<string, ImmutableArray<Ip>> _byIdentity;
    private readonly ImmutableSortedSet<(DateTimeOffset Since, Ip Address)> _byAge;

    private RememberedAddresses(
        ImmutableDictionary<Ip, RememberedAddress> byAddress,
        ImmutableDictionary<string, ImmutableArray<Ip>> byIdentity,
        ImmutableSortedSet<(DateTimeOffset Since, Ip Address)> byAge
    ) => (_byAddress, _byIdentity, _byAge) = (byAddress, byIdentity, byAge);

    public static RememberedAddresses Empty { get; } = new([], [], []);

    public IEnumerable<RememberedAddress> NewestFirst => _byAge.Reverse().Select(e => _byAddress[e.Address]);

    public RememberedAddress? Find(Ip address) => _byAddress.GetValueOrDefault(address);

    /// <summary>Returns a container's addresses in ascending order, or none if the identity is null.</summary>
    public ImmutableArray<Ip> GetAddresses(string? identity) =>
        identity is null ? [] : _byIdentity.GetValueOrDefault(identity, []);

    public string? FindMac(string? identity) =>
        GetAddresses(identity).Select(a => _byAddress[a].Mac).FirstOrDefault(mac => mac is not null);

    /// <summary>
    /// Adds an entry. It replaces the addresses of the same family that the container had through other endpoints.
    /// </summary>
    public RememberedAddresses With(RememberedAddress entry)
    {
        var next = Without(entry.Address);
        foreach (var address in next.GetAddresses(entry.Identity))
        {
            if (address.Family == entry.Address.Family && _byAddress[address].Endpoint != entry.Endpoint)
                next = next.Without(address);
        }

        if (next._byAge.Count >= Capacity)
            next = next.Without(next._byAge.Min.Address);
        return new(
            next._byAddress.Add(entry.Address, entry),
            next._byIdentity.SetItem(entry.Identity, next.GetAddresses(entry.Identity).Add(entry.Address).Sort()),
            next._byAge.Add((entry.Since, entry.Address))
        );
    }

    private RememberedAddresses Without(Ip address)
    {
        if (Find(address) is not { } entry)
            return this;
        var others = _byIdentity[entry.Identity].Remove(address);
        return new(
            _byAddress.Remove(address),
            others.IsEmpty ? _byIdentity.Remove(entry.Identity) : _byIdentity.SetItem(entry.Identity, others),
            _byAge.Remove((entry.Since, address))
        );
    }
}
