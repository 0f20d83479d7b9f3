using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Gives each macvlan endpoint a MAC address that no other endpoint in its segment has. Thread-safe.</summary>
/// <remarks>
/// Each host's journal is the authority for its own endpoints. The directory and the <see cref="MacClaims"/> only name
/// the hosts to ask, and a reachable host whose feed is not current is always asked. A join holds an address on its own
/// host before it claims it from the registry's host, so the later of two claimants finds the earlier. A NAT network is
/// a segment of its own on each host, so a fixed address there needs no other host.
/// </remarks>
internal sealed class MacChooser
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RegistrationTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BusyDelay = TimeSpan.FromMilliseconds(50);

    private readonly CommandContext _context;
    private readonly MacClaims _claims = new();
    private readonly Task _registrationDeadline = Task.Delay(RegistrationTimeout);

    /// <param name="getClaims">Returns the claims of the joins in progress on this host.</param>
    public MacChooser(CommandContext context, Func<JoinClaim[]> getClaims)
    {
        _context = context;
        context.Node.Queries.Register<MacQuery, MacReply>(
            async (query, _) =>
                query.Claimant is { } host
                    ? new MacReply("", [.. Claim(query.Mac, host).Union(FindListed(query)).Where(IsReachable)])
                    : new MacReply(IsHeld(query) ? "a starting container" : await FindHolder(query) ?? "", [])
        );

        bool IsHeld(MacQuery query) => getClaims().Any(c => c.Mac == query.Mac && Concerns(query, c.Network));
    }

    private ReadModels Models => _context.Models;

    private TimeSpan Now => _context.Node.Clock.GetElapsedTime(0);

    /// <inheritdoc cref="MacRules.ShareSegment"/>
    public static bool ShareSegment(NetworkId first, NetworkId second, ReadModels models) =>
        MacRules.ShareSegment(
            models.View.Current.Networks.GetValueOrDefault(first),
            models.View.Current.Networks.GetValueOrDefault(second),
            models.Kernel.Current.Observed
        );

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
        if (request.ReplacesTemporary)
            return ((await ChooseNew(request, network, tryHold)).Mac, null);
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

        var isLocal = network.Spec!.HasNat;
        if (!isLocal && await WaitForCluster() is { } unconfirmed)
            return (null, unconfirmed);
        var cluster = Models.Catalogue.Current.Cluster;
        foreach (var mac in MacRules.GetCandidates(request, network, cluster, _context.Node.Host))
        {
            var query = new MacQuery(mac, Claimant: null) { Network = request.Network };
            var holder =
                !tryHold(mac) ? "a starting container on this host. Use another address"
                : await FindHolder(query) is { } local ? $"{local} on this host. Remove it, or use another address"
                : isLocal ? null
                : await FindRemoteHolder(query);
            if (holder is null)
                return (mac, null);
            tryHold(null);
            if (request.Fixed is not null)
                return (null, new MacTaken($"MAC address {mac} is in use by {holder}."));
        }

        return (MacRules.GetUnique(request.Endpoint, network.Spec!), null);
    }

    /// <summary>
    /// Waits until a host that has just started has reached the registry, or has tried for long enough. Until then,
    /// it knows neither the other hosts nor their new containers.
    /// </summary>
    private async Task<Refusal?> WaitForCluster()
    {
        if (!Models.View.Current.Host.HasHadPeers)
            return null;
        await Models.Confirmation.Current;
        await Models.WaitUntil(
            () => Models.Registration.Current is { IsPending: false, IsUnanswered: false },
            _registrationDeadline
        );
        return Models.Registration.Current.IsAwaitingConfirmation ? Models.Fence : null;
    }

    /// <summary>Returns whether a network is in the query's segment. Version 1.2 asks about the whole LAN.</summary>
    private bool Concerns(MacQuery query, NetworkId network) =>
        query.Network is { } asked
            ? ShareSegment(asked, network, Models)
            : Models.GetSpec(network) is not { HasNat: true };

    private bool IsReachable(HostId host) => !Models.IsHostStale(host);

    private IEnumerable<HostId> FindListed(MacQuery query) =>
        Models
            .Directory.Current.FindByMac(query.Mac)
            .Where(e => Concerns(query, e.Network) && !Models.IsHostForgotten(e.Host))
            .Select(e => e.Host);

    /// <summary>Describes the local endpoint that has the address in the query's segment, or returns null.</summary>
    private async Task<string?> FindHolder(MacQuery query)
    {
        var view = Models.View.Current;
        var holder =
            query.Network is { } network && Models.GetSpec(network) is { HasNat: true } spec
                ? view.GetEndpoints(network).FirstOrDefault(e => e.GetMac(spec) == query.Mac)
                : view.Endpoints.Values.FirstOrDefault(e => e.Spec.Mac == query.Mac && Concerns(query, e.Network));
        if (holder is null)
            return null;
        await RemoveIfDead(holder.Network, holder.Endpoint);
        return _context.FindEndpoint(holder.Endpoint) is null
            ? null
            : $"endpoint {holder.Names.GetDisplayName(holder.Name)}";
    }

    /// <summary>Describes another host's use of the address, with advice, or returns null.</summary>
    private async Task<string?> FindRemoteHolder(MacQuery query)
    {
        var (self, cluster) = (_context.Node.Host, Models.Cluster.Current);
        var leader = cluster.IsRegistryHere
            ? self
            : cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host;

        // Containers must start without the registry too. A duplicate then becomes a health condition.
        var claim = query with { Claimant = self };
        var claimed = leader is { } host && !Models.IsRegistryDown ? await Ask(host, claim) : null;
        var likely = FindListed(query).Union(claimed?.Claimants ?? []).ToHashSet();
        var unknown = cluster
            .Members.Select(m => m.Host)
            .OfType<HostId>()
            .Where(h => IsReachable(h) && !DirectoryListing.IsCurrent(h, Models));
        List<HostId> others = [.. likely.Union(unknown).Where(h => h != self)];
        foreach (var (other, reply) in others.Zip(await Task.WhenAll(others.Select(h => Ask(h, query)))))
        {
            var name = _context.Node.Queries.GetName(other);
            if (reply is null && likely.Contains(other))
                return $"host {name}, which is unreachable. If it is gone, run 'ipvlanctl cluster forget {name}'";
            if (reply is { Holder.Length: > 0 })
                return $"{reply.Holder} on host {name}. Remove it, or use another address";
        }

        return null;
    }

    private async Task<MacReply?> Ask(HostId host, MacQuery query)
    {
        for (var start = Now; IsReachable(host); await Task.Delay(BusyDelay))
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
