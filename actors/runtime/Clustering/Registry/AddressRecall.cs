using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Asks the host that last used a requested address to give it up, and passes it on to the caller. Runs inside
/// <see cref="NetworkActor"/>, before the claim is decided.
/// </summary>
internal sealed class AddressRecall(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    private readonly List<WaitingClaim> _waiting = [];

    /// <returns>
    /// A refusal if the holder could not be asked or the claim was cancelled. If the holder still uses the address, or
    /// is too old to support a recall, deciding the claim reports that.
    /// </returns>
    public async ActorTask<Refusal?> Run(ClaimBlock claim)
    {
        if (RecallRules.FindHolder(claim, network.PendingState) is not { } holder || hosts.IsLegacy(holder.Host))
            return null;
        var waiting = new WaitingClaim(claim.Stamp.Host);
        _waiting.Add(waiting);
        var refusal = await Recall(claim, holder, waiting);
        _waiting.Remove(waiting);
        return waiting.Cancellation ?? refusal;
    }

    /// <summary>Refuses the waiting claims of a host that was removed from the cluster.</summary>
    public void CancelClaimsOf(HostId host)
    {
        foreach (var waiting in _waiting.Where(w => w.Host == host))
        {
            waiting.Cancellation = new(
                RefusalCodes.Fenced,
                $"host {host} was removed from the cluster while it requested an address. Retry once it has rejoined."
            );
        }
    }

    /// <summary>Refuses all waiting claims. A merge can replace hosts and add conflicts that they predate.</summary>
    public void CancelAll()
    {
        foreach (var waiting in _waiting)
            waiting.Cancellation ??= new(RefusalCodes.NotReady, "the network changed during recovery. Retry shortly.");
    }

    private async ActorTask<Refusal?> Recall(ClaimBlock claim, BlockOwner holder, WaitingClaim waiting)
    {
        var address = claim.RequestedAddress!.Value;
        var request = new RecallRequest(network.Id, address);
        var reply = await network.WaitFor(
            BlockOwners.Ask(hosts, holder.Host, network.Id, request, $"address {address} of the network is unused")
        );
        if (waiting.Cancellation is null && reply.Claims.Contains(new(Prefix.Single(address), holder.Epoch)))
        {
            var refusal = await network.Execute(new TransferAddress(claim.Stamp, address, holder));
            node.CrashPoint("block-release.released");
            network.NotifyRegistry();
            return refusal;
        }

        return reply.Refusal is { } failure && RecallRules.FindHolder(claim, network.PendingState) == holder
            ? failure with
            {
                Code = RefusalCodes.AddressElsewhere,
            }
            : null;
    }

    private sealed class WaitingClaim(HostId host)
    {
        public HostId Host => host;

        public Refusal? Cancellation { get; set; }
    }
}
