using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Registry;

/// <summary>An address block's owner and the sequence number (epoch) of the assignment.</summary>
/// <param name="IsOffered">
/// Whether this is an address that its owner has not yet agreed to lend. It must not be routed yet.
/// </param>
public readonly record struct BlockOwner(HostId Host, long Epoch, bool IsOffered = false);

/// <summary>
/// Identifies one assignment of a block to a host. The epoch increases with every assignment in a network.
/// </summary>
public readonly record struct Claim(Prefix Block, long Epoch);

/// <summary>A single address lent from one host's block to another host.</summary>
/// <param name="From">The block's owner, or default if the block has none.</param>
/// <param name="Agreed">Whether the owner has persisted the loan. Until then it is only an offer.</param>
public sealed record Loan(Ip Address, HostId From, HostId To, long Epoch, bool Agreed)
{
    public Prefix Prefix => Prefix.Single(Address);
}

/// <summary>The cooldown of a released or revoked block.</summary>
/// <param name="Since">The start time, by the registry's clock.</param>
/// <param name="ByForce">Whether the previous owner was declared dead and may be unaware of the revocation.</param>
public sealed record BlockCooldown(HostId Last, DateTimeOffset Since, bool ByForce)
{
    /// <summary>
    /// How long a reply to a block request stays valid. Also the minimum cooldown of a revoked block, because a grant
    /// to its previous owner may still be in flight.
    /// </summary>
    public static TimeSpan ReplyLifetime { get; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Returns when the cooldown ends. A start in the future comes from a clock that was ahead, so the cooldown then
    /// starts at the latest time at which it can really have begun.
    /// </summary>
    public DateTimeOffset GetExpiry(ClaimBlock claim) =>
        (Since > claim.Stamp.At ? claim.Stamp.At - claim.ClockSteadyFor : Since) + GetLength(claim.Cooldown);

    public TimeSpan GetLength(TimeSpan configured) =>
        ByForce && configured < ReplyLifetime ? ReplyLifetime : configured;
}

/// <summary>A network's cluster-wide state: its specification and block ownership.</summary>
/// <param name="Spec">The specification, or null if the network was never created.</param>
/// <param name="Loans">Addresses lent between hosts. A block that contains one cannot be assigned to any host.</param>
/// <param name="CoolingDown">Previously owned blocks that are now free.</param>
/// <param name="LastEpoch">
/// The latest block assignment number. It never decreases, so a block and a number identify one assignment.
/// </param>
public sealed record NetworkState(
    NetworkSpec? Spec,
    Stamp Created,
    PrefixMap<BlockOwner> Blocks,
    ImmutableSortedDictionary<Ip, Loan> Loans,
    [property: JsonPropertyName("resting")] ImmutableSortedDictionary<Prefix, BlockCooldown> CoolingDown,
    long LastEpoch,
    bool Removed
)
{
    /// <summary>
    /// The latest block granted to each host in each subnet. Check <see cref="Blocks"/> for its current owner.
    /// </summary>
    [JsonIgnore]
    public ImmutableDictionary<(HostId Host, Prefix Subnet), Prefix> LatestGrants { get; init; } = [];

    /// <summary>
    /// Each block's previous owner, whose containers may still be running regardless of what its daemon reported.
    /// </summary>
    [JsonIgnore]
    public ImmutableDictionary<Prefix, HostId> PreviousOwners { get; init; } = [];

    /// <summary>
    /// The addresses that were taken from a forgotten borrower. An entry outlasts its cooldown, because the next holder
    /// may return the address without having probed it.
    /// </summary>
    [JsonIgnore]
    public PrefixMap<BlockCooldown> RevokedLoans { get; init; } = PrefixMap<BlockCooldown>.Empty;

    /// <summary>The cooldowns of free blocks and of revoked loans, as published to hosts.</summary>
    [JsonIgnore]
    public PrefixMap<BlockCooldown> Cooldowns { get; init; } = CoolingDown.ToPrefixMap();

    /// <summary>
    /// The highest block assignment number (epoch) ever granted to each host: a version vector. If a host reports an
    /// unknown assignment, a higher number means that this journal lost events. Otherwise the assignment has ended.
    /// </summary>
    [JsonIgnore]
    public SortedMap<HostId, long> Granted { get; init; } = SortedMap<HostId, long>.Empty;

    [JsonIgnore]
    public PrefixMap<Contest> Contested { get; init; } = PrefixMap<Contest>.Empty;

    /// <summary>The <see cref="Stamp.RequestId"/> of the latest update, or of the removal.</summary>
    [JsonIgnore]
    public ulong LastRequestId { get; init; }

    public bool Exists => Spec is not null && !Removed;

    /// <summary>
    /// Returns a block's previous owner, or null if no other host has owned it. For an address lent from a block
    /// without an owner, returns that block's last owner. The borrower of a revoked loan takes precedence.
    /// </summary>
    public HostId? GetPreviousOwner(Prefix block) =>
        FindRevokedLoan(block) is { } revoked ? revoked.Last
        : PreviousOwners.TryGetValue(block, out var host) ? host
        : FindContainingBlock(block.First) is { } enclosing ? CoolingDown.GetValueOrDefault(enclosing)?.Last
        : null;

    /// <summary>
    /// The owners of blocks and of lent addresses (/32 or /128), as published to hosts. Addresses about to be lent are
    /// included, or the lending host would consider them returned. Maintained incrementally, because it is read for
    /// every network on every change.
    /// </summary>
    public PrefixMap<BlockOwner> Owners { get; init; } =
        Blocks.SetItems(Loans.Values.Select(l => KeyValuePair.Create(l.Prefix, ToBlockOwner(l))));

    /// <summary>
    /// Returns the block last assigned to the calling host if the host never received the reply. Older blocks missed
    /// this way are released by the host when it next checks the registry's list of owners.
    /// </summary>
    public Prefix? FindUndeliveredGrant(ClaimBlock claim) =>
        FindLatestGrant(claim) is { } newest && newest.Epoch > claim.LastSeenEpoch && !HasLoansIn(newest.Block)
            ? newest.Block
            : null;

    /// <summary>
    /// Returns the block to send in reply to an accepted request. Commands are persisted in batches, so this may be a
    /// newer block of the same host and subnet, or null if the block was already released.
    /// </summary>
    public Claim? FindGrant(ClaimBlock claim)
    {
        if (claim.RequestedAddress is not { } requested)
            return FindLatestGrant(claim);
        if (Loans.TryGetValue(requested, out var loan))
            return loan.Agreed && loan.To == claim.Stamp.Host ? new(loan.Prefix, loan.Epoch) : null;
        return FindContainingBlock(requested) is { } block ? FindCallerClaim(block, claim) : null;
    }

    /// <summary>
    /// Returns the host that could lend the requested address, or null. It must be another host, and its block must be
    /// larger than one address.
    /// </summary>
    public HostId? FindLender(ClaimBlock claim) =>
        claim.RequestedAddress is { } requested
        && claim.Subnet.Contains(requested)
        && !Loans.ContainsKey(requested)
        && claim.FindConflict(Prefix.Single(requested)) is null
        && FindContainingBlock(requested) is { IsSingle: false } block
        && Blocks.TryGetValue(block, out var owner)
        && owner.Host != claim.Stamp.Host
            ? owner.Host
            : null;

    public IEnumerable<Claim> GetClaims(HostId host) =>
        Owners.Where(b => b.Value.Host == host).Select(b => new Claim(b.Key, b.Value.Epoch));

    /// <summary>Returns every host that may hold addresses in this network, including disputed ones.</summary>
    public IEnumerable<HostId> GetClaimants() =>
        Owners.Values.Select(o => o.Host).Union(Contested.Values.SelectMany(c => c.Claims).Select(c => c.Host));

    public CatalogueEntry ToEntry() =>
        new(Spec!, Created.At, Owners, LastEpoch)
        {
            Granted = Granted,
            Contested = Contested,
            Cooldowns = Cooldowns,
        };

    public bool HasLoansIn(Prefix block) => !Loans.IsEmpty && Loans.Keys.Any(block.Contains);

    /// <summary>Returns when a free block can be claimed, or null if it can be claimed now.</summary>
    public DateTimeOffset? CooldownUntil(Prefix block, ClaimBlock claim)
    {
        if (!CoolingDown.TryGetValue(block, out var cooldown) || cooldown.GetExpiry(claim) <= claim.Stamp.At)
            return null;
        var isExempt = !cooldown.ByForce && (claim.RequestedAddress is not null || cooldown.Last == claim.Stamp.Host);
        return isExempt ? null : cooldown.GetExpiry(claim);
    }

    /// <summary>Returns the cooldown of a revoked loan in the prefix, or null if none is in effect.</summary>
    public BlockCooldown? FindLoanCooldown(Prefix prefix, ClaimBlock claim) =>
        FindRevokedLoan(prefix) is { } revoked && revoked.GetExpiry(claim) > claim.Stamp.At ? revoked : null;

    internal NetworkState WithGranted(HostId host, long epoch) =>
        epoch > Granted.GetValueOrDefault(host) ? this with { Granted = Granted.SetItem(host, epoch) } : this;

    internal NetworkState WithClaimed(Prefix block, BlockOwner owner) =>
        WithGranted(owner.Host, owner.Epoch) with
        {
            Blocks = Blocks.SetItem(block, owner),
            Owners = Owners.SetItem(block, owner),
            CoolingDown = CoolingDown.Remove(block),
            Cooldowns = Cooldowns.Remove(block),
            PreviousOwners =
                CoolingDown.TryGetValue(block, out var cooldown) && cooldown.Last != owner.Host
                    ? PreviousOwners.SetItem(block, cooldown.Last)
                    : PreviousOwners,
            LatestGrants = Spec?.FindSubnet(block.First) is { } subnet
                ? LatestGrants.SetItem((owner.Host, subnet.Prefix), block)
                : LatestGrants,
        };

    internal NetworkState WithFreed(Prefix block, BlockCooldown cooldown) =>
        this with
        {
            Blocks = Blocks.Remove(block),
            Owners = Owners.Remove(block),
            CoolingDown = CoolingDown.SetItem(block, cooldown),
            Cooldowns = Cooldowns.SetItem(block, cooldown),
        };

    internal NetworkState WithLent(Loan loan) =>
        WithGranted(loan.To, loan.Epoch) with
        {
            Loans = Loans.SetItem(loan.Address, loan),
            Owners = Owners.SetItem(loan.Prefix, ToBlockOwner(loan)),
        };

    internal NetworkState WithReturned(Ip address) =>
        this with
        {
            Loans = Loans.Remove(address),
            Owners = Owners.Remove(Prefix.Single(address)),
        };

    internal NetworkState WithRevoked(Ip address, DateTimeOffset at) =>
        Loans.TryGetValue(address, out var loan)
            ? WithReturned(address) with
            {
                RevokedLoans = RevokedLoans.SetItem(loan.Prefix, new(loan.To, at, ByForce: true)),
                Cooldowns = Cooldowns.SetItem(loan.Prefix, new(loan.To, at, ByForce: true)),
            }
            : this;

    internal NetworkState WithRemoved() =>
        this with
        {
            Removed = true,
            Contested = PrefixMap<Contest>.Empty,
            Blocks = PrefixMap<BlockOwner>.Empty,
            Loans = Loans.Clear(),
            Owners = PrefixMap<BlockOwner>.Empty,
            CoolingDown = CoolingDown.Clear(),
            Cooldowns = PrefixMap<BlockCooldown>.Empty,
            RevokedLoans = PrefixMap<BlockCooldown>.Empty,
        };

    private static BlockOwner ToBlockOwner(Loan loan) => new(loan.To, loan.Epoch, !loan.Agreed);

    /// <summary>Returns the latest revocation of a loan in the prefix, or null.</summary>
    private BlockCooldown? FindRevokedLoan(Prefix prefix) =>
        RevokedLoans.TryGetValue(prefix, out var revoked)
            ? revoked
            : RevokedLoans.GetContained(prefix).Select(r => r.Value).MaxBy(r => r.Since);

    private Claim? FindLatestGrant(ClaimBlock claim) =>
        LatestGrants.TryGetValue((claim.Stamp.Host, claim.Subnet), out var block)
            ? FindCallerClaim(block, claim)
            : null;

    private Claim? FindCallerClaim(Prefix block, ClaimBlock claim) =>
        Blocks.TryGetValue(block, out var owner) && owner.Host == claim.Stamp.Host ? new(block, owner.Epoch) : null;

    private Prefix? FindContainingBlock(Ip address) =>
        Spec?.FindSubnet(address) is { } subnet ? BlockPlan.GetBlock(address, subnet, Spec.Settings) : null;
}
