using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Serialization;

namespace IpvlanActors.Client;

/// <summary>Reads a network. The reply is a <see cref="NetworkDetail"/>.</summary>
/// <param name="Network">A network name, ID or unique ID prefix.</param>
public sealed record GetNetwork(string Network) : IpvlanRequest, IRequest<NetworkDetail>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<NetworkDetail>> IRequest<NetworkDetail>.Prepare() =>
        async r => FromWire.Detail(await Read(r, Network));

    internal static async Task<Wire.NetworkDetail> Read(Requester r, string network) =>
        r.Require((await r.SendQuery(new() { Network = new() { Network = network } })).Network);
}

/// <summary>Reads a network's definition. The reply is a <see cref="CreateNetwork"/>.</summary>
/// <param name="Network">A network name, ID or unique ID prefix.</param>
public sealed record ExportNetwork(string Network) : IpvlanRequest, IRequest<CreateNetwork>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<CreateNetwork>> IRequest<CreateNetwork>.Prepare() => Run;

    private async Task<CreateNetwork> Run(Requester r)
    {
        var reply = await GetNetwork.Read(r, Network);
        var detail = FromWire.Detail(reply);
        return new(reply.ExportName.Length > 0 ? reply.ExportName : detail.Network.Name)
        {
            Traceparent = "",
            Subnets = [.. detail.Subnets.Select(s => s.Prefix)],
            Gateways = [.. detail.Subnets.Select(s => s.Gateway).Where(g => g.Length > 0).Distinct()],
            IpRanges = [.. detail.Subnets.Select(s => s.IpRange).Where(range => range.Length > 0)],
            AuxAddresses = detail.Subnets.SelectMany(s => s.AuxAddresses).ToDictionary(StringComparer.Ordinal),
            Internal = detail.Internal,
            Ipv4 =
                detail.Subnets.Any(s => !s.Prefix.Contains(':', StringComparison.Ordinal))
                || detail.Options.GetValueOrDefault("addresses") == "dhcp",
            Options = detail.Options,
            Labels = detail.Labels.Where(l => !IsUsageLabel(l.Key)).ToDictionary(StringComparer.Ordinal),
        };
    }

    /// <summary>Matches the labels that record which container runtimes share a network.</summary>
    private static bool IsUsageLabel(string key) =>
        key == "ipvland.released-by"
        || key.StartsWith("ipvland.user.", StringComparison.Ordinal)
        || key.StartsWith("ipvland.docker.", StringComparison.Ordinal);
}

/// <summary>Reads an endpoint. The reply is an <see cref="EndpointInfo"/>.</summary>
/// <param name="Endpoint">An endpoint name or ID.</param>
public sealed record GetEndpoint(string Endpoint) : IpvlanRequest, IRequest<EndpointInfo>
{
    /// <summary>The name or ID of the endpoint's host, or empty to find that host by the endpoint.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<EndpointInfo>> IRequest<EndpointInfo>.Prepare() =>
        async r => r.ReadEndpoint(await r.SendQuery(new() { Endpoint = ToWire.FindEndpoint(Endpoint) }));
}

/// <summary>Lists the networks. The reply is a read-only list of <see cref="NetworkInfo"/>.</summary>
public sealed record ListNetworks : IpvlanRequest, IRequest<IReadOnlyList<NetworkInfo>>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<IReadOnlyList<NetworkInfo>>> IRequest<IReadOnlyList<NetworkInfo>>.Prepare() =>
        r => r.List<NetworkInfo>(ItemKind.Network);
}

/// <summary>Lists one host's endpoints. The reply is a read-only list of <see cref="EndpointInfo"/>.</summary>
/// <param name="Network">The network to filter by, or empty for all networks.</param>
public sealed record ListEndpoints(string Network = "") : IpvlanRequest, IRequest<IReadOnlyList<EndpointInfo>>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<IReadOnlyList<EndpointInfo>>> IRequest<IReadOnlyList<EndpointInfo>>.Prepare() =>
        r => r.List<EndpointInfo>(ItemKind.Endpoint, Network);
}

/// <summary>Lists the address blocks. The reply is a read-only list of <see cref="BlockInfo"/>.</summary>
/// <param name="Network">The network to filter by, or empty for all networks.</param>
public sealed record ListBlocks(string Network = "") : IpvlanRequest, IRequest<IReadOnlyList<BlockInfo>>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<IReadOnlyList<BlockInfo>>> IRequest<IReadOnlyList<BlockInfo>>.Prepare() =>
        r => r.List<BlockInfo>(ItemKind.Block, Network);
}

/// <summary>Lists one host's routes. The reply is a read-only list of <see cref="RouteInfo"/>.</summary>
/// <param name="Network">The network to filter by, or empty for all networks.</param>
public sealed record ListRoutes(string Network = "") : IpvlanRequest, IRequest<IReadOnlyList<RouteInfo>>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<IReadOnlyList<RouteInfo>>> IRequest<IReadOnlyList<RouteInfo>>.Prepare() =>
        r => r.List<RouteInfo>(ItemKind.Route, Network);
}

/// <summary>
/// Asks every host for its state of a network. The reply is a read-only list of <see cref="NetworkHostInfo"/>.
/// </summary>
/// <param name="Network">A network name, ID or unique ID prefix.</param>
public sealed record ListNetworkHosts(string Network) : IpvlanRequest, IRequest<IReadOnlyList<NetworkHostInfo>>
{
    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<IReadOnlyList<NetworkHostInfo>>> IRequest<IReadOnlyList<NetworkHostInfo>>.Prepare() => Run;

    private async Task<IReadOnlyList<NetworkHostInfo>> Run(Requester r)
    {
        var reply = await r.SendSlowQuery(new() { NetworkHosts = new() { Network = Network } });
        return new MessageList<NetworkHostInfo>([.. r.Require(reply.NetworkHosts).Hosts.Select(FromWire.NetworkHost)]);
    }
}

/// <summary>Lists the endpoints of all hosts. The reply is a <see cref="ClusterEndpoints"/>.</summary>
/// <param name="Network">The network to filter by, or empty for all networks.</param>
public sealed record ListAllEndpoints(string Network = "") : IpvlanRequest, IRequest<ClusterEndpoints>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<ClusterEndpoints>> IRequest<ClusterEndpoints>.Prepare() => Run;

    private async Task<ClusterEndpoints> Run(Requester r)
    {
        var (endpoints, warnings, after) = (new List<ClusterEndpoint>(), new List<string>(), "");
        do
        {
            var request = new Wire.Request
            {
                Directory = new() { Network = Network, After = after },
            };
            var page = r.Require((await r.SendQuery(request)).Directory);
            endpoints.AddRange(page.Endpoints.Select(FromWire.ClusterEndpoint));
            warnings.AddRange(page.Warnings);
            after = page.Next;
        } while (after.Length > 0);
        return new() { Endpoints = endpoints, Warnings = warnings };
    }
}

/// <summary>
/// Finds the endpoints that have or had an address or a name, on any host. The reply is a <see cref="WhoisReport"/>.
/// </summary>
/// <param name="AddressOrName">
/// An address, a CIDR prefix, a name, or at least 12 digits of a container or endpoint ID.
/// </param>
public sealed record Whois(string AddressOrName) : IpvlanRequest, IRequest<WhoisReport>
{
    /// <summary>Selects only the endpoints that existed at this time.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>Extends <see cref="At"/> to the period that ends at this time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The maximum number of entries, 100 by default. About 250 fit in one response.</summary>
    public int? Limit { get; init; }

    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<WhoisReport>> IRequest<WhoisReport>.Prepare() => Run;

    private async Task<WhoisReport> Run(Requester r)
    {
        var whois = new Wire.Whois { Text = AddressOrName };
        if (At is { } time)
            whois.AtMs = time.ToUnixTimeMilliseconds();
        if (Until is { } end)
            whois.UntilMs = end.ToUnixTimeMilliseconds();
        if (Limit is { } max)
            whois.Limit = max;
        return FromWire.Whois(r.Require((await r.SendSlowQuery(new() { Whois = whois })).Whois));
    }
}

/// <summary>Reads a host's view of the cluster. The reply is a <see cref="ClusterInfo"/>.</summary>
public sealed record GetCluster : IpvlanRequest, IRequest<ClusterInfo>
{
    /// <summary>The name or ID of the host whose view is returned, or empty for the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<ClusterInfo>> IRequest<ClusterInfo>.Prepare() => Run;

    private static async Task<ClusterInfo> Run(Requester r)
    {
        var view = r.Require((await r.SendQuery(new() { Cluster = new() })).Cluster);
        return new()
        {
            Self = FromWire.Node(r.Require(view.Self), ""),
            Registry = view.Registry,
            Hosts = await r.List<HostInfo>(ItemKind.Host),
        };
    }
}

/// <summary>
/// Reads one batch of a host's state changes and untyped events. The reply is a <see cref="News"/>, which may be empty.
/// To follow the host, repeat the request with <see cref="News.Next"/>.
/// </summary>
public sealed record GetNews(FollowFrom From) : IpvlanRequest, IRequest<News>
{
    /// <summary>How long to wait for a change, up to 30 s. Keep it shorter than the client's timeout.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>The name or ID of the host to read from. Required for events.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<News>> IRequest<News>.Prepare() =>
        async r =>
        {
            LongPoller.Validate(From, r.Host);
            var reply = await r.SendQuery(ToWire.Convert(From, Wait), Wait + Requester.QueryTimeout);
            return FromWire.News(r.Require(reply.News), From);
        };
}
