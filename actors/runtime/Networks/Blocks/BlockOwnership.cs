using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Blocks;

/// <summary>
/// Compares this host's address blocks with the registry's records. Drops blocks that now belong to another host and
/// disconnects the endpoints that use them. Releases blocks that the registry lists for this host but the host does not
/// hold.
/// </summary>
internal sealed class BlockOwnership(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    BlockClaims claims,
    EndpointActors endpoints
)
{
    /// <summary>
    /// How long to wait for the registry to return the address blocks that this machine owned under another host ID.
    /// That happens when the host registers, which takes seconds.
    /// </summary>
    private static readonly TimeSpan InheritanceGracePeriod = TimeSpan.FromSeconds(30);

    /// <summary>How long the registry may take to pass on a recalled address. It waits 10 s for the reply.</summary>
    private static readonly TimeSpan RecallGracePeriod = TimeSpan.FromSeconds(15);

    private readonly Dictionary<Claim, long> _recalled = [];
    private long? _firstCompared;
    private ComparedBlocks _compared = ComparedBlocks.Empty;

    private CatalogueEntry? _comparedEntry;

    /// <summary>Makes the next <see cref="CompareIfChanged"/> run even if the catalogue is unchanged.</summary>
    public void Invalidate() => _comparedEntry = null;

    /// <summary>
    /// Checks block ownership now if the registry's data changed, without waiting for the notification.
    /// </summary>
    public void CompareIfChanged()
    {
        if (!ReferenceEquals(_comparedEntry, network.Entry))
            Compare();
    }

    public void Compare()
    {
        if (!network.PendingState.IsAttached || network.Entry is not { } entry)
            return;
        _comparedEntry = entry;
        _firstCompared ??= node.Clock.GetTimestamp();
        var unverified = _compared.GetBlocksToCheck(network.PendingState, entry);
        _compared = ComparedBlocks.Create(node.Host, network.PendingState, entry, unverified);
        var unjournaled = node.ReadModels.GetUnjournaledAddresses(network.Id);
        foreach (var command in node.CheckBlocks(node.Now(), network.PendingState, entry, unverified, unjournaled))
        {
            if (command is ReceiveBlock { IsRecovered: true })
                _ = RecoverBlock(command);
            else if (command is not LoseBlock lose)
                _ = network.Execute(command);
            else if (!IsAwaitingReturn(lose.Block, entry))
                _ = DropBlock(lose);
        }

        FenceEndpoints();
        ReleaseUnheld(entry, unverified);
    }

    /// <summary>
    /// Delays the release of a claim that the registry has recalled. A release could overtake the reply and end the
    /// loan, and the next borrower would then need the block's owner.
    /// </summary>
    public void AwaitTransfer(Claim claim) => _recalled[claim] = node.Clock.GetTimestamp();

    /// <summary>Returns the recalled claims on an address that the registry may not have passed on yet.</summary>
    public IEnumerable<Claim> GetRecalled(Prefix single) => _recalled.Keys.Where(c => c.Block == single);

    /// <summary>Lends one address from this host's blocks to another host.</summary>
    public async ActorTask<Refusal?> Lend(Lend lend)
    {
        if ((node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.ScanRefusal) is { } suspended)
            return suspended;
        var refusal = await network.Execute(
            new LendOutAddress(node.Now(), lend.Address, lend.To, lend.Epoch, node.ReadModels.OwnAddresses)
            {
                OtherHosts = node.ReadModels.OtherHosts.Current,
                Held = node.ReadModels.Kernel.Current.Orphans.Addresses,
            }
        );
        node.CrashPoint("loan.lent-out");
        Compare(); // The loan may have ended while the request was in transit.
        return refusal;
    }

    /// <summary>
    /// Immediately disconnects endpoints whose addresses this host no longer owns, because another host may already be
    /// using them.
    /// </summary>
    public void FenceEndpoints()
    {
        if (network.State.Lost.IsEmpty)
            return;
        var fenced = node
            .View.Current.GetEndpoints(network.Id)
            .Where(e => e.IsJoined && !network.State.Owns(e.Addresses))
            .Select(e => e.Endpoint)
            .ToList();
        foreach (var endpoint in fenced)
            endpoints.Tell(endpoint, new FenceEndpoint(network.Id, endpoint), ActorRefs.Nobody);
    }

    /// <summary>
    /// Returns whether the registry is expected to return the address block to this host. A machine that starts without
    /// its data directory gets a new host ID. After a restore, that ID briefly still owns the machine's blocks.
    /// </summary>
    private bool IsAwaitingReturn(Prefix block, CatalogueEntry entry) =>
        node.Clock.GetElapsedTime(_firstCompared!.Value) < InheritanceGracePeriod
        && entry.Blocks.TryGetValue(block, out var owner)
        && node.ReadModels.Catalogue.Current.Hosts.GetValueOrDefault(owner.Host)?.Name == node.HostName
        && !node.ReadModels.Cluster.Current.Members.Any(m => m.Host == owner.Host && m.Reachable);

    private async ActorTask RecoverBlock(HostNetworkCommand receive)
    {
        await network.Execute(receive);
        services.Reconciler.Tell(new Reconcile(WithSandboxes: false));
    }

    private async ActorTask DropBlock(LoseBlock lose)
    {
        if (await network.Execute(lose) is not null)
            return; // The journal failed. The next actor instance compares again.
        node.CrashPoint("block-lost.journaled");
        if (!network.State.Lost.ContainsKey(lose.Block))
        {
            network.Log.Info(
                "{Block} of network {Network} no longer belongs to this host; no endpoint is affected",
                lose.Block,
                network.State.Spec?.Name
            );
            services.Reconciler.Tell(new Reconcile(WithSandboxes: false));
            return;
        }

        network.Log.Error(
            "fenced: the registry revoked this host's block {Block} of network {Network} (epoch {Epoch}). Its "
                + "addresses are no longer allocated here, and endpoints that use them are being disconnected",
            lose.Block,
            network.State.Spec?.Name,
            lose.Epoch
        );
        FenceEndpoints();
        services.Reconciler.Tell(new Reconcile(WithSandboxes: true));
    }

    /// <summary>
    /// Releases address blocks that the registry lists for this host but the local journal lacks, unless a container
    /// uses them. Does nothing while a block request is pending, because its reply may be on the way. Also does nothing
    /// while allocation is suspended, because the journal may be a stale copy or another host's.
    /// </summary>
    private void ReleaseUnheld(CatalogueEntry entry, IEnumerable<Prefix> unverified)
    {
        foreach (
            var (claim, _) in _recalled.Where(r => node.Clock.GetElapsedTime(r.Value) > RecallGracePeriod).ToList()
        )
        {
            _recalled.Remove(claim);
        }
        var kernel = node.ReadModels.Kernel.Current;
        if (claims.HasPending || node.ReadModels.Fence is not null || !kernel.IsScanComplete)
            return;
        var unheld = BlockCheck.FindOrphanedClaims(node.Host, network.PendingState, entry, unverified);
        claims.Release([
            .. unheld
                .Except(_recalled.Keys)
                .Where(c => !node.ReadModels.GetUnjournaledAddresses(network.Id).Any(c.Block.Contains)),
        ]);
    }
}
