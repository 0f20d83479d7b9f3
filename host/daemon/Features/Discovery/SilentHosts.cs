using IpvlanActors.Netlink.ServiceAddresses;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>
/// Distinguishes a host that is down from one whose daemon is, in L2 networks. They have no next hops to monitor, so
/// the containers of an unreachable host are probed instead.
/// </summary>
internal static class SilentHosts
{
    private const int MaxContainersPerHost = 3;
    private const int Rounds = 4;

    private static readonly TimeSpan RoundDuration = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns the containers to probe, by parent link.</summary>
    public static ILookup<LinkName, DirectoryEntry> SelectTargets(
        IEnumerable<DirectoryEntry> endpoints,
        IClusterModels models
    ) =>
        (
            from endpoint in endpoints
            where models.IsHostStale(endpoint.Host) && !endpoint.Addresses.IsEmpty
            let network = models.View.Current.Networks.GetValueOrDefault(endpoint.Network)
            where network is { Spec: { Mode: IpvlanMode.L2, IsIsolated: false, Parents.InContainer: false } }
            where network.Parent is not null
            group (network.Parent!.Name, Endpoint: endpoint) by endpoint.Host into host
            from target in host.Take(MaxContainersPerHost)
            select target
        ).ToLookup(target => target.Name, target => target.Endpoint);

    /// <summary>Returns the hosts of which no container replies.</summary>
    public static async Task<HashSet<HostId>> Find(ILookup<LinkName, DirectoryEntry> targets, CancellationToken stop)
    {
        var silent = targets.SelectMany(endpoints => endpoints, (_, endpoint) => endpoint.Host).ToHashSet();
        foreach (var endpoints in targets)
        {
            using var probe = new ServiceProbe(endpoints.Key, IpFamily.V4);
            for (var round = 0; round < Rounds && endpoints.Any(e => silent.Contains(e.Host)); round++)
            {
                foreach (var endpoint in endpoints.Where(e => silent.Contains(e.Host)))
                    probe.Send(new(endpoint.Addresses[0].Address));
                await Task.Delay(RoundDuration, stop);
                var replies = probe.Collect().Select(reply => reply.Address).ToHashSet();
                silent.ExceptWith(endpoints.Where(e => replies.Contains(e.Addresses[0].Address)).Select(e => e.Host));
            }
        }

        return silent;
    }
}
