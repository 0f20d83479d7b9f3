using System.Collections.Concurrent;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Finds the addresses that local containers added to their own links, as keepalived does, so that they are not
/// allocated. The kernel allows an address only once per parent, and such links do not receive the host's LAN probes.
/// </summary>
/// <remarks>
/// A search reads every container, so an ordinary join does not wait for one. It is repeated after a search if the
/// kernel refuses its address. Docker configures the link itself and cannot retry, so its allocations always search.
/// </remarks>
internal sealed class AddedAddresses(NodeContext node, NetlinkWorkerPool netlink)
{
    /// <summary>How long addresses that were found are skipped without another search.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private readonly SharedRuns<(NetworkId, bool IsExhaustive)> _searches = new();

    /// <summary>The endpoints at each parent's last search. Later searches cover their namespaces anyway.</summary>
    private readonly ConcurrentDictionary<LinkName, SortedMap<EndpointId, EndpointState>> _searched = [];

    /// <summary>Returns the addresses that the last search found, each with a description of its holder.</summary>
    /// <param name="except">An endpoint whose own link is ignored, or null.</param>
    public static ImmutableDictionary<Ip, string> GetHolders(
        ReadModels models,
        NetworkId network,
        EndpointId? except = null
    )
    {
        if (models.AddedAddresses.Current.GetValueOrDefault(network) is not { } last)
            return [];
        var ownAlias = except is { } endpoint ? Ownership.SlaveAlias(network, endpoint) : null;
        return last
            .Addresses.Where(found => found.Link.Alias != ownAlias)
            .DistinctBy(found => found.Address)
            .ToImmutableDictionary(found => found.Address, found => Describe(found.Link, models));
    }

    /// <summary>Sends a join, and repeats it after a search if the kernel refuses one of its addresses.</summary>
    /// <param name="newId">Creates the ID for the second attempt, because a failed join uses up its ID.</param>
    public async Task<Result<T>> Join<T>(Join join, Func<Join, Task<Result<T>>> send, Func<Guid> newId)
        where T : notnull
    {
        if (
            join.Spec.Mac is not null // The kernel does not refuse a duplicate address on a macvlan link.
            || (
                node.ReadModels.AddedAddresses.Current.GetValueOrDefault(join.Network) is { } last
                && (
                    node.Clock.GetElapsedTime(last.At) > MaxAge
                    || last.Addresses.Any(a => join.RequestedAddresses.Contains(Prefix.Single(a.Address)))
                )
            )
        )
        {
            await Search(join.Network);
        }

        var result = await send(join);
        if (result.Refusal is not AddressTaken)
            return result;
        await Search(join.Network, isExhaustive: true);
        return await send(join with { Endpoint = EndpointId.From(newId()) });
    }

    /// <summary>Searches if another IPAM driver chose an address. A reserved one has been checked already.</summary>
    public Task SearchIfUnreserved(Create create) =>
        node.View.Current.Networks.GetValueOrDefault(create.Network) is { } state
        && new[] { create.Ip4, create.Ip6 }.OfType<Ip>().Any(a => state.FindHolder(a) is null)
            ? Search(create.Network)
            : Task.CompletedTask;

    /// <summary>Completes after a search that started after this call. Concurrent callers share one.</summary>
    /// <param name="isExhaustive">See <see cref="AddressSearch.IsExhaustive"/>.</param>
    public Task Search(NetworkId network, bool isExhaustive = false) =>
        _searches.Run((network, isExhaustive), () => SearchNow(network, isExhaustive));

    private async Task SearchNow(NetworkId network, bool isExhaustive)
    {
        var view = node.View.Current;
        if (view.Networks.GetValueOrDefault(network) is not { Parent: { } parent } state)
            return;
        var searched = _searched.GetValueOrDefault(parent.Name, SortedMap<EndpointId, EndpointState>.Empty);
        var sandboxes =
            from id in view.Endpoints.ChangedSince(searched)
            let endpoint = view.Endpoints.GetValueOrDefault(id)
            where endpoint is { IsJoined: true, IsHandedOver: false }
            where view.Networks.GetValueOrDefault(endpoint.Network)?.Parent?.Name == parent.Name
            select endpoint.Sandbox!;
        var link = parent.Made == ParentKind.Container ? (LinkName?)null : parent.Name;
        var search = new AddressSearch(link, a => IsFree(a, state), sandboxes) { IsExhaustive = isExhaustive };
        try
        {
            Record(network, await netlink.FindAddresses(search));
            if (_searched.Count > view.Networks.Count) // Some parents are no longer used.
                _searched.Clear();
            _searched[parent.Name] = view.Endpoints;
        }
        catch (Exception e) when (e is IOException or AskTimeoutException)
        {
            // Allocate unchecked. The kernel still refuses a duplicate, and the caller reports that.
        }
    }

    /// <summary>Omits addresses that were allocated during the search, and drops empty results.</summary>
    private void Record(NetworkId network, ImmutableArray<LinkAddress> found)
    {
        var networks = node.View.Current.Networks;
        found = networks.TryGetValue(network, out var state) ? found.RemoveAll(f => !IsFree(f.Address, state)) : [];
        node.Writers.AddedAddresses.Update(all =>
            found.IsEmpty
                ? all.Remove(network)
                : all.RemoveRange(all.Keys.Where(id => !networks.ContainsKey(id)))
                    .SetItem(network, new(found, node.Clock.GetTimestamp()))
        );
    }

    private static bool IsFree(Ip address, HostNetworkState state) =>
        state.Spec is { } spec
        && (spec.FindSubnet(address) is not null || (spec.UsesDhcp && address is { IsV4: true, IsLoopback: false }))
        && state.FindHolder(address) is null;

    private static string Describe(ObservedLink link, ReadModels models) =>
        Ownership.IsSlaveAlias(link.Alias, out _, out var id)
        && models.View.Current.Endpoints.TryGetValue(id, out var endpoint)
            ? $"container {endpoint.Names.GetDisplayName(endpoint.Name)}, which added it to its link {link.Name}"
            : $"the {link.Kind} link {link.Name} of another container on this host";
}
