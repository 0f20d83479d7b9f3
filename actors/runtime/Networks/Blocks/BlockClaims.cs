using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Networks.Blocks;

/// <summary>Claims blocks of addresses from the registry, and releases those that this host has given up.</summary>
/// <param name="probe">Finds out which addresses of a new block are in use.</param>
internal sealed class BlockClaims(IHostNetwork network, NodeContext node, NetworkServices services, AddressProbe probe)
{
    private static readonly TimeSpan RegistryTimeout = TimeSpan.FromSeconds(20);

    private readonly Dictionary<BlockNeed, ActorTask<Refusal?>> _pending = [];

    public bool HasPending => _pending.Count > 0;

    /// <summary>
    /// The error that prevents releasing all address blocks while a block request is pending, or null if none is. The
    /// registry could otherwise grant a block after this host has reported that it owns none.
    /// </summary>
    public Refusal? SurrenderRefusal =>
        !HasPending
            ? null
            : new(
                RefusalCodes.NetworkInUse,
                $"host {node.Host} is requesting an address block in this network for an endpoint. Retry in a few "
                    + "seconds."
            );

    public bool IsPending(BlockNeed need) => _pending.ContainsKey(need);

    /// <summary>Requests a block. Concurrent callers for the same subnet and address share one request.</summary>
    /// <returns>Null once this host owns the block, or the refusal.</returns>
    public ActorTask<Refusal?> Claim(BlockNeed need)
    {
        if (!_pending.TryGetValue(need, out var claim))
        {
            _pending[need] = claim = new();
            _ = RunClaim(need);
        }

        return claim;
    }

    /// <summary>
    /// Returns address blocks to the registry without waiting for a reply. If the message is lost, the registry's next
    /// broadcast still lists them, which triggers a retry.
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

    private async ActorTask RunClaim(BlockNeed need)
    {
        var granted = await RequestBlock(need);
        if (granted.Refusal is { } refusal)
        {
            Complete(need, refusal);
            return;
        }

        node.CrashPoint("endpoint-join.granted");
        var inUse = await probe.FindInUse(granted.Value, need.RequestedAddress);
        if (inUse.Refusal is { } failure)
            Complete(need, failure);
        else
            network.PersistAsBatch(() => _ = PersistBlock(need, granted.Value, inUse.Value));
    }

    private async ActorTask<Result<BlockGranted>> RequestBlock(BlockNeed need)
    {
        var request = new ClaimBlockRequest(
            node.Now(),
            network.Id,
            need.Subnet,
            need.RequestedAddress,
            network.PendingState.LastEpoch
        );
        var sentAt = node.Clock.GetTimestamp();
        var reply = await network.WaitFor(SendRequest(request), e => Unreachable(e.Message));
        if (reply.Refusal is { } failure)
            return failure;

        // Discard a late reply, because the registry may since have assigned the block to another host.
        return node.Clock.GetElapsedTime(sentAt) < BlockCooldown.ReplyLifetime
            ? reply.Value
            : Unreachable("the reply arrived too late");
    }

    /// <remarks>
    /// The thread pool runs the most recently queued actor first. On the registry's host, the rest of the join would
    /// therefore delay the broadcast of the new block. Yielding lets the broadcast go first.
    /// </remarks>
    private async Task<Result<BlockGranted>> SendRequest(ClaimBlockRequest request)
    {
        var reply = await services.Registry.Request(request, RegistryTimeout);
        await Task.Yield();
        return reply;
    }

    private async ActorTask PersistBlock(BlockNeed need, BlockGranted granted, ImmutableDictionary<Ip, string> inUse)
    {
        var persisted = network.Execute(new ReceiveBlock(node.Now(), granted.Block, granted.Epoch), out var isAccepted);
        if (isAccepted)
        {
            foreach (var (address, mac) in inUse)
                _ = probe.ReserveInUse(address, mac, granted.PreviousOwner!.Value);
            Complete(need, null); // Waiting allocations join the same journal batch.
        }

        if (await persisted is { } refusal)
            Complete(need, refusal);
        else if (network.PendingState.Spec is { IsRouted: true })
            services.Reconciler.Tell(new OwnRoute(DesiredKernel.GetUnreachableRoute(granted.Block)));
        network.Self.Tell(new CompareBlocks(network.Id));
    }

    private void Complete(BlockNeed need, Refusal? refusal)
    {
        if (_pending.Remove(need, out var claim))
            claim.SetResult(refusal);
    }

    private static Refusal Unreachable(string reason) =>
        new(
            RefusalCodes.RegistryUnreachable,
            $"this host has no free addresses, and its request to the registry failed ({reason}). Check "
                + "'ipvlanctl cluster status', then retry."
        );
}
