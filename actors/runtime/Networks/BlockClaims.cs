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
/// <param name="received">Runs after each block that was granted.</param>
internal sealed class BlockClaims(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    AddressProbe probe,
    Action received
)
{
    private static readonly TimeSpan RegistryTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Claims in progress and the callbacks waiting for each.</summary>
    private readonly Dictionary<BlockNeed, List<Action<Refusal?>>> _underWay = [];

    public bool AreUnderWay => _underWay.Count > 0;

    /// <summary>
    /// The reason this host cannot surrender its blocks now, or null. A pending claim could be granted after the host
    /// has reported that it owns no blocks.
    /// </summary>
    public Refusal? WhyNotGivenUp =>
        !AreUnderWay
            ? null
            : new(
                RefusalCodes.NetworkInUse,
                $"host {node.Host} is claiming an address block in this network for an endpoint. Retry in a few "
                    + "seconds."
            );

    public bool IsUnderWay(BlockNeed need) => _underWay.ContainsKey(need);

    /// <summary>Claims a block. Concurrent callers with the same need share one claim.</summary>
    /// <param name="then">Called with null once this host owns the block, or with the refusal.</param>
    public void Claim(BlockNeed need, Action<Refusal?> then)
    {
        if (_underWay.TryGetValue(need, out var waiting))
        {
            waiting.Add(then);
            return;
        }

        _underWay[need] = [then];
        var request = new ClaimBlockRequest(
            node.Now(),
            network.Id,
            need.Subnet,
            need.Wanted,
            network.Decided.LastEpoch
        );
        var asked = node.Clock.GetTimestamp();
        network.Then(
            services.Registry.Ask<object>(request, RegistryTimeout),
            answer =>
            {
                if (node.Clock.GetElapsedTime(asked) < BlockCooldown.AnswerLifetime)
                    Answered(need, answer);
                else // The block may have been reassigned since.
                    End(need, Unreachable("the reply arrived too late"));
            },
            e => End(need, Unreachable(e.Message))
        );
    }

    /// <summary>
    /// Releases blocks without waiting for a reply. If the message is lost, the next catalogue still lists the blocks
    /// and they are released again.
    /// </summary>
    public void Release(ImmutableArray<Claim> claims)
    {
        foreach (var some in claims.Chunk(ReleaseBlocksRequest.MostClaims))
        {
            network.Log.Info(
                "releasing {Count} blocks of network {Network}, from {First} to {Last}",
                some.Length,
                network.State.Spec?.Name,
                some[0].Block,
                some[^1].Block
            );
            services.Registry.Tell(new ReleaseBlocksRequest(node.Now(), network.Id, [.. some]), ActorRefs.Nobody);
        }
    }

    /// <summary>Fails all pending claims when the network actor stops.</summary>
    public void Interrupt()
    {
        foreach (var need in _underWay.Keys.ToList())
            End(need, Unanswered.Interrupted);
    }

    private void Answered(BlockNeed need, object answer)
    {
        switch (answer)
        {
            case BlockGranted granted:
                node.CrashPoint("endpoint-join.granted");
                probe.FindInUse(
                    granted,
                    need.Wanted,
                    inUse => network.Together(() => Receive(need, granted, inUse)),
                    refusal => End(need, refusal)
                );
                break;
            case RegistryRefused refused:
                End(need, refused.Reason);
                break;
            default:
                End(need, Unreachable($"unexpected {answer.GetType().Name}"));
                break;
        }
    }

    private void Receive(BlockNeed need, BlockGranted granted, ImmutableDictionary<Ip, string> inUse)
    {
        var receive = new ReceiveBlock(node.Now(), granted.Block, granted.Epoch);
        if (!network.Decide(receive, refusal => Received(need, granted, refusal)))
            return;
        probe.Keep(inUse, granted.Before);
        End(need, null); // Waiting allocations join the same journal batch.
    }

    private void Received(BlockNeed need, BlockGranted granted, Refusal? refusal)
    {
        if (refusal is not null)
            End(need, refusal);
        received();
        if (refusal is null && network.Decided.Spec is { IsRouted: true })
            services.Reconciler.Tell(new OwnRoute(DesiredKernel.UnreachableRouteOf(granted.Block)));
    }

    private void End(BlockNeed need, Refusal? refusal)
    {
        if (!_underWay.Remove(need, out var waiting))
            return;
        foreach (var then in waiting)
            then(refusal);
    }

    private static Refusal Unreachable(string why) =>
        new(
            RefusalCodes.RegistryUnreachable,
            "this host has no free addresses, and its request to the registry timed out after "
                + $"{RegistryTimeout.TotalSeconds} s ({why}). Check 'ipvlanctl cluster status', then retry."
        );
}
