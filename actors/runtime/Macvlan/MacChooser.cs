using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Gives each macvlan endpoint a MAC address that no other endpoint in the cluster has. Thread-safe.</summary>
/// <remarks>
/// Each host's journal is the authority for its own endpoints. The directory and the <see cref="MacClaims"/> only name
/// the hosts to ask. A join holds an address on its own host before it claims it from the registry's host, so the later
/// of two claimants finds the earlier.
/// </remarks>
internal sealed class MacChooser
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BusyDelay = TimeSpan.FromMilliseconds(50);

    private readonly CommandContext _context;
    private readonly MacClaims _claims = new();

    /// <param name="isHeld">Returns whether a join in progress on this host holds an address.</param>
    public MacChooser(CommandContext context, Func<string, bool> isHeld)
    {
        _context = context;
        context.Node.Queries.Register<MacQuery, MacReply>(
            async (query, _) =>
                query.Claimant is { } host
                    ? new MacReply("", Claim(query.Mac, host))
                    : new MacReply(isHeld(query.Mac) ? "a starting container" : await FindHolder(query.Mac) ?? "", [])
        );
    }

    private ReadModels Models => _context.Models;

    private TimeSpan Now => _context.Node.Clock.GetElapsedTime(0);

    /// <param name="name">The endpoint's name. An existing endpoint with that name keeps its address.</param>
    /// <param name="tryHold">Replaces the address that the join holds, unless another join holds the new one.</param>
    /// <returns>The address, which is null on an ipvlan network, or a refusal.</returns>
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
            var parent = network.Parent is { } link ? Models.Kernel.Current.Observed.Link(link.Name) : null;
            if (MacRules.Check(text, spec, parent) is { } invalid)
                return (null, invalid);
            request = request with { Fixed = MacAddresses.Normalize(text) };
        }

        var id = network.FindHolderByName(name) ?? request.Endpoint;
        if (request.MustBeNew && id != request.Endpoint)
            await RemoveIfDead(request.Network, id);
        if (_context.FindEndpoint(id) is not { Spec.Mac: { } kept })
            return await ChooseNew(request, network, tryHold);
        if ((request.Fixed ?? kept) == kept)
            return (kept, null);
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

        var cluster = Models.Catalogue.Current.Cluster;
        foreach (var mac in MacRules.GetCandidates(request, network, cluster, _context.Node.Host))
        {
            var holder =
                !tryHold(mac) ? "a starting container on this host. Use another address"
                : await FindHolder(mac) is { } local ? $"{local} on this host. Remove it, or use another address"
                : await FindRemoteHolder(mac);
            if (holder is null)
                return (mac, null);
            tryHold(null);
            if (request.Fixed is not null)
                return (null, new MacTaken($"MAC address {mac} is in use by {holder}."));
        }

        return (MacRules.GetUnique(request.Endpoint, network.Spec!), null);
    }

    /// <summary>Describes the local endpoint that has the address, or returns null.</summary>
    private async Task<string?> FindHolder(string mac)
    {
        if (Models.View.Current.Endpoints.Values.FirstOrDefault(e => e.Spec.Mac == mac) is not { } holder)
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
        var listed = Models.Directory.Current.FindByMac(mac).Select(e => e.Host);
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
