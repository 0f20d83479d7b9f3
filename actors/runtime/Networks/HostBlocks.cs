using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Manages this host's address blocks in one network: claims them from the registry, checks that the host still owns
/// them, lends addresses from them and releases them. Runs inside <see cref="HostNetworkActor"/>.
/// </summary>
/// <param name="probe">Finds out which addresses of a new block are in use.</param>
internal sealed class HostBlocks(
    HostNetworkActor network,
    NodeContext node,
    NetworkServices services,
    AddressProbe probe
)
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ClaimAheadRetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long to wait for the registry to return the address blocks that this machine owned under another host ID.
    /// That happens when the host registers, which takes seconds.
    /// </summary>
    private static readonly TimeSpan InheritanceGracePeriod = TimeSpan.FromSeconds(30);

    /// <summary>How long the registry may take to pass on a recalled address. It waits 10 s for the reply.</summary>
    private static readonly TimeSpan RecallGracePeriod = TimeSpan.FromSeconds(15);

    private readonly Dictionary<BlockNeed, ActorTask<Refusal?>> _pending = [];
    private readonly Dictionary<Prefix, DateTimeOffset> _idleSince = [];
    private readonly Dictionary<Prefix, long> _refusedAt = [];

    /// <summary>
    /// The recalled claims that the registry may not have passed on yet. Their release is delayed, because it could
    /// overtake the reply and end the loan, and the next borrower would then need the block's owner.
    /// </summary>
    private readonly Dictionary<Claim, long> _recalled = [];

    private bool _wantsFirstBlocks;
    private ActorTask? _firstClaims;
    private long? _firstCompared;
    private ComparedBlocks _compared = ComparedBlocks.Empty;
    private CatalogueEntry? _comparedEntry;

    private bool HasPending => _pending.Count > 0;

    private int HostCount => node.ReadModels.Catalogue.Current.Hosts.Count;

    /// <summary>
    /// Returns the error that prevents releasing all address blocks while an endpoint's block request is pending, or
    /// null. The registry could otherwise grant a block after this host has reported that it owns none.
    /// </summary>
    public async ActorTask<Refusal?> CheckCanSurrender()
    {
        _wantsFirstBlocks = false;
        while (_firstClaims is { IsCompleted: false } running)
            await running;
        return !HasPending
            ? null
            : new(
                RefusalCodes.NetworkInUse,
                $"host {node.Host} is requesting an address block in this network for an endpoint. Retry in a few "
                    + "seconds."
            );
    }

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
    private void Release(ImmutableArray<Claim> claims)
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
    private async Task<Result<BlockGranted>> SendRequest(IRegistryRequest<BlockGranted> request)
    {
        var reply = await services.Registry.Request(request, request.Timeout);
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

    /// <summary>
    /// Compares this host's blocks with the registry's records. Drops blocks that now belong to another host and
    /// disconnects the endpoints that use them. Releases blocks that the registry lists for this host but the host does
    /// not hold.
    /// </summary>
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
        if (_wantsFirstBlocks)
            ClaimFirst();
    }

    /// <summary>Lends one address from this host's blocks to another host.</summary>
    public async ActorTask<Refusal?> Lend(Lend lend)
    {
        await network.RemoveIfDead(network.PendingState.FindHolder(lend.Address));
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

    /// <summary>Gives up a borrowed address, or a block of one address, unless an endpoint uses it.</summary>
    /// <returns>
    /// The claim that has ended in this host's journal, or no claim. A repeated recall gets the same claim, because the
    /// first reply may have been lost.
    /// </returns>
    public async ActorTask<Result<SurrenderResult>> Surrender(Ip address)
    {
        await network.RemoveIfDead(network.PendingState.FindHolder(address));
        if (node.ReadModels.Fence is { } fenced)
            return fenced;
        var single = Prefix.Single(address);
        if (network.PendingState.Blocks.GetValueOrDefault(single) is not { } held)
        {
            var isJournaled = !network.State.Blocks.ContainsKey(single);
            return new SurrenderResult(isJournaled ? [.. _recalled.Keys.Where(c => c.Block == single)] : []);
        }

        var persisted = network.Execute(LoanRetention.CreateSurrender(node.Now(), address, network.PendingState.Spec!));
        var isSurrendered = !network.PendingState.Blocks.ContainsKey(single);
        if (isSurrendered)
            _recalled[new(single, held.Epoch)] = node.Clock.GetTimestamp();
        if (await persisted is { } failure)
            return failure;
        if (!isSurrendered)
            return new SurrenderResult([]);
        node.CrashPoint("block-release.surrendered");
        services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Removes the unreachable route.
        return new SurrenderResult([new(single, held.Epoch)]);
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
            network.TellEndpoint(endpoint, new FenceEndpoint(network.Id, endpoint), ActorRefs.Nobody);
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
        if (HasPending || node.ReadModels.Fence is not null || !kernel.IsScanComplete)
            return;
        var unheld = BlockCheck.FindOrphanedClaims(node.Host, network.PendingState, entry, unverified);
        Release([
            .. unheld
                .Except(_recalled.Keys)
                .Where(c => !node.ReadModels.GetUnjournaledAddresses(network.Id).Any(c.Block.Contains)),
        ]);
    }

    /// <summary>
    /// Requests this host's first blocks in the background, so that its first container needs no other host. If that
    /// fails, the first allocation requests them.
    /// </summary>
    public void ClaimFirst()
    {
        _wantsFirstBlocks = network.Entry is null; // A new network's entry arrives after the reply to its creation.
        if (
            network.Entry is { } entry
            && HostCount > 1
            && !node.ReadModels.IsRegistryDown
            && network.Addresses.CanAllocateNow
            && _firstClaims is not { IsCompleted: false }
        )
        {
            _firstClaims = ClaimFirst(entry);
        }
    }

    private async ActorTask ClaimFirst(CatalogueEntry entry)
    {
        var claims = IdleBlocks
            .FindWithoutFirstBlock(network.PendingState)
            .Where(s => FreeBlocks.CanPreallocate(s, entry, HostCount))
            .Select(s => Claim(new(s.Prefix, null)))
            .ToList();
        foreach (var claim in claims)
            await claim;
    }

    /// <summary>
    /// Requests the next address block in the background so that allocations do not wait. A subnet's last free blocks
    /// are left for hosts that need them immediately.
    /// </summary>
    public void ClaimAhead()
    {
        foreach (
            var subnet in network.PendingState.Spec?.Subnets.Where(s =>
                IdleBlocks.IsLowOnAddresses(s, network.PendingState)
            )
                ?? []
        )
        {
            var (need, prefix) = (new BlockNeed(subnet.Prefix, null), subnet.Prefix);
            var refused =
                _refusedAt.TryGetValue(prefix, out var at) && node.Clock.GetElapsedTime(at) < ClaimAheadRetryDelay;
            if (refused || _pending.ContainsKey(need))
                continue;
            if (network.Entry is { } entry && !FreeBlocks.CanPreallocate(subnet, entry, HostCount))
                RecordRefusal(prefix, "the last free blocks are reserved for hosts that have run out of addresses");
            else
                _ = ClaimAhead(need);
        }
    }

    /// <summary>
    /// Releases blocks that have been idle for several minutes. Blocks that other hosts may be waiting for are released
    /// without that delay, and so are borrowed addresses that <see cref="LoanRetention"/> does not keep. Nothing is
    /// released during a registry outage, when this host could not claim it again and no other host could use it.
    /// </summary>
    public void ReleaseIdle()
    {
        if (
            !network.PendingState.IsAttached
            || HasPending
            || node.ReadModels is { IsFenced: true } or { IsRegistryDown: true }
        )
        {
            return;
        }

        var now = node.Now();
        var exhausted = GetExhaustedSubnets();
        var idle = IdleBlocks
            .FindReleasable(network.PendingState, now.At, node.AddressCooldown, exhausted)
            .Except(GetKeptLoans(now.At, exhausted))
            .Where(b => !node.ReadModels.GetUnjournaledAddresses(network.Id).Any(b.Contains))
            .ToHashSet();
        foreach (var busy in _idleSince.Keys.Where(b => !idle.Contains(b)).ToList())
            _idleSince.Remove(busy);
        foreach (var block in idle)
            _idleSince.TryAdd(block, now.At);
        ImmutableArray<Prefix> unneeded = [.. idle.Where(IsUnneeded)];
        if (!unneeded.IsEmpty)
            _ = ReleaseIdle(unneeded, exhausted);

        bool IsUnneeded(Prefix block) =>
            BlockPlan.IsLoan(block, network.PendingState.Spec!)
            || exhausted.Any(s => s.Contains(block))
            || (now.At - _idleSince[block]).Duration() >= IdleTimeout;
    }

    private IEnumerable<Prefix> GetKeptLoans(DateTimeOffset now, ImmutableArray<Prefix> exhausted) =>
        LoanRetention.FindKept(network.PendingState, now, exhausted, network.Entry, node.ReadModels.IsHostStale);

    private async ActorTask ClaimAhead(BlockNeed need)
    {
        if (await Claim(need) is { } refusal)
            RecordRefusal(need.Subnet, refusal.Text);
    }

    private void RecordRefusal(Prefix subnet, string reason)
    {
        _refusedAt[subnet] = node.Clock.GetTimestamp();
        network.Log.Warning(
            "subnet {Subnet} of network {Network} is low on free addresses on this host: {Why}",
            subnet,
            network.PendingState.Spec?.Name,
            reason
        );
    }

    /// <summary>Returns the subnets that have no free block left. Always empty in a single-host cluster.</summary>
    private ImmutableArray<Prefix> GetExhaustedSubnets() =>
        network.Entry is { } entry && HostCount > 1
            ?
            [
                .. network
                    .PendingState.Spec!.Subnets.Where(s => FreeBlocks.AreExhausted(s, entry))
                    .Select(s => s.Prefix),
            ]
            : [];

    private async ActorTask ReleaseIdle(ImmutableArray<Prefix> blocks, ImmutableArray<Prefix> exhausted)
    {
        ImmutableArray<Claim> released = [.. blocks.Select(b => new Claim(b, network.PendingState.Blocks[b].Epoch))];
        await network.Execute(new SurrenderIdle(node.Now(), blocks, node.AddressCooldown, exhausted));
        node.CrashPoint("block-release.surrendered");
        Release([.. released.Where(c => !network.State.Blocks.ContainsKey(c.Block))]);
        services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Removes the unreachable route.
    }
}
