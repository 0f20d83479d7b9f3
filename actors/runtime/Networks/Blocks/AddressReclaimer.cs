using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks.Blocks;

/// <summary>
/// Frees a wanted address before an allocation is decided, if its holder no longer needs it: a dead endpoint, the
/// host's own endpoint, or a host that borrowed it.
/// </summary>
internal sealed class AddressReclaimer(
    IHostNetwork network,
    NodeContext node,
    BlockClaims claims,
    BlockOwnership ownership,
    DeadHolders deadHolders,
    HostAccess hostAccess
)
{
    /// <summary>How long to wait for the catalogue that ends a loan. It normally takes milliseconds.</summary>
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns whether the name, a requested address or a previous address is taken.</summary>
    public bool IsObstructed(AllocateAddresses command) =>
        network.PendingState.Holders.ContainsKey(command.Endpoint)
            ? command.MustBeNew
            : GetRequested(command).Any(a => FindHolder(a) is not null || IsLentOut(a))
                || GetRemembered(command).Any(a => FindHolder(a) is not null);

    /// <returns>A refusal if a borrower did not return a requested address, or null to decide the allocation.</returns>
    public async ActorTask<Refusal?> Reclaim(AllocateAddresses command)
    {
        if (network.PendingState.Holders.ContainsKey(command.Endpoint))
        {
            await deadHolders.RemoveIfDead(command.Endpoint);
            return null;
        }

        foreach (var address in GetRequested(command).Union(GetRemembered(command)).ToList())
            await deadHolders.RemoveIfDead(FindHolder(address));
        foreach (var address in GetRequested(command))
        {
            await hostAccess.Vacate(address);
            if (IsLentOut(address) && await Recall(address) is { } refusal)
                return refusal;
        }

        return null;
    }

    private static IEnumerable<Ip> GetRequested(AllocateAddresses command) =>
        command.RequestedAddresses.Where(r => r.IsSingle).Select(r => r.First);

    private IEnumerable<Ip> GetRemembered(AllocateAddresses command) =>
        network.PendingState.Remembered.GetAddresses(command.Identity).AsEnumerable();

    private EndpointId? FindHolder(Ip address) =>
        network.PendingState.FindReservation(address) is null ? network.PendingState.FindHolder(address) : null;

    private bool IsLentOut(Ip address) =>
        network.PendingState.FindBlock(address)?.Value.Lent.GetValueOrDefault(address) is { IsInUse: false };

    /// <summary>
    /// Claims an address that this host has lent out, which makes the registry recall it. The loan ends here only when
    /// the catalogue omits it. The claim itself is refused as not ready if the block contains other loans.
    /// </summary>
    private async ActorTask<Refusal?> Recall(Ip address)
    {
        var refusal = await claims.Claim(new(network.PendingState.Spec!.FindSubnet(address)!.Prefix, address));
        if (refusal is { Code: not RefusalCodes.NotReady })
            return refusal.Code == RefusalCodes.AddressElsewhere ? refusal : null;

        var timeout = Task.Delay(CatalogueTimeout, node.Clock);
        while (!timeout.IsCompleted)
        {
            var change = node.ReadModels.Catalogue.NextChange;
            ownership.CompareIfChanged();
            if (!IsLentOut(address))
                break;
            await network.WaitFor(Task.WhenAny(change, timeout));
        }

        return null;
    }
}
