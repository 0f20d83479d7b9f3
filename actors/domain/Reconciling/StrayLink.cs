using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// A container's link that bears our mark, of an endpoint that the journal has never heard of: it was made by a node
/// whose data directory is lost, or after the backup was made that this node was started from. Its container may be at
/// work.
/// </summary>
/// <param name="ParentThere">The link of its own namespace that it hangs on; none: one of the host's.</param>
public sealed record StrayLink(
    NetworkId Network,
    EndpointId Endpoint,
    Sandbox Sandbox,
    ObservedSlave Slave,
    LinkName? ParentThere = null
)
{
    private const string DockerSandboxes = "/docker/netns/";

    public IEnumerable<Ip> Addresses => Slave.Addresses.Select(a => a.Address);

    /// <summary>Docker moved it there, and names and addresses it by itself.</summary>
    public bool IsOfRuntime => Sandbox.Path.Contains(DockerSandboxes, StringComparison.Ordinal);

    /// <summary>
    /// What the endpoint is called from now on, since its link does not say: like its namespace, if that has a name.
    /// </summary>
    /// <param name="isTaken">Whether another endpoint of the network is called so.</param>
    public string NameFor(Func<string, bool> isTaken)
    {
        var name = KernelText.NameOf(Sandbox);
        if (IsOfRuntime || name.Contains('/', StringComparison.Ordinal))
            return Endpoint.Short;
        return isTaken(name) ? $"{name}-{Endpoint.Short}" : name;
    }

    /// <summary>
    /// The commands that make an endpoint of it, just as it stands: the kernel need not be asked for anything.
    /// </summary>
    /// <param name="addresses">Those that this host holds for it.</param>
    public ImmutableArray<EndpointCommand> Adoption(
        Stamp stamp,
        string name,
        ImmutableArray<InterfaceAddress> addresses,
        NetworkSpec spec
    )
    {
        if (IsOfRuntime)
        {
            var hasDefault = Slave.Routes.Any(r => r.IsDefault);
            return
            [
                new CreateEndpoint(stamp, Endpoint, Network, name, addresses, BringsDefault: null),
                new HandOverEndpoint(stamp, Sandbox with { Inode = 0 }, Ownership.TemporaryName(Endpoint), hasDefault),
            ];
        }

        var (others, given) = RoutesAsTheyAre(addresses, spec);
        return
        [
            new JoinEndpoint(stamp, Endpoint, Network, name, addresses, Sandbox, Slave.Link.Name)
            {
                Parent = spec.Parents.InContainer ? ParentThere : null,
                OtherDefaults = others,
                Routes = given,
                Bandwidth = Slave.Bandwidth,
            },
        ];
    }

    /// <summary>
    /// What its network would give it and it lacks is a default route that leads by another link of the container; what
    /// it has beyond that was asked for when it joined.
    /// </summary>
    private (Families OtherDefaults, GivenRoutes? Given) RoutesAsTheyAre(
        ImmutableArray<InterfaceAddress> addresses,
        NetworkSpec spec
    )
    {
        var there = Slave
            .Routes.Where(r => r is { Kind: RouteKind.Unicast, Protocol: Ownership.ContainerRouteProtocol })
            .ToList();
        var alone = EndpointDecider.Initial with { Addresses = addresses, Interface = Slave.Link.Name };
        var others = ContainerRoutes
            .Of(alone, spec)
            .Where(r => r.IsDefault && !there.Exists(t => t.IsDefault && t.Destination == r.Destination))
            .Select(r => r.Destination.Family == IpFamily.V4 ? Families.V4 : Families.V6)
            .Aggregate(Families.None, (all, family) => all | family);
        var expected = ContainerRoutes.Of(alone with { OtherDefaults = others }, spec);
        if (there.TrueForAll(t => expected.Any(e => IsSame(e, t) && e.NextHop == t.NextHop)))
            return (others, null);
        var isWhole = spec.Mode == IpvlanMode.L2; // there what is given stands in the place of the network's own
        var given = there.Where(t => isWhole || !expected.Any(e => IsSame(e, t)));
        return (others, new([.. given.Select(GivenRoute.Of)]));
    }

    private static bool IsSame(Route one, Route other) =>
        (one.Destination, one.Table) == (other.Destination, other.Table);
}

/// <summary>All stray links that were found, and what they keep from being given out or deleted.</summary>
public sealed class StrayLinks
{
    private readonly ImmutableHashSet<string> _aliases;
    private readonly ImmutableHashSet<int> _parents;
    private readonly ImmutableHashSet<string> _dummies;

    private StrayLinks(ImmutableArray<StrayLink> all)
    {
        All = all;
        ByNetwork = all.SelectMany(s => s.Addresses.Where(a => !a.IsLinkLocal).Select(a => (s.Network, Address: a)))
            .ToLookup(a => a.Network, a => a.Address);
        _aliases = [.. all.Select(s => s.Slave.Link.Alias)];
        _parents = [.. all.Select(s => s.Slave.Link.ParentIndex)];
        _dummies = [.. all.Select(s => Ownership.DummyAlias(s.Network))];
        Addresses = all.SelectMany(s => s.Addresses.Select(a => (Address: a, Link: s)))
            .DistinctBy(a => a.Address)
            .ToImmutableDictionary(
                a => a.Address,
                a => $"link {a.Link.Slave.Link.Name} in {a.Link.Sandbox.Path}, whose endpoint the journal does not know"
            );
    }

    public static StrayLinks None { get; } = new([]);

    public ImmutableArray<StrayLink> All { get; }

    public ILookup<NetworkId, Ip> ByNetwork { get; }

    /// <summary>Addresses that they have, and in which words to say so.</summary>
    public ImmutableDictionary<Ip, string> Addresses { get; }

    /// <summary>
    /// Likewise, but for those of this endpoint: what it has itself does not keep it from being given just that.
    /// </summary>
    public ImmutableDictionary<Ip, string> AddressesOfOthers(EndpointId endpoint) =>
        All.IsEmpty
            ? Addresses
            : Addresses.RemoveRange(All.Where(s => s.Endpoint == endpoint).SelectMany(s => s.Addresses));

    public static StrayLinks Of(IEnumerable<StrayLink> links) =>
        links.ToImmutableArray() is { IsEmpty: false } all ? new(all) : None;

    /// <summary>
    /// Links in these namespaces that bear our mark though there is no such endpoint now; it may have been removed.
    /// </summary>
    public static IEnumerable<StrayLink> Unknown(HostView view, IEnumerable<ObservedSandbox> sandboxes)
    {
        foreach (var sandbox in sandboxes.Where(s => !s.Sandbox.IsHost))
        {
            foreach (var slave in sandbox.Slaves)
            {
                if (
                    Ownership.IsSlaveAlias(slave.Link.Alias, out var network, out var endpoint)
                    && !view.Endpoints.ContainsKey(endpoint)
                )
                {
                    yield return new(
                        network,
                        endpoint,
                        sandbox.Sandbox with
                        {
                            Path = sandbox.Path,
                        }, // its number may have been another's before
                        slave,
                        sandbox.Others.FirstOrDefault(l => l.Index == slave.Link.ParentIndex)?.Name
                    );
                }
            }
        }
    }

    public bool Has(string alias) => _aliases.Contains(alias);

    /// <summary>Deleting this link of the host's would delete a stray one with it.</summary>
    public bool HangOn(ObservedLink parent) => _parents.Contains(parent.Index) || _dummies.Contains(parent.Alias);
}
