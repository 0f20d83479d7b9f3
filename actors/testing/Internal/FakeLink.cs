using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>A link of the fake kernel, in the host's namespace or in a sandbox.</summary>
internal sealed class FakeLink(int index, string name)
{
    public int Index { get; } = index;

    public LinkName Name { get; set; } = LinkName.Parse(name);

    public string Kind { get; init; } = "";

    public string Alias { get; set; } = "";

    /// <summary>The interface index of this VLAN or ipvlan link's parent, on the host or in the container.</summary>
    public int ParentIndex { get; init; }

    public int Mtu { get; set; } = 1500;

    /// <summary>See <see cref="LimitRoutes"/>.</summary>
    public int RouteMtu { get; set; }

    public string Mac { get; init; } = "";

    public bool Up { get; set; }

    public bool Running { get; set; } = true;

    public bool IsLoopback { get; init; }

    public bool Ipv6 { get; set; } = true;

    public VlanId? Vlan { get; init; }

    public LinkType.Ipvlan? SharedMode { get; set; }

    public Bandwidth? Bandwidth { get; set; }

    public List<InterfaceAddress> Addresses { get; } = [];

    public ObservedLink Observed() =>
        new(Index, Name, Kind, Alias, ParentIndex, Mtu, Up, Up && Running, Vlan, SharedMode?.Mode, SharedMode?.Flag)
        {
            IsLoopback = IsLoopback,
            Mac = Mac,
        };
}

internal sealed class FakeSandbox(Sandbox identity, List<FakeLink> links, List<Route> routes)
{
    public Sandbox Identity { get; } = identity;

    public List<FakeLink> Links { get; } = links;

    public List<Route> Routes { get; } = routes;
}
