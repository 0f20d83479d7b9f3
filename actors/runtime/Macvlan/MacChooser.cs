using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Gives each macvlan endpoint a MAC address that no other endpoint in the cluster has. Thread-safe.</summary>
/// <remarks>
/// Each host's journal is the authority for its own endpoints. The directory and the <see cref="MacClaims"/> only name
/// the hosts to ask. A join holds an address on its own host before it claims it from the registry's host, so the later
/// of two claimants finds the earlier. A NAT network is a segment of its own on each host, so a fixed address there
/// needs no other host.
/// </remarks>
internal sealed class MacChooser
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BusyDelay = TimeSpan.FromMilliseconds(50);

    private readonly CommandContext _context;
    private readonly MacClaims _claims = new();

    /// <param name="getClaims">Returns the claims of the joins in progress on this host.</param>
    public MacChooser(CommandContext context, Func<JoinClaim[]> getClaims)
    {
        _context = context;
        context.Node.Queries.Register<MacQuery, MacReply>(
            async (query, _) =>
                query.Claimant is { } host
                    ? new MacReply("", Claim(query.Mac, host))
                    : new MacReply(
                        IsHeld(query.Mac) ? "a starting container" : await FindHolder(query.Mac, null) ?? "",
                        []
                    )
        );

        bool IsHeld(string mac) => getClaims().Any(c => c.Mac == mac && GetSegment(c.Network) is null);
    }

    private ReadModels Models => _context.Models;

    private TimeSpan Now => _context.Node.Clock.GetElapsedTime(0);

    /// <summary>Returns the network if it has NAT, or null for the LAN. An address is unique in its segment.</summary>
    public NetworkId? GetSegment(NetworkId network) => Models.GetSpec(network) is { HasNat: true } ? network : null;

    /// <param name="name">The endpoint's name. An existing endpoint with that name keeps its address.</param>
    /// <param name="tryHold">Replaces the address that the join holds, unless another join holds the new one.</param>
    /// <returns>The address, which is null if none has to be stored, or a refusal.</returns>
    public async Task<(string? Mac, Refusal? Refusal)> Choose(
        MacRequest request,
        string name,
        Func<string?, bool> tryHold
    )
    {
        if (request.Fixed is null && Models.GetSpec(request.Network) is not { HasOwnMacs: true })
            return default;
        if (Models.View.Current.Networks.GetValueOrDefault(request.Network) is not { Spec: { } spec } network)
            return (null, AddressAllocator.NotAttached);
        if (request.Fixed is { } text)
        {
            var kernel = Models.Kernel.Current.Observed;
            var parent = network.Parent is { } link ? kernel.Link(link.Name) : null;
            if (spec.HasNat)
            {
                // 'podman network reload' requests a container's last address, which in version 1.2 was the parent's.
                if (parent is not null && MacAddresses.Normalize(text) == parent.Mac)
                    return default;
                parent = kernel.Link(PrivateLink.GetGatewayName(request.Network));
            }

            if (MacRules.Check(text, spec, parent) is { } invalid)
                return (null, invalid);
            request = request with { Fixed = MacAddresses.Normalize(text) };
        }

        var id = network.FindHolderByName(name) ?? request.Endpoint;
        if (request.MustBeNew && id != request.Endpoint)
            await RemoveIfDead(request.Network, id);
        if (_context.FindEndpoint(id) is not { } existing || existing.GetMac(spec) is not { } kept)
            return await ChooseNew(request, network, tryHold);
        if ((request.Fixed ?? kept) == kept)
            return (existing.Spec.Mac, null);
        return (
            null,
            new(
                RefusalCodes.EndpointExists,
                $"endpoint {name} already exists with MAC address {kept}. Remove it first."
            )
        );
    }

    private async Task<(string? Mac, Refusal? Refusal)> ChooseNew(
        MacRequest request,
        HostNetworkState network,
        Func<string?, bool> tryHold
    )
    {
        // After a reboot, the container's last endpoint still has the address that its removal would remember.
        var previous = network.Remembered.GetAddresses(request.Identity).Select(network.FindHolder);
        foreach (var endpoint in previous.OfType<EndpointId>().Distinct())
            await RemoveIfDead(request.Network, endpoint);
        network = Models.View.Current.Networks.GetValueOrDefault(request.Network) ?? network;

        var (cluster, segment) = (Models.Catalogue.Current.Cluster, GetSegment(request.Network));
        foreach (var mac in MacRules.GetCandidates(request, network, cluster, _context.Node.Host))
        {
            var holder =
                !tryHold(mac) ? "a starting container on this host. Use another address"
                : await FindHolder(mac, segment) is { } local
                    ? $"{local} on this host. Remove it, or use another address"
                : segment is not null ? null
                : await FindRemoteHolder(mac);
            if (holder is null)
                return (mac, null);
            tryHold(null);
            if (request.Fixed is not null)
                return (null, new MacTaken($"MAC address {mac} is in use by {holder}."));
        }

        return (MacRules.GetUnique(request.Endpoint, network.Spec!), null);
    }

    /// <summary>Describes the local endpoint that has the address in a segment, or returns null.</summary>
    private async Task<string?> FindHolder(string mac, NetworkId? segment)
    {
        var view = Models.View.Current;
        var holder = segment is { } network
            ? view.GetEndpoints(network).FirstOrDefault(e => e.GetMac(view.Networks[network].Spec!) == mac)
            : view.Endpoints.Values.FirstOrDefault(e => e.Spec.Mac == mac && GetSegment(e.Network) is null);
        if (holder is null)
            return null;
        await RemoveIfDead(holder.Network, holder.Endpoint);
        return _context.FindEndpoint(holder.Endpoint) is null
            ? null
            : $"endpoint {holder.Names.GetDisplayName(holder.Name)}";
    }

    /// <summary>Describes another host's use of the address, with advice, or returns null.</summary>
    private async Task<string?> FindRemoteHolder(string mac)
    {
        var (self, cluster) = (_context.Node.Host, Models.Cluster.Current);
        var leader = cluster.IsRegistryHere
            ? self
            : cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host;

        // Containers must start without the registry too. A duplicate then becomes a health condition.
        var claimed = leader is { } host && !Models.IsRegistryDown ? await Ask(host, new(mac, self)) : null;
        var listed = Models
            .Directory.Current.FindByMac(mac)
            .Where(e => GetSegment(e.Network) is null)
            .Select(e => e.Host);
        foreach (var other in listed.Union(claimed?.Claimants ?? []).Where(h => h != self))
        {
            var name = _context.Node.Queries.GetName(other);
            if (await Ask(other, new(mac, Claimant: null)) is not { } reply)
                return $"host {name}, which is unreachable. If it is gone, run 'ipvlanctl cluster forget {name}'";
            if (reply.Holder.Length > 0)
                return $"{reply.Holder} on host {name}. Remove it, or use another address";
        }

        return null;
    }

    private async Task<MacReply?> Ask(HostId host, MacQuery query)
    {
        for (var start = Now; host == _context.Node.Host || !Models.IsHostStale(host); await Task.Delay(BusyDelay))
        {
            var reply = await _context.Node.Queries.Ask(host, query, QueryTimeout);
            if (reply.Refusal?.Code != RefusalCodes.Busy || Now - start > QueryTimeout)
                return reply.Refusal is null ? reply.Value : null;
        }

        return null;
    }

    private ImmutableArray<HostId> Claim(string mac, HostId host)
    {
        lock (_claims)
            return _claims.Add(mac, host, Now);
    }

    private Task<Result<Done>> RemoveIfDead(NetworkId network, EndpointId endpoint) =>
        _context.AskNetwork(new RemoveIfDead(network, endpoint));
}
