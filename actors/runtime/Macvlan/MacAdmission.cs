using System.Collections.Concurrent;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Keeps a MAC address for an endpoint until that is journaled.</summary>
/// <param name="Mac">The address, or null on an ipvlan network.</param>
public sealed record MacReservation(string? Mac, Action? Release = null) : IDisposable
{
    public void Dispose() => Release?.Invoke();
}

/// <summary>Gives each macvlan endpoint a MAC address that no other endpoint in the cluster has. Thread-safe.</summary>
/// <remarks>
/// Each host's journal is the authority for its own endpoints. The directory and the <see cref="MacClaims"/> only name
/// the hosts to ask. A host reserves an address before it claims it, so the later of two claimants finds the earlier.
/// </remarks>
internal sealed class MacAdmission
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BusyDelay = TimeSpan.FromMilliseconds(50);

    private readonly CommandContext _context;
    private readonly ConcurrentDictionary<string, (EndpointId Endpoint, TimeSpan At)> _reserved = [];
    private readonly MacClaims _claims = new();

    public MacAdmission(CommandContext context)
    {
        _context = context;
        context.Node.Queries.Register<MacQuery, MacReply>(
            async (query, _) =>
                query.Claimant is { } host
                    ? new MacReply("", Claim(query.Mac, host))
                    : new MacReply(
                        IsReserved(query.Mac) ? "a starting container" : await FindHolder(query.Mac) ?? "",
                        []
                    )
        );
    }

    private ReadModels Models => _context.Models;

    private TimeSpan Now => _context.Node.Clock.GetElapsedTime(0);

    /// <summary>Runs a join with its MAC address.</summary>
    public async Task<Result<T>> Run<T>(Join join, Func<Join, Task<Result<T>>> work)
        where T : notnull
    {
        if (join.Spec.Mac is null && Models.GetSpec(join.Network) is not { HasOwnMacs: true })
            return await work(join);
        var existing = Models.View.Current.Networks.GetValueOrDefault(join.Network)?.FindHolderByName(join.Name);
        if (join.MustBeNew && existing is { } namesake)
            await RemoveIfDead(join.Network, namesake);
        var identity = ContainerIdentity.Of(join.Endpoint, join.Name, join.Names, join.Interface);
        var reserved = await Reserve(new(join.Network, existing ?? join.Endpoint, join.Spec.Mac, identity));
        if (reserved.Refused is { } refused)
            return refused;
        using var reservation = reserved.Value;
        return await work(join with { Spec = join.Spec with { Mac = reservation.Mac } });
    }

    public async Task<Result<MacReservation>> Reserve(MacRequest request)
    {
        if (Models.View.Current.Networks.GetValueOrDefault(request.Network) is not { Spec: { } spec } network)
            return AddressAllocator.NotAttached;
        if (request.Fixed is { } text)
        {
            var parent = network.Parent is { } link ? Models.Kernel.Current.Observed.Link(link.Name) : null;
            if (MacRules.Check(text, spec, parent) is { } invalid)
                return invalid;
            request = request with { Fixed = MacAddresses.Normalize(text) };
        }

        if (!spec.HasOwnMacs)
            return new MacReservation(Mac: null);
        if (_context.FindEndpoint(request.Endpoint) is not { Spec.Mac: { } kept } endpoint)
            return await Choose(request, network);
        return (request.Fixed ?? kept) == kept
            ? new MacReservation(kept)
            : new Refusal(
                RefusalCodes.EndpointExists,
                $"endpoint {endpoint.Name} already exists with MAC address {kept}. Remove it first."
            );
    }

    private async Task<Result<MacReservation>> Choose(MacRequest request, HostNetworkState network)
    {
        // After a reboot, the container's last endpoint still has the address that its removal would remember.
        var previous = network.Remembered.GetAddresses(request.Identity).Select(network.FindHolder);
        foreach (var endpoint in previous.OfType<EndpointId>().Distinct())
            await RemoveIfDead(request.Network, endpoint);
        network = Models.View.Current.Networks.GetValueOrDefault(request.Network) ?? network;

        var cluster = Models.Catalogue.Current.Cluster;
        foreach (var mac in MacRules.GetCandidates(request, network, cluster, _context.Node.Host))
        {
            var entry = KeyValuePair.Create(mac, (request.Endpoint, At: Now));
            var reservation = new MacReservation(mac, () => _reserved.TryRemove(entry));
            var holder =
                IsReserved(mac) || !_reserved.TryAdd(mac, entry.Value)
                    ? "a starting container on this host. Use another address"
                : await FindHolder(mac) is { } local ? $"{local} on this host. Remove it, or use another address"
                : await FindRemoteHolder(mac);
            if (holder is null)
                return reservation;
            reservation.Dispose();
            if (request.Fixed is not null)
                return new Refusal(RefusalCodes.AddressInUse, $"MAC address {mac} is in use by {holder}.");
        }

        return new MacReservation(MacRules.GetUnique(request.Endpoint, network.Spec!));
    }

    /// <summary>Drops a reservation whose caller timed out and could not release it.</summary>
    private bool IsReserved(string mac) =>
        _reserved.TryGetValue(mac, out var entry)
        && (Now - entry.At < MacClaims.Lifetime || !_reserved.TryRemove(KeyValuePair.Create(mac, entry)));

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
