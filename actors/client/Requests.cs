using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>
/// A request to create a network, with the same values as <c>ipvlanctl network create</c>. The node validates it the
/// same way for every API. The reply is a <see cref="NetworkRef"/>.
/// </summary>
/// <param name="Name">The network name, which must be unique in the cluster.</param>
public sealed record CreateNetwork(string Name) : IpvlanRequest, IRequest<NetworkRef>
{
    /// <summary>The subnets, in allocation order. If empty, a subnet is taken from a default pool.</summary>
    public IReadOnlyList<string> Subnets { get; init; } = [];

    /// <summary>The gateway addresses. Each applies to the subnet that contains it.</summary>
    public IReadOnlyList<string> Gateways { get; init; } = [];

    /// <summary>Ranges that restrict automatic allocation within their subnets.</summary>
    public IReadOnlyList<string> IpRanges { get; init; } = [];

    /// <summary>Reserved addresses by name.</summary>
    public IReadOnlyDictionary<string, string> AuxAddresses { get; init; } = new Dictionary<string, string>();

    /// <summary>Whether to isolate the network on its own link, without external connectivity.</summary>
    public bool Internal { get; init; }

    /// <summary>Whether IPv4 is enabled. If false, no subnet is taken from a default IPv4 pool either.</summary>
    public bool Ipv4 { get; init; } = true;

    /// <summary>
    /// Driver options, such as <c>parent</c>, <c>parent_in</c>, <c>ipvlan_mode</c>, <c>ipvlan_flag</c> and <c>mtu</c>.
    /// </summary>
    public IReadOnlyDictionary<string, string> Options { get; init; } = new Dictionary<string, string>();

    public IReadOnlyDictionary<string, string> Labels { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The idempotency key. Repeating a request with the same key has no further effect; reusing the key for a
    /// different request is rejected. If empty, the client generates one per call. Set it to retry safely across
    /// service restarts.
    /// </summary>
    public string Key { get; init; } = "";

    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<NetworkRef>> IRequest<NetworkRef>.Prepare()
    {
        var request = ToWire.Convert(this with { Key = ToWire.GetOrCreateKey(Key) });
        return async r => FromWire.Ref(r.Require((await r.SendIdempotent(new() { CreateNetwork = request })).Named));
    }
}

/// <summary>
/// A request to create an endpoint, allocate its addresses and join it to a namespace. Repeating it with the same name
/// and namespace, or the same key, has no effect. The reply is an <see cref="EndpointInfo"/>.
/// </summary>
/// <param name="Network">A network name, ID or unique ID prefix.</param>
/// <param name="Netns">The namespace on the target host: a path, a name under /run/netns, or <c>pid:N</c>.</param>
public sealed record JoinEndpoint(string Network, string Netns) : IpvlanRequest, IRequest<EndpointInfo>
{
    /// <summary>The name, unique per host and network. Defaults to the first 12 digits of the new ID.</summary>
    public string Name { get; init; } = "";

    /// <summary>Up to 32 further names, which several endpoints may share.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>The labels that policy rules can select, as <c>KEY=VALUE</c>.</summary>
    public IReadOnlyList<string> Labels { get; init; } = [];

    /// <summary>The IPv4 address, or empty to allocate one automatically.</summary>
    public string Ip { get; init; } = "";

    /// <summary>The IPv6 address, or empty to allocate one automatically.</summary>
    public string Ip6 { get; init; } = "";

    /// <summary>
    /// The addresses to assign, as an alternative to <see cref="Ip"/> and <see cref="Ip6"/>. Each entry is an address,
    /// one of the network's subnets (any address in it), or <c>0.0.0.0/0</c> or <c>::/0</c> (any address of that
    /// family). Defaults to one address per family.
    /// </summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary>
    /// Whether the container's default route uses this network. True overrides an existing default route, and false
    /// never adds one. If null, the network's setting applies unless the container already has a default route.
    /// </summary>
    public bool? DefaultRoute { get; init; }

    /// <summary>The container's receive limit in bits per second, or 0 for no limit.</summary>
    public long IngressRate { get; init; }

    /// <summary>The receive burst size in bits, or 0 for 250 ms of traffic at the configured rate.</summary>
    public long IngressBurst { get; init; }

    /// <summary>The container's send limit in bits per second, or 0 for no limit.</summary>
    public long EgressRate { get; init; }

    /// <summary>The send burst size in bits, or 0 for 250 ms of traffic at the configured rate.</summary>
    public long EgressBurst { get; init; }

    /// <summary>
    /// The host ports to forward to the container, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>. Requires a network
    /// with <c>nat=on</c>.
    /// </summary>
    public IReadOnlyList<string> Publish { get; init; } = [];

    /// <summary>A fixed MAC address, or empty to choose one. Requires a network with <c>link=macvlan</c>.</summary>
    public string MacAddress { get; init; } = "";

    /// <summary>The interface name inside the container.</summary>
    public string Interface { get; init; } = "eth0";

    /// <summary>
    /// The idempotency key. Repeating a request with the same key has no further effect; reusing the key for a
    /// different request is rejected. If empty, the client generates one per call. Set it to retry safely across
    /// service restarts.
    /// </summary>
    public string Key { get; init; } = "";

    /// <summary>The name or ID of the container's host. If empty, the join runs on the connected host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<EndpointInfo>> IRequest<EndpointInfo>.Prepare()
    {
        var request = ToWire.Convert(this with { Key = ToWire.GetOrCreateKey(Key) });
        return async r => r.ReadEndpoint(await r.SendIdempotent(request));
    }
}
