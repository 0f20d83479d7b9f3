using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Daemon.Health;

/// <summary>Checks the parent links of this host's networks, including their use by other software.</summary>
internal static class LinkChecks
{
    /// <summary>
    /// Returns the reconciler's last scan, or reads the kernel again if that scan lacks a parent. The scan may predate
    /// a VLAN or dummy link that was created for a new network.
    /// </summary>
    public static ObservedKernel RefreshIfParentIsMissing(
        HostView view,
        ObservedKernel scan,
        Func<ObservedKernel> observe
    ) =>
        view.Networks.Values.Any(n => n.Parent is { Made: not ParentKind.Container } p && scan.Link(p.Name) is null)
            ? observe()
            : scan;

    /// <param name="findObstacles">See <see cref="IKernel.FindObstacles"/>. Null checks only the host's links.</param>
    public static IEnumerable<HealthCondition> Check(
        HostView view,
        ObservedKernel kernel,
        MachineFiles machine,
        Func<IReadOnlyCollection<LinkName>, LinkType, ImmutableArray<ParentObstacle>>? findObstacles = null
    )
    {
        var obstacles = view
            .Networks.Values.Where(n => n is { Parent.Made: not ParentKind.Container, Spec.HasNat: false })
            .DistinctBy(n => n.Parent!.Name)
            .GroupBy(n => n.Spec!.LinkType.Kind)
            .SelectMany(g => findObstacles?.Invoke([.. g.Select(n => n.Parent!.Name)], g.First().Spec!.LinkType) ?? []);
        return Check(view.Networks.Values, kernel, machine, obstacles.ToDictionary(o => o.Parent));
    }

    public static IEnumerable<HealthCondition> Check(
        IEnumerable<HostNetworkState> attached,
        ObservedKernel kernel,
        MachineFiles machine,
        IReadOnlyDictionary<LinkName, ParentObstacle>? obstacles = null
    )
    {
        foreach (
            var parent in attached
                .Where(n => n.Parent is { Made: not ParentKind.Container })
                .GroupBy(n => n.Parent!.Name)
        )
        {
            var networks = parent.ToList();
            var findings = kernel.Link(parent.Key) is { } link
                ?
                [
                    .. CheckState(link, networks),
                    .. CheckSlaves(link, [.. networks.Where(n => !n.Spec!.HasNat)], kernel, machine, obstacles),
                    .. MachineChecks.CheckIpv6(
                        machine,
                        link.Name,
                        networks.Exists(n => n.Spec!.GetSubnets(IpFamily.V6).Any())
                    ),
                    .. CheckOverlaps(link, networks, kernel),
                ]
                : new List<HealthCondition>
                {
                    ReportOutage(
                        networks,
                        $"parent {parent.Key} of {FormatNames(networks)} does not exist",
                        "Create the link or reconnect the device. Routes and endpoints are restored automatically."
                    ),
                };
            var passed = CheckResult.Passed($"{parent.Key} is up, with no conflicting links");
            foreach (var finding in findings.DefaultIfEmpty(passed))
                yield return finding;
        }
    }

    /// <summary>
    /// Checks the networks' parent interfaces that were up in the last kernel scan. Skips networks that already have a
    /// reported problem.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckWorkingParents(ReadModels models, MachineFiles machine)
    {
        var (view, report) = (models.View.Current, models.Kernel.Current);
        var reported = report.Problems.Where(p => p.Endpoint is null).SelectMany(p => p.Networks).ToHashSet();
        var up = report.Observed.Links.Where(l => l.Up).Select(l => l.Name).ToHashSet();
        var networks = view.Networks.Where(n =>
            !reported.Contains(n.Key) && n.Value.Parent is { } parent && up.Contains(parent.Name)
        );
        return Check(networks.Select(n => n.Value), report.Observed, machine);
    }

    /// <summary>A NAT network still works within its host, because its containers are not on the parent.</summary>
    private static HealthCondition ReportOutage(IReadOnlyList<HostNetworkState> networks, string text, string advice) =>
        networks.All(n => n.Spec!.HasNat) ? CheckResult.Warning(text, advice) : CheckResult.Error(text, advice);

    private static IEnumerable<HealthCondition> CheckState(ObservedLink link, IReadOnlyList<HostNetworkState> networks)
    {
        if (!link.Up)
        {
            yield return ReportOutage(
                networks,
                $"parent {link.Name} of {FormatNames(networks)} is down: the kernel has removed its routes",
                $"Run 'ip link set {link.Name} up'. The routes are restored automatically."
            );
        }
        else if (!link.Running)
        {
            yield return ReportOutage(
                networks,
                $"parent {link.Name} of {FormatNames(networks)} has no carrier",
                "Check the cable and the switch port or peer device."
            );
        }
    }

    /// <param name="networks">The networks whose containers have their links on this parent.</param>
    private static IEnumerable<HealthCondition> CheckSlaves(
        ObservedLink link,
        IReadOnlyList<HostNetworkState> networks,
        ObservedKernel kernel,
        MachineFiles machine,
        IReadOnlyDictionary<LinkName, ParentObstacle>? obstacles
    )
    {
        if (networks.Count == 0)
            yield break;
        var obstacle = ParentObstacle.Find(link, kernel, networks[0].Spec!.LinkType)
            ?? obstacles?.GetValueOrDefault(link.Name);
        if (obstacle is not null)
        {
            yield return CheckResult.Error(
                $"parent {obstacle.Parent} of {FormatNames(networks)} {obstacle.Cause}",
                obstacle.Fix
            );
        }

        foreach (
            var other in kernel.Links.Where(l =>
                l.ParentIndex == link.Index && l.Kind == "ipvlan" && l.Alias.Length == 0
            )
        )
        {
            yield return CheckResult.Warning(
                $"{other.Name} is another program's ipvlan link on {link.Name}. Creating a link in a different mode "
                    + "silently changes the mode of all links on that parent",
                $"Use {link.Name} with only one program, or configure the same ipvlan mode and flag in both."
            );
        }

        foreach (var network in networks.Where(n => n.Spec!.Settings.Mtu > link.Mtu))
        {
            yield return CheckResult.Error(
                "mtu",
                $"network {network.Spec!.Name} has MTU {network.Spec.Settings.Mtu}, but its parent {link.Name} has MTU "
                    + $"{link.Mtu}, so larger packets are dropped",
                $"Run 'ip link set {link.Name} mtu {network.Spec.Settings.Mtu}' if the switch supports it, or "
                    + $"'ipvlanctl network update -o mtu={link.Mtu} {network.Spec.Name}'."
            );
        }

        foreach (
            var finding in CheckDefaultRoute(
                link.Name,
                [
                    .. networks.Where(n =>
                        n.Spec is { IsRouted: true, WantsDefaultRoute: true } spec && spec.GetSubnets(IpFamily.V4).Any()
                    ),
                ],
                machine
            )
        )
        {
            yield return finding;
        }
    }

    /// <summary>
    /// Checks that the parent has a default route. In L3 mode the kernel sends container IPv4 traffic only over the
    /// parent's routes. Without a match it treats the destination as on-link, and ARP fails. The columns of
    /// /proc/net/route are link, destination, gateway, flags, three counters and mask.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckDefaultRoute(
        LinkName parent,
        IReadOnlyList<HostNetworkState> routed,
        MachineFiles machine
    )
    {
        const string Zero = "00000000";
        var defaultLinks = machine
            .ReadLines("/proc/net/route")
            .Select(l => l.Split('\t'))
            .Where(c => c.Length > 7 && c[1] == Zero && c[7] == Zero)
            .Select(c => c[0])
            .ToList();
        if (routed.Count > 0 && defaultLinks.Count > 0 && !defaultLinks.Contains(parent.Value))
        {
            yield return CheckResult.Warning(
                "default-route",
                $"this host's IPv4 default route uses {defaultLinks[0]}, not {parent}, so containers in "
                    + $"{FormatNames(routed)} can only reach IPv4 destinations that have a route on {parent}",
                $"If {parent} has a router, run 'ip route add default via ROUTER dev {parent} metric 1000'. The host "
                    + "keeps using its current default route. Otherwise remove the network's endpoints, and run "
                    + "'ipvlanctl network update' with another parent or with '-o default_route=no'."
            );
        }
    }

    /// <summary>
    /// Finds network subnets that overlap a host address, which may have changed after the network was set up here.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckOverlaps(
        ObservedLink parent,
        IReadOnlyList<HostNetworkState> networks,
        ObservedKernel kernel
    )
    {
        foreach (var network in networks)
        {
            foreach (var (index, address) in kernel.Addresses)
            {
                if (
                    kernel.Link(index) is not { IsLoopback: false } link
                    || Ownership.IsSlaveAlias(link.Alias, out _, out _)
                    || network.Spec!.Subnets.FirstOrDefault(s => s.Prefix.Overlaps(address.Prefix)) is not { } subnet
                )
                {
                    continue;
                }

                var text =
                    $"subnet {subnet.Prefix} of network {network.Spec.Name} overlaps {address.Prefix} on {link.Name}";
                if (network.Spec.IsRouted || (network.Spec.IsIsolated && !IsOnParent(link)))
                {
                    yield return CheckResult.Error(
                        "overlap",
                        $"{text}, so one of them is unreachable",
                        "Change the network's subnet or the link's address."
                    );
                }
                else if (!IsOnParent(link) && !MayBeOnSameLan(address.Prefix, subnet.Prefix))
                {
                    // The containers of an L2 network do not use the host's routes, so they keep working.
                    yield return CheckResult.Warning(
                        "overlap",
                        $"{text}, so this host may send packets for that subnet to the wrong link",
                        $"Unless {link.Name} is on the same LAN as {parent.Name}, change its address."
                    );
                }
            }
        }

        // A macvlan or ipvlan link on the parent is the usual way for a host to reach its containers.
        bool IsOnParent(ObservedLink link) =>
            link.Index == parent.Index || ((link.IsMacvlan || link.IsIpvlan) && link.ParentIndex == parent.Index);

        // A second port has the prefix of the network or of the parent. A single address adds no route.
        bool MayBeOnSameLan(Prefix prefix, Prefix subnet) =>
            prefix.IsSingle
            || prefix == subnet
            || kernel.Addresses.Any(a => a.LinkIndex == parent.Index && a.Address.Prefix == prefix);
    }

    private static string FormatNames(IReadOnlyList<HostNetworkState> networks) =>
        (networks.Count == 1 ? "network " : "networks ") + string.Join(", ", networks.Select(n => n.Spec!.Name));
}
