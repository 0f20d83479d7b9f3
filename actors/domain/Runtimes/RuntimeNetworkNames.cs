namespace IpvlanActors.Domain.Runtimes;

/// <summary>The name that the container runtime of one host uses for a network.</summary>
public readonly record struct RuntimeNetworkName(HostId Host, NetworkId Network, string Name);

/// <summary>An immutable set of <see cref="RuntimeNetworkName"/> values, indexed by network and by name.</summary>
internal sealed record RuntimeNetworkNames(
    ImmutableDictionary<NetworkId, ImmutableArray<RuntimeNetworkName>> ByNetwork,
    ImmutableDictionary<string, ImmutableArray<RuntimeNetworkName>> ByName
)
{
    public static RuntimeNetworkNames Empty { get; } =
        new(
            [],
            ImmutableDictionary.Create<string, ImmutableArray<RuntimeNetworkName>>(StringComparer.OrdinalIgnoreCase)
        );

    public RuntimeNetworkNames Add(RuntimeNetworkName name) => Update(name, names => names.Add(name));

    public RuntimeNetworkNames Remove(RuntimeNetworkName name) => Update(name, names => names.Remove(name));

    private RuntimeNetworkNames Update(
        RuntimeNetworkName name,
        Func<ImmutableArray<RuntimeNetworkName>, ImmutableArray<RuntimeNetworkName>> change
    )
    {
        var ofNetwork = change(ByNetwork.GetValueOrDefault(name.Network, []));
        var ofName = change(ByName.GetValueOrDefault(name.Name, []));
        return new(
            ofNetwork.IsEmpty ? ByNetwork.Remove(name.Network) : ByNetwork.SetItem(name.Network, ofNetwork),
            ofName.IsEmpty ? ByName.Remove(name.Name) : ByName.SetItem(name.Name, ofName)
        );
    }
}
