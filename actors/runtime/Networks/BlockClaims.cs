using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Claims blocks of addresses from the registry, and releases those that this host has given up.</summary>
/// <param name="probe">Finds out which addresses of a new block are in use.</param>
/// <param name="onBlockReceived">Runs after each block that was granted.</param>
internal sealed class BlockClaims(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    AddressProbe probe,
    Action onBlockReceived
)
{
    private static readonly TimeSpan RegistryTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Claims in progress and the callbacks waiting for each.</summary>
    private readonly Dictionary<BlockNeed, List<Action<Refusal?>>> _pending = [];

    public bool HasPending => _pending.Count > 0;

    /// <summary>
    /// The reason this host cannot surrender its blocks now, or null. A pending claim could be granted after the host
    /// has reported that it owns no blocks.
    /// </summary>
    public Refusal? SurrenderRefusal =>
        !HasPending
            ? null
            : new(
                RefusalCodes.NetworkInUse,
                $"host {node.Host} is claiming an address block in this network for an endpoint. Retry in a few "
                    + "seconds."
            );

    public bool IsPending(BlockNeed need) => _pending.ContainsKey(need);

    /// <summary>Claims a block. Concurrent callers with the same need share one claim.</summary>
    /// <param name="callback">Called with null once this host owns the block, or with the refusal.</param>
    public void Claim(BlockNeed need, Action<Refusal?> callback)
    {
        if (_pending.TryGetValue(need, out var callbacks))
        {
            callbacks.Add(callback);
            return;
        }

        _pending[need] = [callback];
        var request = new ClaimBlockRequest(
            node.Now(),
            network.Id,
            need.Subnet,
            need.RequestedAddress,
            network.PendingState.LastEpoch
        );
        var sentAt = node.Clock.GetTimestamp();
        network.ContinueWith(
            services.Registry.Ask<object>(request, RegistryTimeout),
            reply =>
            {
                if (node.Clock.GetElapsedTime(sentAt) < BlockCooldown.ReplyLifetime)
                    OnReply(need, reply);
                else // The block may have been reassigned since.
                    Complete(need, Unreachable("the reply arrived too late"));
            },
            e => Complete(need, Unreachable(e.Message))
        );
    }

    /// <summary>
    /// Releases blocks without waiting for a reply. If the message is lost, the next catalogue still lists the blocks
    /// and they are released again.
    /// </summary>
    public void Release(ImmutableArray<Claim> claims)
    {
        foreach (var chunk in claims.Chunk(ReleaseBlocksRequest.MaxClaims))
        {
            network.Log.Info(
                "releasing {Count} blocks of network {Network}, from {First} to {Last}",
                chunk.Length,
                network.State.Spec?.Name,
                chunk[0].Block,
                chunk[^1].Block
            );
            services.Registry.Tell(new ReleaseBlocksRequest(node.Now(), network.Id, [.. chunk]), ActorRefs.Nobody);
        }
    }

    /// <summary>Fails all pending claims when the network actor stops.</summary>
    public void FailPending()
    {
        foreach (var need in _pending.Keys.ToList())
            Complete(need, FailureReplies.Interrupted);
    }

    private void OnReply(BlockNeed need, object reply)
    {
        switch (reply)
        {
            case BlockGranted granted:
                node.CrashPoint("endpoint-join.granted");
                probe.FindInUse(
                    granted,
                    need.RequestedAddress,
                    inUse => network.PersistAsBatch(() => PersistBlock(need, granted, inUse)),
                    refusal => Complete(need, refusal)
                );
                break;
            case RegistryRefused refused:
                Complete(need, refused.Reason);
                break;
            default:
                Complete(need, Unreachable($"unexpected {reply.GetType().Name}"));
                break;
        }
    }

    private void PersistBlock(BlockNeed need, BlockGranted granted, ImmutableDictionary<Ip, string> inUse)
    {
        var receive = new ReceiveBlock(node.Now(), granted.Block, granted.Epoch);
        if (!network.Decide(receive, refusal => OnBlockPersisted(need, granted, refusal)))
            return;
        probe.ReserveInUse(inUse, granted.PreviousOwner);
        Complete(need, null); // Waiting allocations join the same journal batch.
    }

    private void OnBlockPersisted(BlockNeed need, BlockGranted granted, Refusal? refusal)
    {
        if (refusal is not null)
            Complete(need, refusal);
        onBlockReceived();
        if (refusal is null && network.PendingState.Spec is { IsRouted: true })
            services.Reconciler.Tell(new OwnRoute(DesiredKernel.GetUnreachableRoute(granted.Block)));
    }

    private void Complete(BlockNeed need, Refusal? refusal)
    {
        if (!_pending.Remove(need, out var callbacks))
            return;
        foreach (var callback in callbacks)
            callback(refusal);
    }

    private static Refusal Unreachable(string reason) =>
        new(
            RefusalCodes.RegistryUnreachable,
            "this host has no free addresses, and its request to the registry timed out after "
                + $"{RegistryTimeout.TotalSeconds} s ({reason}). Check 'ipvlanctl cluster status', then retry."
        );
}
