using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>Decides during recovery which host owns each address block and borrowed address of a network.</summary>
/// <remarks>
/// Hosts keep allocating during recovery, so a block that several hosts report owning is resolved in two steps. First
/// the block is published as contested, which stops allocation in it. Once all of those hosts have acknowledged this,
/// the addresses in use are final: one host gets the block and the others borrow their addresses.
/// </remarks>
internal sealed class OwnershipMerge
{
    /// <summary>
    /// A placeholder sequence number for a new address block assignment, until it is given a real one.
    /// </summary>
    private const long NewEpoch = long.MaxValue;

    private readonly MergeDraft _draft;
    private readonly NetworkId _id;
    private readonly List<NetworkEvidence> _sources;
    private readonly CatalogueEntry _before;
    private readonly ClaimEvidence _evidence;
    private long _lastEpoch;

    public OwnershipMerge(MergeDraft draft, NetworkId id, List<NetworkEvidence> sources)
    {
        (_draft, _id, _sources) = (draft, id, sources);
        _before = State.ToEntry();
        _evidence = new(draft, _before, sources);
        _lastEpoch = _evidence.GetLastEpoch();
    }

    private NetworkState State => _draft.Registry.Journal(_id).State;

    public void Run()
    {
        var claims = _evidence.GetValidClaims().Select(Inherit).ToLookup(c => FindBlock(c.Block.First));
        var journaled = UsesByBlock(h => h.Used);
        var unjournaled = UsesByBlock(h => h.Unjournaled);
        var blocks = claims
            .Select(g => g.Key)
            .Union(unjournaled.Select(g => g.Key))
            .Union(_before.Blocks.Keys.Concat(_before.Contested.Keys).Select(b => FindBlock(b.First)));
        foreach (var block in blocks.OfType<Prefix>().Order())
        {
            var valid = DropRemovedHostClaims([.. claims[block]], unjournaled[block].Any());
            foreach (var use in unjournaled[block].Where(u => !valid.Exists(u.IsWithin)))
            {
                valid.Add(
                    new(valid.Exists(c => c.Block == block) ? Prefix.Single(use.Address) : block, use.Host, NewEpoch)
                );
            }

            MergeBlock(
                block,
                Normalize(block, valid),
                [.. journaled[block].Where(u => valid.Exists(u.IsWithin)).Union(unjournaled[block])]
            );
        }

        var contested = State.Contested.Values.SelectMany(c => c.Claims).Select(c => (c.Host, c.Epoch));
        foreach (var (host, epoch) in _evidence.GetHighestEpochs().Concat(contested))
        {
            if (epoch > State.Granted.GetValueOrDefault(host))
                _draft.Emit(_id, new ClaimsMerged(_draft.Now, host, epoch));
        }

        if (_lastEpoch > State.LastEpoch)
            _draft.Emit(_id, new EpochsSkipped(_draft.Now, _lastEpoch));
    }

    private void MergeBlock(Prefix block, List<HostClaim> claims, List<Use> uses)
    {
        ImmutableArray<HostId> hosts = [.. claims.Select(c => c.Host).Where(IsMember).Distinct().Order()];
        var previous = _before.Contested.GetValueOrDefault(block);
        var contest = new Contest([.. claims]);
        var duplicates = uses.GroupBy(u => u.Address, u => u.Host)
            .Where(g => g.Count() > 1)
            .OrderBy(g => g.Key)
            .ToList();
        if (hosts.Length <= 1 || (previous is null && AreCompatible(block, claims, uses)))
        {
            Settle(block, claims);
        }
        else if (
            duplicates.Count == 0
            && contest.Equals(previous)
            && hosts.All(h => _evidence.HasAcknowledged(h, block, contest))
        )
        {
            Settle(block, Divide(block, claims, uses));
        }
        else
        {
            SetOwners(block, claims, keepOffers: false);
            if (!contest.Equals(previous))
                _draft.Emit(_id, new BlockContested(_draft.Now, block, contest));

            // A network that conflicts with another is not published to hosts and already allows no allocation, so the
            // dispute over this block need not be reported.
            if (!_draft.State.Networks.ContainsKey(_id))
                return;
            _draft.Conflicts.Add(
                duplicates.Count > 0
                    ? ConflictTexts.Duplicates(_draft, _id, block, hosts, duplicates)
                    : ConflictTexts.Contested(_draft, _id, block, hosts)
            );
        }
    }

    private bool AreCompatible(Prefix block, List<HostClaim> claims, List<Use> uses)
    {
        var loans = claims.Where(c => c.Block != block).ToList();
        return claims.DistinctBy(c => c.Block).Count() == claims.Count
            && !uses.Exists(u => loans.Exists(l => l.Block.First == u.Address && l.Host != u.Host))
            && claims
                .Where(c => c.Block == block && IsMember(c.Host))
                .All(owner => loans.TrueForAll(l => IsInheritedLoan(owner, l) || _evidence.OwnerKnowsLoan(owner, l)));
    }

    /// <summary>
    /// Returns whether a borrowed address changes owner only because the borrowing host has a new host ID. The host
    /// that lent the address is then unaffected.
    /// </summary>
    private bool IsInheritedLoan(HostClaim owner, HostClaim loan) =>
        _before.Blocks.TryGetValue(loan.Block, out var before)
        && !before.IsOffered
        && _draft.Successors.GetValueOrDefault(before.Host) == loan.Host
        && _evidence.OwnerKnowsLoan(owner, loan with { Host = before.Host });

    /// <summary>
    /// Gives a disputed block to the competing host that uses most of it. The others borrow the addresses they use.
    /// </summary>
    private List<HostClaim> Divide(Prefix block, List<HostClaim> claims, List<Use> uses)
    {
        var owner = claims
            .Where(c => c.Block == block)
            .OrderByDescending(c => (uses.Count(u => u.Host == c.Host), IsListed(c)))
            .Take(1);
        var loans = uses.Select(u => new HostClaim(Prefix.Single(u.Address), u.Host, NewEpoch));
        return Normalize(block, [.. owner.Select(o => o with { Epoch = NewEpoch }), .. loans]);
    }

    private void Settle(Prefix block, List<HostClaim> claims)
    {
        SetOwners(block, claims, keepOffers: claims.TrueForAll(IsListed));
        if (_before.Contested.ContainsKey(block))
            _draft.Emit(_id, new ContestResolved(_draft.Now, block));
    }

    /// <summary>
    /// Records one owner per prefix. If several hosts report owning it, the owner already on record is kept, so that
    /// its routes stay in place.
    /// </summary>
    private void SetOwners(Prefix block, List<HostClaim> claims, bool keepOffers)
    {
        var owners = claims
            .OrderByDescending(IsListed)
            .DistinctBy(c => c.Block)
            .ToPrefixMap(c => c.Block, c => new BlockOwner(c.Host, c.Epoch));
        foreach (var (loan, borrower) in _before.Blocks.GetContained(block))
        {
            if (owners.GetValueOrDefault(loan).Host != borrower.Host && !(borrower.IsOffered && keepOffers))
                _draft.Emit(_id, new AddressReturned(_draft.Now, loan.First, borrower.Epoch));
        }

        if (_before.Blocks.TryGetValue(block, out var before) && owners.GetValueOrDefault(block).Host != before.Host)
            _draft.Emit(_id, new BlockReleased(_draft.Now, block, before.Epoch));
        foreach (var (prefix, owner) in owners.Where(o => o.Value != _before.Blocks.GetValueOrDefault(o.Key)))
            _draft.Emit(_id, new ClaimRecovered(_draft.Now, prefix, owner.Host, owner.Epoch));

        // A removed host's containers may still be running, so its address block is reused only after a delay and a
        // probe for live addresses.
        foreach (var (prefix, owner) in owners.Where(o => !IsMember(o.Value.Host)))
        {
            _draft.Emit(
                _id,
                prefix == block
                    ? new BlockFenced(_draft.Now, block, owner.Host, ++_lastEpoch)
                    : new AddressReturned(_draft.Now, prefix.First, owner.Epoch) { ByForce = true }
            );
        }
    }

    /// <summary>
    /// Removes duplicate address assignments (same prefix and host) and gives new ones a sequence number. Also removes
    /// a single-address assignment if the same host owns the whole block.
    /// </summary>
    private List<HostClaim> Normalize(Prefix block, List<HostClaim> claims) =>
        [
            .. claims
                .Where(c => c.Block == block || !claims.Exists(o => o.Block == block && o.Host == c.Host))
                .GroupBy(c => (c.Block, c.Host))
                .OrderBy(g => g.Key)
                .Select(g => g.MaxBy(c => c.Epoch))
                .Select(c => c.Epoch == NewEpoch ? c with { Epoch = ++_lastEpoch } : c),
        ];

    /// <summary>
    /// Discards the address assignments of hosts removed from the cluster, if a current member owns or uses the same
    /// addresses.
    /// </summary>
    private List<HostClaim> DropRemovedHostClaims(List<HostClaim> claims, bool hasContainers) =>
        claims.FindAll(c =>
            IsMember(c.Host) || (!hasContainers && !claims.Exists(o => IsMember(o.Host) && o.Block.Contains(c.Block)))
        );

    private HostClaim Inherit(HostClaim claim) =>
        _draft.Successors.TryGetValue(claim.Host, out var successor) ? new(claim.Block, successor, NewEpoch) : claim;

    private bool IsMember(HostId host) =>
        _draft.State.Hosts.ContainsKey(host) || !_draft.State.Tombstones.HostRemovals.ContainsKey(host);

    private bool IsListed(HostClaim claim) => _before.Blocks.GetValueOrDefault(claim.Block).Host == claim.Host;

    private Prefix? FindBlock(Ip address) =>
        _before.Spec.FindSubnet(address) is { } subnet
            ? BlockPlan.GetBlock(address, subnet, _before.Spec.Settings)
            : null;

    private ILookup<Prefix?, Use> UsesByBlock(Func<Holding, ImmutableArray<Ip>> addresses) =>
        _sources
            .Where(s =>
                s.Holding is not null && IsMember(s.Report!.Host) && !_draft.Successors.ContainsKey(s.Report.Host)
            )
            .SelectMany(s => addresses(s.Holding!).Select(a => new Use(a, s.Report!.Host)))
            .ToLookup(u => FindBlock(u.Address));

    private sealed record Use(Ip Address, HostId Host)
    {
        public bool IsWithin(HostClaim claim) => claim.Host == Host && claim.Block.Contains(Address);
    }
}
