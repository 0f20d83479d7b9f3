using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Health;

/// <summary>A container of a network, and the router that it pings.</summary>
/// <param name="IsDenied">Whether network policy drops the pings.</param>
internal sealed record RouterProbeTarget(NetworkSpec Network, TracedEndpoint End, bool IsDenied = false);

/// <summary>
/// Checks that the router can reply to the containers of L3 networks, using the probe of <c>trace</c>. No finding is an
/// error, because a network that is only used within the cluster needs no return route.
/// </summary>
internal static class ReturnRouteChecks
{
    internal const int MaxProbes = 16;

    /// <summary>An MTU that the first small reply confirms, so that the probe sends no large packets.</summary>
    internal const int SmallMtu = 68;

    /// <summary>An unanswered probe takes 2.3 s, and four run concurrently.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    public static async Task<IReadOnlyList<HealthCondition>> Run(NodeContext node, MachineFiles machine)
    {
        var (policy, directory) = (node.ReadModels.Policy, node.ReadModels.Directory.Current);
        var compiler = policy.IsActive ? new PolicyCompiler(policy.GetInput()) : null;
        var targets = GetTargets(node.View.Current, machine, IsDenied);
        var isOnlyHost = node.ReadModels.Catalogue.Current.Hosts.Count <= 1;
        var findings = await Task.WhenAll(
            targets
                .Take(MaxProbes)
                .Select(async target =>
                {
                    if (target is { IsDenied: true, End: var (_, address, router) })
                        return NotChecked(target, $"{address} needs a policy rule for icmp to ping {router}");
                    var plan = new ProbePlan((ushort)Random.Shared.Next(), SmallMtu, Port: 0);
                    var query = new TraceSourceQuery(target.End, plan, PingsFromHost: true);
                    var reply = await node.Queries.Ask(node.Host, query, Timeout);
                    return reply.Refusal is { } refusal
                        ? NotChecked(target, refusal.Text.TrimEnd('.'))
                        : Evaluate(target, reply.Value.State, isOnlyHost);
                })
        );
        if (targets.Count <= MaxProbes)
            return findings;
        var skipped = $"not checked from network {targets[MaxProbes].Network.Name} on: the limit is {MaxProbes} probes";
        return [.. findings, CheckResult.Passed(skipped)];

        // In L3S mode the host drops a denied ping, which the probe could not tell from a firewall's drop.
        bool IsDenied(TracedEndpoint end) =>
            compiler is not null
            && directory.FindByAddress(end.Address).FirstOrDefault(e => e.Endpoint == end.Endpoint) is { } entry
            && PolicyStep.IsPingDenied(compiler, new(entry, end.Address, null, end.Peer));
    }

    /// <summary>Selects one running container for each network and family that has a router on its parent.</summary>
    /// <param name="isDenied">Tests whether policy denies a container's pings. Other containers are preferred.</param>
    public static IReadOnlyList<RouterProbeTarget> GetTargets(
        HostView view,
        MachineFiles machine,
        Func<TracedEndpoint, bool> isDenied
    )
    {
        var routers = DefaultRouters.Read(machine);
        var candidates =
            from endpoint in view.Endpoints.Values
            where endpoint is { IsJoined: true, Sandbox: not null } && endpoint.Name != HostEndpoint.Name
            let network = view.Networks.GetValueOrDefault(endpoint.Network)
            where network is { Spec: { } spec, Parent: not null } && NeedsReturnRoute(spec)
            from address in endpoint.Addresses.Select(a => a.Address)
            let key = (network!.Parent!.Name.Value, address.Family)
            where routers.ContainsKey(key)
            let end = new TracedEndpoint(endpoint.Endpoint, address, routers[key])
            let target = new RouterProbeTarget(network!.Spec!, end, isDenied(end))
            // A container whose default route is on another network cannot probe this one's router.
            orderby endpoint.OtherDefaults, target.IsDenied, address
            select target;
        return
        [
            .. candidates
                .DistinctBy(t => (t.Network.Name, t.End.Address.Family))
                .OrderBy(t => t.Network.Name, StringComparer.Ordinal)
                .ThenBy(t => t.End.Address.Family),
        ];
    }

    /// <param name="isOnlyHost">Whether one route for the whole subnet can replace a route per block.</param>
    public static HealthCondition Evaluate(RouterProbeTarget target, EndState state, bool isOnlyHost)
    {
        var (network, (_, address, router)) = (target.Network.Name, target.End);
        if (state.Probe is not { Sent: > 0 } probe)
            return NotChecked(target, $"{address} cannot send to {router}");

        var hasReplyArrived = state.Seen?.HasFlag(Sightings.ReplyIn) == true;

        // Only in L3S mode do incoming packets pass the host's firewall. In L3 mode, the container dropped the reply.
        if (probe.RoundTrip is not null || (hasReplyArrived && !state.Type.UsesHostHooks))
            return CheckResult.Passed($"router {router} has a route back to {address} in network {network}");
        if (hasReplyArrived)
        {
            return CheckResult.Warning(
                FirewallChecks.Check,
                $"replies from router {router} arrive at this host, but do not reach {address} in L3S network "
                    + network,
                "Allow the network's subnets in the host's prerouting and input rules ('nft list ruleset', "
                    + $"'iptables-save'), and check 'tc filter show dev {state.ParentName} ingress'."
            );
        }

        if (state is { Seen: Sightings.None, HostRoute: { Discards: false, IsResolved: not false } })
        {
            return CheckResult.Warning(
                FirewallChecks.Check,
                $"pings from {address} in network {network} to router {router} do not leave this host",
                "Allow the network's subnets in the host's output and postrouting rules ('nft list ruleset', "
                    + $"'iptables-save'), and check 'tc filter show dev {state.ParentName} egress'."
            );
        }

        if (probe is not { RepliesToHost: true, IcmpError: "" })
        {
            return NotChecked(
                target,
                probe.IcmpError.Length > 0 ? probe.IcmpError : $"{router} does not reply to ping"
            );
        }
        var destination = (isOnlyHost ? target.Network.FindSubnet(address)?.Prefix : state.Block)
            ?? Prefix.Single(address);
        var nextHop = state.HostAddress?.ToString() ?? $"this host's address on {state.ParentName}";
        return CheckResult.Warning(
            $"router {router} replies to this host, but not to {address}. It probably has no route back to network "
                + $"{network}, so containers cannot reach machines outside the cluster",
            $"If they need to, give the router a route to {destination} via {nextHop}"
                + $"{(isOnlyHost ? "" : " and one for each other block")}, or advertise the routes with 'ipvlanctl bgp "
                + "config'. If you cannot change the router, use a network with '-o nat=on'. Traffic between "
                + "containers is not affected."
        );
    }

    private static bool NeedsReturnRoute(NetworkSpec spec) =>
        spec is { IsRouted: true, WantsDefaultRoute: true, HasNat: false };

    private static HealthCondition NotChecked(RouterProbeTarget target, string reason) =>
        CheckResult.Passed($"not checked for network {target.Network.Name}: {reason}");
}
