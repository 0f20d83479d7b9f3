using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Nat;

/// <summary>Validates the ports that an endpoint publishes.</summary>
public static class PortRules
{
    /// <summary>Docker and CNI pass a range as one mapping per port and protocol.</summary>
    public const int MaxMappings = 50_000;

    /// <summary>Limits overlapping ranges, which <see cref="PortList.Create"/> may split into their ports.</summary>
    public const int MaxMentionedPorts = 1_000_000;

    public static readonly string TooMany =
        $"an endpoint can publish at most {PortList.MaxEntries} ports or ranges. A range counts as one only if its "
        + "ports keep their numbers, as in 10000-20000:10000-20000/udp.";

    public static Refusal? CheckLimits(ImmutableArray<string> ports) =>
        InputLimits.CheckList(RefusalCodes.PortInvalid, "ports", ports, MaxMappings, "Publish fewer ports", "8080:80");

    /// <returns>The ports, or null if there are none or an error was added to <paramref name="refusals"/>.</returns>
    public static PortList? Read(ImmutableArray<string> values, List<Refusal> refusals)
    {
        var ports = new List<PublishedPort>();
        foreach (var text in values)
        {
            if (PublishedPort.Parse(text) is not { } parsed)
                return Refuse($"cannot publish port '{text}'. {ExplainSyntax(text)}");
            ports.AddRange(parsed);
            if (ports.Count > MaxMappings)
                return Refuse(TooMany);
        }

        if (ports.Sum(p => p.Following + 1L) is var mentioned and > MaxMentionedPorts)
        {
            return Refuse(
                $"the port ranges have {mentioned} ports in total, but the limit is {MaxMentionedPorts}. Remove the "
                    + "ranges that overlap, or publish on fewer host addresses."
            );
        }

        var merged = PublishedPort.Merge(ports);
        if (merged.Count > PortList.MaxEntries)
            return Refuse(TooMany);
        foreach (var (index, port) in merged.Index())
        {
            if (merged.FindIndex(0, index, port.Overlaps) is >= 0 and var other)
                return Refuse($"ports {merged[other]} and {port} use the same host port. Remove one of them.");
        }

        return ports.Count == 0 ? null : PortList.Create(ports);

        PortList? Refuse(string text)
        {
            refusals.Add(new(RefusalCodes.PortInvalid, text));
            return null;
        }
    }

    /// <summary>Returns whether a runtime may bind its containers' host ports itself, as Podman and CRI-O do.</summary>
    public static bool MayBindPorts(string runtime) => runtime is not ("" or EndpointNames.Docker);

    /// <summary>Returns whether other machines reach all ports of a network's containers.</summary>
    public static bool IsExposed(NetworkSpec network) =>
        network is { HasNat: false, IsIsolated: false }
        && Policy.PolicyOption.GetValue(network) != Policy.PolicyOption.Closed;

    /// <summary>Returns whether a mapping such as <c>127.0.0.1:8080:80</c> is limited to one host address.</summary>
    public static bool NamesAddress(string mapping) =>
        mapping.AsSpan().Count(':') > 1
        && !mapping.StartsWith("0.0.0.0:", StringComparison.Ordinal)
        && !mapping.StartsWith("[::]:", StringComparison.Ordinal);

    /// <summary>Returns why the network cannot publish the ports, or null if it can.</summary>
    public static Refusal? CheckNetwork(PortList? ports, NetworkSpec? network, string runtime = "")
    {
        if (ports is null || network is null)
            return null;
        if (
            IsExposed(network)
            && ports.All.Where(p => p.HostAddress is { IsUnspecified: false }).ToList() is [var bound, ..]
        )
        {
            return new(
                RefusalCodes.PortInvalid,
                $"cannot limit port {bound} to that address: network {network.Name} does not use NAT, so other "
                    + "machines reach every port of the container. Remove the address, or close the network with "
                    + $"'ipvlanctl network update -o policy=closed {network.Name}'."
            );
        }

        if (!network.HasNat)
        {
            return new(
                RefusalCodes.PortInvalid,
                $"cannot publish port {ports.All[0]}: network {network.Name} does not use NAT. Connect directly to the "
                    + "container's address, or use a network that was created with '-o nat=on'."
            );
        }

        if (network.Internal)
        {
            return new(
                RefusalCodes.PortInvalid,
                $"cannot publish port {ports.All[0]}: network {network.Name} is internal. Publish it through a NAT "
                    + "network that was created without '--internal'."
            );
        }

        return (
            from port in ports.All
            where
                port.HostAddress is { } address
                && (RelayedPorts.IsLoopback(port) || !network.GetSubnets(address.Family).Any())
            let obstacle = port.HostAddress!.Value.IsV6 ? RelayedPorts.FindObstacle(port, network, runtime) : ""
            where obstacle is not null
            let relay = obstacle.Length > 0 ? $", and no relay is possible because {obstacle}" : ""
            select new Refusal(
                RefusalCodes.PortInvalid,
                RelayedPorts.IsLoopback(port)
                    ? $"cannot publish port {port}: the kernel cannot forward from ::1{relay}. Use 127.0.0.1."
                    : $"cannot publish port {port}: network {network.Name} has no subnet of that address family{relay}"
                        + ". Omit the host address."
            )
        ).FirstOrDefault();
    }

    /// <summary>
    /// Returns an error if another endpoint has one of the host ports, or null. A container may publish the same
    /// mapping twice, because runtimes pass its ports to each of its networks.
    /// </summary>
    /// <param name="sandbox">The path of the namespace that the new endpoint joins.</param>
    /// <param name="others">The other endpoints on this host.</param>
    public static Refusal? FindConflict(PortList ports, string sandbox, IEnumerable<EndpointState> others) =>
        (
            from overlap in FindOverlaps(ports, others.Where(e => e.IsJoined), e => e.Spec.Published)
            where overlap.Port != overlap.Taken || overlap.Owner.Sandbox!.Path != sandbox
            select new Refusal(
                RefusalCodes.PortInUse,
                $"cannot publish port {overlap.Port}: {DescribeOwner(overlap.Owner)} already publishes "
                    + $"{overlap.Taken}. Use another host port, or remove that endpoint."
            )
        ).FirstOrDefault();

    /// <summary>Returns the ports that overlap none of the joined endpoints' ports.</summary>
    public static PortList ExceptPublished(PortList ports, IEnumerable<EndpointState> endpoints)
    {
        var overlaps = FindOverlaps(ports, endpoints.Where(e => e.IsJoined), e => e.Spec.Published);
        return new([.. ports.All.Except(overlaps.Select(o => o.Port))]);
    }

    /// <summary>Pairs each port with the owners' ports that overlap it.</summary>
    internal static IEnumerable<(PublishedPort Port, PublishedPort Taken, T Owner)> FindOverlaps<T>(
        PortList ports,
        IEnumerable<T> owners,
        Func<T, PortList?> getPorts
    )
    {
        var singles = ports.All.Where(p => p.Following == 0).ToLookup(p => p.HostPort);
        var ranges = ports.All.RemoveAll(p => p.Following == 0);
        return from owner in owners
            from taken in getPorts(owner)?.All ?? []
            from port in taken.Following == 0 ? singles[taken.HostPort].Concat(ranges) : ports.All
            where port.Overlaps(taken)
            select (port, taken, owner);
    }

    /// <summary>Returns an error if a port would divert the daemon's own traffic, or null.</summary>
    public static Refusal? FindOwnPort(PortList ports, IEnumerable<PublishedPort> own) =>
        (
            from taken in own
            from port in ports.All
            where port.Overlaps(taken)
            select new Refusal(
                RefusalCodes.PortInUse,
                $"cannot publish port {port}: ipvland itself uses port {taken.HostPort}. Use another host port."
            )
        ).FirstOrDefault();

    /// <summary>Names an endpoint, together with its pod or container if that is known.</summary>
    public static string DescribeOwner(EndpointState endpoint) =>
        endpoint.Names switch
        {
            { Pod.Length: > 0 } names => $"pod {names.QualifiedPod} (endpoint {endpoint.Name})",
            { Container.Length: > 0 } names => $"container {names.Container} (endpoint {endpoint.Name})",
            _ => $"endpoint {endpoint.Name}",
        };

    /// <summary>Explains the part of the syntax that an invalid port violates.</summary>
    private static string ExplainSyntax(string text) =>
        text.Split('/') switch
        {
            [var ports, not ("tcp" or "udp")] when PublishedPort.Parse(ports) is not null =>
                "The protocol must be 'tcp' or 'udp', in lower case.",
            [var ports, ..]
                when ports.Split(':') is [_, .., var hostPort, var port]
                    && PublishedPort.Parse($"{hostPort}:{port}") is not null
                    && PublishedPort.Parse(ports) is null =>
                "The host address must be an IPv4 address or an IPv6 address in brackets, as in 127.0.0.1:8080:80 or "
                    + "[2001:db8::1]:8080:80.",
            _ => "Use [ADDRESS:]HOST_PORT:PORT[/tcp|/udp], as in 8080:80, with ports from 1 to 65535. The host port is "
                + "required, and port ranges must have the same length.",
        };
}

/// <summary>
/// Explains that <c>docker run -p</c> has no effect on a network without NAT, and where to reach the container instead.
/// </summary>
public static class PublishedPorts
{
    /// <returns>The notice, or null if no ports were requested.</returns>
    public static string? GetNotice(EndpointState endpoint) => GetNotice(endpoint.Ports, endpoint.Addresses);

    /// <param name="ports">See <see cref="EndpointCreated.Ports"/>.</param>
    public static string? GetNotice(string ports, ImmutableArray<InterfaceAddress> addresses) =>
        ports.Length == 0
            ? null
            : $"-p {ports} has no effect on this network. Connect directly to the container's own ports at "
                + $"{string.Join(" or ", addresses.Select(a => a.Address))}.";
}
