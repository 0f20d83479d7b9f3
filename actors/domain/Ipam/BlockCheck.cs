using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Computes the commands that align a network's local state with the registry's record of it.</summary>
/// <param name="blocks">The blocks to check. All others are unchanged.</param>
public delegate ImmutableArray<HostNetworkCommand> BlockEvaluator(
    Stamp now,
    HostNetworkState local,
    CatalogueEntry entry,
    IEnumerable<Prefix> blocks,
    IEnumerable<Ip>? unjournaled = null
);

/// <summary>
/// The address blocks that this host and the registry each listed when last compared. The next comparison skips blocks
/// that matched and have not changed.
/// </summary>
public sealed record ComparedBlocks(
    PrefixMap<OwnBlock> Local,
    PrefixMap<BlockOwner> Registered,
    ImmutableSortedSet<Prefix> Unresolved
)
{
    public static ComparedBlocks Empty { get; } = new(PrefixMap<OwnBlock>.Empty, PrefixMap<BlockOwner>.Empty, []);

    /// <summary>Returns the blocks that need to be checked.</summary>
    public ImmutableSortedSet<Prefix> GetBlocksToCheck(HostNetworkState local, CatalogueEntry entry) =>
        Unresolved
            .Union(local.Blocks.ChangedSince(Local))
            .Union(entry.Blocks.ChangedSince(Registered).SelectMany(b => WithEnclosingBlock(b, entry)))
            .Union(entry.Contested.Keys);

    public static ComparedBlocks Create(
        HostId self,
        HostNetworkState local,
        CatalogueEntry entry,
        ImmutableSortedSet<Prefix> checkedBlocks
    ) => new(local.Blocks, entry.Blocks, [.. checkedBlocks.Where(b => BlockCheck.NeedsRecheck(self, local, entry, b))]);

    /// <summary>Returns the prefix and, if it is a single lent address, the block that contains it.</summary>
    private static Prefix[] WithEnclosingBlock(Prefix prefix, CatalogueEntry entry) =>
        prefix.IsSingle && entry.Spec.FindSubnet(prefix.First) is { } subnet
            ? [prefix, BlockPlan.GetBlock(prefix.First, subnet, entry.Spec.Settings)]
            : [prefix];
}

/// <summary>
/// Updates this host's address blocks and its lent and borrowed addresses from the registry's published state. A block
/// missing from that state counts as revoked, unless the state is older than the block's assignment
/// (<see cref="CatalogueEntry.CoversEpoch"/>).
/// </summary>
public static class BlockCheck
{
    /// <summary>
    /// Returns the commands that align the local journal with the registry's state. Additions come before removals, so
    /// an endpoint keeps its link when its address changes from owned to borrowed, or the reverse.
    /// </summary>
    /// <param name="unjournaled">Addresses of running containers that the journal does not know.</param>
    public static ImmutableArray<HostNetworkCommand> GetCommands(
        Stamp now,
        HostNetworkState local,
        CatalogueEntry entry,
        IEnumerable<Prefix> blocks,
        IEnumerable<Ip>? unjournaled = null
    )
    {
        var settled = blocks.Where(b => entry.Contested.FindLongestMatch(b) is null).ToList();
        var ended = settled.FindAll(b =>
            local.Blocks.TryGetValue(b, out var held)
            && entry.Blocks.GetValueOrDefault(b).Host != now.Host
            && entry.CoversEpoch(now.Host, held.Epoch)
        );
        var needed = ended
            .SelectMany(b => local.Blocks[b].Used.Keys)
            .Concat((unjournaled ?? []).Where(a => local.FindBlock(a) is not { } held || ended.Contains(held.Key)))
            .ToList();

        List<HostNetworkCommand> claims = [],
            loans = [];
        foreach (var block in settled.Except(ended))
        {
            var (held, owner) = (local.Blocks.GetValueOrDefault(block), entry.Blocks.GetValueOrDefault(block));
            if (held is not null)
            {
                loans.AddRange(
                    held.Lent.Where(l => IsReturned(l.Key, l.Value, entry))
                        .Select(l => new TakeBackAddress(now, l.Key, l.Value.Epoch))
                );
            }

            if (owner.Host != now.Host || owner.IsOffered || owner.Epoch < held?.Epoch)
                continue;

            var lent = GetLoans(entry, block, now.Host).ToList();
            if (held is null && !needed.Exists(block.Contains) && !(lent.Count > 0 && owner.Epoch > local.LastEpoch))
                continue; // An unused block is released instead: see FindOrphanedClaims.
            if (owner.Epoch != held?.Epoch)
                claims.Add(new ReceiveBlock(now, block, owner.Epoch) { IsRecovered = held is null });
            loans.AddRange(
                lent.Where(l => !(held?.Lent.GetValueOrDefault(l.Key.First)?.Epoch >= l.Value.Epoch))
                    .Select(l => new RecordLoan(now, l.Key.First, l.Value.Host, l.Value.Epoch))
            );
        }

        return [.. claims, .. ended.Select(b => new LoseBlock(now, b, local.Blocks[b].Epoch)), .. loans];
    }

    /// <summary>Returns the addresses of a block that other hosts have borrowed.</summary>
    public static IEnumerable<KeyValuePair<Prefix, BlockOwner>> GetLoans(
        CatalogueEntry entry,
        Prefix block,
        HostId self
    ) => entry.Blocks.GetContained(block).Where(l => l.Value.Host != self && !l.Value.IsOffered);

    /// <summary>
    /// Returns the addresses that a forgotten host had borrowed and may still use, each with a description. The
    /// registry withholds them from other hosts, and their block's owner must do the same.
    /// </summary>
    public static IEnumerable<KeyValuePair<Ip, string>> GetRevokedLoans(
        CatalogueEntry? entry,
        DateTimeOffset now,
        TimeSpan cooldown
    ) =>
        from revoked in entry?.Cooldowns ?? PrefixMap<BlockCooldown>.Empty
        let length = revoked.Value.GetLength(cooldown)
        where revoked is { Key.IsSingle: true, Value.ByForce: true } && (now - revoked.Value.Since).Duration() < length
        select KeyValuePair.Create(
            revoked.Key.First,
            $"the cooldown after its borrower was forgotten, until {revoked.Value.Since + length:u}"
        );

    /// <summary>
    /// Returns address blocks that the registry assigns to this host but the host does not hold, because a message was
    /// lost. Do not release them while a block request is pending: its reply may deliver one of them.
    /// </summary>
    public static ImmutableArray<Claim> FindOrphanedClaims(
        HostId self,
        HostNetworkState local,
        CatalogueEntry entry,
        IEnumerable<Prefix> blocks
    ) =>
        [
            .. blocks
                .Where(b => IsOrphanedClaim(self, local, entry, b) && entry.Contested.FindLongestMatch(b) is null)
                .Select(b => new Claim(b, entry.Blocks[b].Epoch)),
        ];

    /// <summary>
    /// Whether a block must be rechecked at the next registry update even if its entry does not change.
    /// </summary>
    internal static bool NeedsRecheck(HostId self, HostNetworkState local, CatalogueEntry entry, Prefix block) =>
        IsOrphanedClaim(self, local, entry, block)
        || (
            local.Blocks.TryGetValue(block, out var held)
            && (
                !held.Lent.IsEmpty
                || entry.Contested.FindLongestMatch(block) is not null
                || entry.Blocks.GetContained(block).Any()
                || held.Epoch > entry.LastEpoch
                || entry.Blocks.GetValueOrDefault(block) != new BlockOwner(self, held.Epoch)
            )
        );

    private static bool IsOrphanedClaim(HostId self, HostNetworkState local, CatalogueEntry entry, Prefix block) =>
        entry.Blocks.TryGetValue(block, out var owner) && owner.Host == self && !local.Blocks.ContainsKey(block);

    private static bool IsReturned(Ip address, LentAddress lent, CatalogueEntry entry) =>
        entry.LastEpoch >= lent.Epoch && !entry.Blocks.ContainsKey(Prefix.Single(address));
}
