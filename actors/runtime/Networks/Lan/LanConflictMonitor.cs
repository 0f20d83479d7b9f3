using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Finds devices that start to use the address of one of this host's endpoints. The host's own containers do not
/// receive its probes, so every reply indicates a conflict. Conflicts are reported, and the endpoint is left alone.
/// </summary>
internal sealed class LanConflictMonitor(HostNetworkActor network, NodeContext node, LanProbeQueue probes)
{
    // Each check probes a few addresses in turn, which limits broadcasts per host and per cluster.
    private const int MaxPerHost = 64;
    private const int MinPerHost = 4;
    private const int MaxPerCluster = 1024;

    private Ip? _lastProbed;
    private bool _isRunning;

    public bool HasConflicts => !Conflicts.IsEmpty;

    private ImmutableArray<ProbeReply> Conflicts =>
        node.ReadModels.LanConflicts.Current.GetValueOrDefault(network.Id, []);

    public async ActorTask Check()
    {
        if (_isRunning)
            return;
        _isRunning = true;
        var replies = await probes.ProbeInBackground(probes.IsEnabled ? SelectAddresses() : [], scansLocalLinks: false);
        _isRunning = false;
        if (replies is null || (replies.IsEmpty && !HasConflicts))
            return;

        foreach (var conflict in replies.Values.Except(Conflicts))
        {
            network.Log.Warning(
                "address {Address} of network {Network} is also used by {Device}",
                conflict.Address,
                network.State.Spec?.Name,
                conflict.Device
            );
        }

        node.ReadModels.LanConflicts.Update(all =>
            replies.IsEmpty
                ? all.Remove(network.Id)
                : all.SetItem(network.Id, [.. replies.Values.OrderBy(r => r.Address)])
        );
    }

    /// <summary>Returns the addresses with a known conflict, and the next allocated addresses in turn.</summary>
    private ImmutableArray<Ip> SelectAddresses()
    {
        var hosts = Math.Max(1, node.ReadModels.Catalogue.Current.Hosts.Count);
        var used = network.PendingState.Blocks.SelectMany(b => b.Value.Used.Keys).ToList();
        var next = used.OrderBy(a => a <= _lastProbed)
            .ThenBy(a => a)
            .Take(Math.Clamp(MaxPerCluster / hosts, MinPerHost, MaxPerHost))
            .ToList();
        _lastProbed = next.Count > 0 ? next[^1] : null;
        return [.. Conflicts.Select(c => c.Address).Intersect(used).Union(next)];
    }
}
