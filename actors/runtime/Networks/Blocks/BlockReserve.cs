using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Blocks;

/// <summary>Keeps spare addresses by requesting the next address block early, and releases idle blocks.</summary>
internal sealed class BlockReserve(IHostNetwork network, NodeContext node, NetworkServices services, BlockClaims claims)
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Prefix, DateTimeOffset> _idleSince = [];
    private readonly Dictionary<Prefix, long> _refusedAt = [];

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
            var refused = _refusedAt.TryGetValue(prefix, out var at) && node.Clock.GetElapsedTime(at) < RetryDelay;
            if (refused || claims.IsPending(need))
                continue;
            if (network.Entry is { } entry && !FreeBlocks.CanPreallocate(subnet, entry, HostCount))
                RecordRefusal(prefix, "the last free blocks are reserved for hosts that have run out of addresses");
            else
                _ = Claim(need);
        }
    }

    /// <summary>
    /// Releases blocks that have been idle for several minutes. Blocks that other hosts may be waiting for are released
    /// without that delay, and so are borrowed addresses that <see cref="LoanRetention"/> does not keep.
    /// </summary>
    public void ReleaseIdle()
    {
        if (!network.PendingState.IsAttached || claims.HasPending || node.ReadModels.Fence is not null)
            return;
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
            _ = Release(unneeded, exhausted);

        bool IsUnneeded(Prefix block) =>
            BlockPlan.IsLoan(block, network.PendingState.Spec!)
            || exhausted.Any(s => s.Contains(block))
            || now.At - _idleSince[block] >= IdleTimeout;
    }

    private int HostCount => node.ReadModels.Catalogue.Current.Hosts.Count;

    /// <summary>A registry of version 0.9 or older cannot recall a loan, so none is kept while it runs.</summary>
    private IEnumerable<Prefix> GetKeptLoans(DateTimeOffset now, ImmutableArray<Prefix> exhausted) =>
        node.ReadModels.Catalogue.Current.RecordsRemovals || network.Entry is null
            ? LoanRetention.FindKept(network.PendingState, now, exhausted, network.Entry, node.ReadModels.IsHostStale)
            : [];

    private async ActorTask Claim(BlockNeed need)
    {
        if (await claims.Claim(need) is { } refusal)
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

    private async ActorTask Release(ImmutableArray<Prefix> blocks, ImmutableArray<Prefix> exhausted)
    {
        ImmutableArray<Claim> released = [.. blocks.Select(b => new Claim(b, network.PendingState.Blocks[b].Epoch))];
        await network.Execute(new SurrenderIdle(node.Now(), blocks, node.AddressCooldown, exhausted));
        node.CrashPoint("block-release.surrendered");
        claims.Release([.. released.Where(c => !network.State.Blocks.ContainsKey(c.Block))]);
        services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Removes the unreachable route.
    }
}
