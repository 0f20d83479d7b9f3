using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Policy;

/// <summary>Decides which of a host's endpoints get filters, and where. See actors/design/policy.md.</summary>
public sealed class DesiredFilters(PolicyCompiler compiler)
{
    public PolicyCompiler Compiler => compiler;

    /// <summary>
    /// Returns the endpoint's filters in its container and on the host. Either is null if it has none.
    /// </summary>
    public (ContainerFilter? Container, EndpointFilter? Host) For(EndpointState endpoint, HostView view)
    {
        if (
            endpoint is not { IsJoined: true, Sandbox: { IsHost: false } sandbox }
            || sandbox.BootId != view.Host.BootId
            || view.Networks.GetValueOrDefault(endpoint.Network) is not { Spec: { } spec } network
            || !IsGuarded(network, view, FilterVerdict.Audit)
        )
        {
            return (null, null);
        }

        var leased = endpoint.With(network.GetLease(endpoint.Endpoint));
        var entry = DirectoryEntry.From(view.Host.Id ?? default, leased, sandbox.BootId).WithServices(leased, spec);
        var isBehindHost = PassesHost(spec);
        var checksSources = IsGuarded(network, view, FilterVerdict.Deny);
        var filter = compiler.Compile(
            entry,
            isBehindHost ? FilterPlace.ContainerBehindHost : FilterPlace.Container
        ) with
        {
            AuditsSources = !checksSources,
            IgnoresRouters = checksSources && LanIpv6.IsExpected(endpoint, spec),
            Gateways = [.. AddressScopes.GetGateways(spec)],
            DirectSubnets = spec is { HasNat: true, LinkType.IsPrivate: false }
                ? [.. spec.Subnets.Select(s => s.Prefix)]
                : [],
        };
        return (
            new(endpoint.Network, endpoint.Endpoint, sandbox, filter)
            {
                Members = compiler.Members.Restrict(filter.Groups),
                Link = endpoint.IsHandedOver ? null : endpoint.Interface,
                FiltersOutbound = !isBehindHost,
                HasNat = spec.HasNat,
                Dns = compiler.CompileDns(entry, isBehindHost),
            },
            isBehindHost ? compiler.Compile(entry, FilterPlace.Host)
            : spec is { IsIsolated: true, HasHostAccess: false } ? null
            : ForMasqueraded(entry)
        );
    }

    /// <summary>Returns the host's networks whose containers get filters.</summary>
    public IEnumerable<NetworkId> GetGuardedNetworks(HostView view) =>
        view
            .Networks.Values.Where(n => n.Spec is not null && IsGuarded(n, view, FilterVerdict.Audit))
            .Select(n => n.Network);

    /// <summary>Returns the host's filters for the containers of other hosts that would admit its clients.</summary>
    public IEnumerable<EndpointFilter> ForOtherHosts() =>
        compiler
            .FindRemoteCandidates()
            .Select(ForOtherHost)
            .OfType<EndpointFilter>()
            .Concat(compiler.CompileForUnknownContainers());

    /// <summary>Returns one of <see cref="ForOtherHosts"/>, or null if the endpoint has none.</summary>
    public EndpointFilter? ForOtherHost(DirectoryEntry endpoint) =>
        compiler.IsRemoteAndAdmitsHost(endpoint)
        && compiler.Input.Networks.All.GetValueOrDefault(endpoint.Network) is { IsIsolated: false }
            ? ForMasqueraded(endpoint)
            : null;

    /// <summary>Returns whether the host's hooks see both directions of the network's outbound connections.</summary>
    public static bool PassesHost(NetworkSpec spec) => spec.Mode == IpvlanMode.L3S || spec.HasNat;

    private EndpointFilter? ForMasqueraded(DirectoryEntry endpoint) =>
        compiler.Compile(endpoint, FilterPlace.Masquerade) is var filter
        && filter.Addresses.Any(a => a.Inbound.Default != FilterVerdict.Allow)
            ? filter with
            {
                ChecksOnlyMasqueraded = true,
            }
            : null;

    /// <summary>
    /// An open network needs filters too if its containers could otherwise get around a rule: by forging an address, by
    /// reusing the address of a container that a rule names, or by masquerading as the host.
    /// </summary>
    /// <param name="verdict">The least strict verdict of the networks to consider.</param>
    private bool IsGuarded(HostNetworkState network, HostView view, FilterVerdict verdict)
    {
        var (spec, rules) = (network.Spec!, compiler.Input.Rules);
        var restricted = compiler.Input.Networks.Restricted.Where(n => PolicyNetworks.GetVerdict(n.Value) >= verdict);
        var enforced = restricted.Select(n => n.Key).Concat(compiler.PodNetworks);
        return !spec.Parents.InContainer
            && (
                enforced.Contains(network.Network)
                || CanForge()
                || (restricted.Any() && compiler.GetNames(network.Network).Any(rules.SelectsMembersOf))
                || (spec.HasNat && restricted.Any(n => n.Value.HasHostAccess))
            );

        // The host forwards a NAT container's packets only if their source is in that container's network.
        bool CanForge() =>
            spec.HasNat
                ? enforced.Any() && spec.Subnets.Any(s => rules.SelectsPartOf(s.Prefix))
                : enforced.Any(id => view.Networks.GetValueOrDefault(id) is { } other && SharesParent(other));

        bool SharesParent(HostNetworkState other) =>
            other.Spec is { HasNat: true }
                ? other.Parent is { } parent && parent.Name == network.Parent?.Name
                : view.GetNetworksOnParent(network).Any(n => n.Network == other.Network);
    }
}
