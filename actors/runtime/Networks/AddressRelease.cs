using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Releases the addresses of endpoints that were removed or whose creation failed.</summary>
internal sealed class AddressRelease(IHostNetwork network, NodeContext node, EndpointActors endpoints)
{
    private static readonly TimeSpan CooldownMargin = TimeSpan.FromMilliseconds(50);

    public async ActorTask<Result<EndpointState>> Release(EndpointEnded ended)
    {
        endpoints.Stop(ended.Endpoint);
        var identity = ended.Result.Refusal is null ? ContainerIdentity.Of(ended.Result.Value) : null;
        var refusal = await network.Execute(new ReleaseAddresses(node.Now(), ended.Endpoint) { Identity = identity });
        node.CrashPoint("endpoint-rm.released");
        CheckAfterCooldown();
        return refusal ?? ended.Result;
    }

    /// <summary>
    /// Releases addresses that have no endpoint, left by a failure between journaling the allocation and journaling the
    /// endpoint. Skips allocations in progress, recognized by their endpoint actor or reservation timer.
    /// </summary>
    public void ReleaseOrphans()
    {
        if (!ReferenceEquals(network.State, network.PendingState))
            return;
        var known = node.View.Current.Endpoints;
        foreach (var (endpoint, holder) in network.State.Holders.Where(h => IsOrphan(h.Key)).ToList())
        {
            network.Log.Warning(
                "releasing orphaned addresses {Addresses}: endpoint {Name} does not exist",
                string.Join(", ", holder.Addresses),
                holder.Name
            );
            _ = network.Execute(new ReleaseAddresses(node.Now(), endpoint));
        }

        bool IsOrphan(EndpointId endpoint) =>
            !known.ContainsKey(endpoint) && !endpoints.Contains(endpoint) && !network.Timers.IsTimerActive(endpoint);
    }

    /// <summary>Schedules a check that returns a borrowed address after its cooldown, unless it is kept.</summary>
    private void CheckAfterCooldown() =>
        network.Timers.StartSingleTimer(
            nameof(CheckAfterCooldown),
            new PeriodicCheck(),
            node.AddressCooldown + CooldownMargin
        );
}
