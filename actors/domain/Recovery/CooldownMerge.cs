using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Restores the cooldowns that the registry's journal lacks, with their original start times. Runs after
/// <see cref="OwnershipMerge"/>, and applies only to blocks and addresses that it left without an owner.
/// </summary>
internal static class CooldownMerge
{
    public static void Run(MergeDraft draft, NetworkId id, List<NetworkEvidence> sources)
    {
        var recorded = sources.Where(s => s.Report is null).Select(s => s.Entry!).ToList();
        var cooldowns = sources
            .Select(s => s.Entry)
            .OfType<CatalogueEntry>()
            .SelectMany(entry => entry.Cooldowns.Where(c => recorded.TrueForAll(r => Follows(entry, r, c.Key))))
            .GroupBy(c => c.Key, c => c.Value)
            .OrderBy(g => g.Key);
        foreach (var candidates in cooldowns)
            Restore(draft, id, candidates.Key, candidates.MaxBy(c => (c.Since, c.ByForce, c.Last))!);
    }

    /// <summary>Returns false if the entry predates the claim that the registry has recorded for the prefix.</summary>
    private static bool Follows(CatalogueEntry entry, CatalogueEntry recorded, Prefix prefix) =>
        !recorded.Blocks.TryGetValue(prefix, out var owner) || entry.CoversEpoch(owner.Host, owner.Epoch);

    /// <summary>Journals the last claim and its end again, because a cooldown is derived from these events.</summary>
    private static void Restore(MergeDraft draft, NetworkId id, Prefix prefix, BlockCooldown cooldown)
    {
        var state = draft.Registry.Journal(id).State;
        var current = state.Cooldowns.GetValueOrDefault(prefix);
        if (
            current == cooldown
            || (current is { ByForce: true } && current.Since >= cooldown.Since)
            || state.Owners.ContainsKey(prefix)
            || state.Spec!.FindSubnet(prefix.First) is not { } subnet
        )
        {
            return;
        }

        var isBlock = prefix == BlockPlan.GetBlock(prefix.First, subnet, state.Spec.Settings);
        if (!isBlock && !(prefix.IsSingle && cooldown.ByForce))
            return; // The subnet was removed, and added again with another size.

        var stamp = new Stamp(cooldown.Since, draft.Now.Host) { Asker = draft.Now.Asker };
        var epoch = state.Granted.GetValueOrDefault(cooldown.Last);
        draft.Emit(id, new ClaimRecovered(draft.Now, prefix, cooldown.Last, epoch));
        draft.Emit(
            id,
            !isBlock ? new AddressReturned(stamp, prefix.First, epoch) { ByForce = true }
                : cooldown.ByForce ? new BlockFenced(stamp, prefix, cooldown.Last, state.LastEpoch + 1)
                : new BlockReleased(stamp, prefix, epoch)
        );
    }
}
