using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Keeps spare addresses by claiming the next block early, and releases idle blocks.</summary>
internal sealed class BlockReserve(IHostNetwork network, NodeContext node, NetworkServices services, BlockClaims claims)
{
    private static readonly TimeSpan IdleFor = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RefusedFor = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Prefix, DateTimeOffset> _idleSince = [];
    private readonly Dictionary<Prefix, long> _refusedAt = [];

    /// <summary>
    /// Claims a block in the background so that allocations do not wait. The last free blocks of a subnet are left for
    /// hosts that need them immediately.
    /// </summary>
    public void ClaimAhead()
    {
        foreach (var subnet in network.Decided.Spec?.Subnets.Where(s => IdleBlocks.IsShort(s, network.Decided)) ?? [])
        {
            var (need, prefix) = (new BlockNeed(subnet.Prefix, null), subnet.Prefix);
            var refused = _refusedAt.TryGetValue(prefix, out var at) && node.Clock.GetElapsedTime(at) < RefusedFor;
            if (refused || claims.IsUnderWay(need))
                continue;
            if (network.Entry is { } entry && !FreeBlocks.AreToSpare(subnet, entry, HostCount))
                Refused(prefix, "the last free blocks are reserved for hosts that have run out of addresses");
            else
                claims.Claim(need, refusal => Refused(prefix, refusal?.Text));
        }
    }

    /// <summary>
    /// Releases blocks that have been idle for several minutes. Borrowed addresses and blocks that other hosts may be
    /// waiting for are released without that delay.
    /// </summary>
    public void GiveBackIdle()
    {
        if (!network.Decided.IsAttached || claims.AreUnderWay || node.ReadModels.Fence is not null)
            return;
        var now = node.Now();
        var exhausted = ExhaustedSubnets();
        var idle = IdleBlocks
            .Of(network.Decided, now.At, node.AddressCooldown, exhausted)
            .Where(b => !node.ReadModels.UnjournaledIn(network.Id).Any(b.Contains))
            .ToHashSet();
        foreach (var busy in _idleSince.Keys.Where(b => !idle.Contains(b)).ToList())
            _idleSince.Remove(busy);
        foreach (var block in idle)
            _idleSince.TryAdd(block, now.At);
        ImmutableArray<Prefix> unneeded = [.. idle.Where(IsUnneeded)];
        if (!unneeded.IsEmpty)
            GiveBack(unneeded, exhausted);

        bool IsUnneeded(Prefix block) =>
            BlockPlan.IsLoan(block, network.Decided.Spec!)
            || exhausted.Any(s => s.Contains(block))
            || now.At - _idleSince[block] >= IdleFor;
    }

    private int HostCount => node.ReadModels.Catalogue.Current.Hosts.Count;

    private void Refused(Prefix subnet, string? why)
    {
        if (why is null)
            return;
        _refusedAt[subnet] = node.Clock.GetTimestamp();
        network.Log.Warning(
            "subnet {Subnet} of network {Network} is low on free addresses on this host: {Why}",
            subnet,
            network.Decided.Spec?.Name,
            why
        );
    }

    /// <summary>Returns the subnets without a free block, or none if no other host could need one.</summary>
    private ImmutableArray<Prefix> ExhaustedSubnets() =>
        network.Entry is { } entry && HostCount > 1
            ? [.. network.Decided.Spec!.Subnets.Where(s => FreeBlocks.AreGone(s, entry)).Select(s => s.Prefix)]
            : [];

    private void GiveBack(ImmutableArray<Prefix> blocks, ImmutableArray<Prefix> exhausted)
    {
        ImmutableArray<Claim> given = [.. blocks.Select(b => new Claim(b, network.Decided.Blocks[b].Epoch))];
        network.Decide(new SurrenderIdle(node.Now(), blocks, node.AddressCooldown, exhausted), _ =>
        {
            node.CrashPoint("block-release.surrendered");
            claims.Release([.. given.Where(c => !network.State.Blocks.ContainsKey(c.Block))]);
            services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Removes the unreachable route.
        });
    }
}
