using System.Collections.Immutable;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>Who owns a block, and by which claim.</summary>
/// <param name="IsOffered">A loan that the block's owner has not agreed to yet: nobody is to be reached by it.</param>
public readonly record struct BlockOwner(HostId Host, long Epoch, bool IsOffered = false);

/// <summary>One claim: epochs rise with every claim in a network, so the two name it for ever.</summary>
public readonly record struct Claim(Prefix Block, long Epoch);

/// <summary>A single address of one host's block in the hands of another.</summary>
/// <param name="Agreed">
/// The owner has journaled that it does not give the address out; before that it is only offered.
/// </param>
public sealed record Loan(Ip Address, HostId From, HostId To, long Epoch, bool Agreed)
{
    public Prefix Prefix => Prefix.Single(Address);
}

/// <summary>A block that cools down after its last owner.</summary>
/// <param name="Since">By the registry's clock.</param>
/// <param name="ByForce">Its last owner was given up for dead, and may not know.</param>
public sealed record BlockCooldown(HostId Last, DateTimeOffset Since, bool ByForce)
{
    /// <summary>
    /// An answer to a claim lives no longer than this. A block that was taken by force cools down at least so long: its
    /// last owner may have been about to hear that it is its own.
    /// </summary>
    public static TimeSpan AnswerLifetime { get; } = TimeSpan.FromSeconds(30);

    public DateTimeOffset Until(TimeSpan cooldown) =>
        Since + (ByForce && cooldown < AnswerLifetime ? AnswerLifetime : cooldown);
}

/// <summary>One network, cluster-wide: what it is, and which host owns which block.</summary>
/// <param name="Spec">None: it was never created.</param>
/// <param name="Loans">By address. While one lasts nobody can claim the block around it, whoever owned that.</param>
/// <param name="CoolingDown">Blocks that nobody owns, and that were somebody's.</param>
/// <param name="LastEpoch">Never goes back, so that (block, epoch) names one claim for ever.</param>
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
    /// What each host was granted last in each subnet. It may have lost it since: <see cref="Blocks"/> says.
    /// </summary>
    private ImmutableDictionary<(HostId Host, Prefix Subnet), Prefix> Newest { get; init; } = [];

    /// <summary>
    /// Who had a block before its present owner: containers of that host may still run, whatever its daemon said or did
    /// not say.
    /// </summary>
    private ImmutableDictionary<Prefix, HostId> Before { get; init; } = [];

    /// <summary>
    /// The highest epoch ever granted to each host: a version vector. A claim at or below it that is no longer listed
    /// was ended by an event. A claim above it comes from history that this journal has lost.
    /// </summary>
    [JsonIgnore]
    public SortedMap<HostId, long> Granted { get; private init; } = SortedMap<HostId, long>.Empty;

    [JsonIgnore]
    public PrefixMap<Contest> Contested { get; init; } = PrefixMap<Contest>.Empty;

    public bool Exists => Spec is not null && !Removed;

    /// <summary>Null: nobody else ever had it.</summary>
    public HostId? OwnerBefore(Prefix block) => Before.TryGetValue(block, out var host) ? host : null;

    /// <summary>
    /// Blocks and loans as the catalogue shows them, a loan being a longer prefix. One that is only offered is among
    /// them: from a catalogue that knows its epoch and lacks the address the owner concludes that it is back. Kept with
    /// each event and not made of the two when asked for, which each change of any network does of all.
    /// </summary>
    public PrefixMap<BlockOwner> Owners { get; private init; } =
        Blocks.SetItems(Loans.Values.Select(l => KeyValuePair.Create(l.Prefix, Borrower(l))));

    /// <summary>
    /// The block of the asker that it has not heard of: the answer to its last claim got lost. The same of an earlier
    /// one it gives back, once it compares the catalogue with what it holds.
    /// </summary>
    public Prefix? UnheardOf(ClaimBlock claim) =>
        NewestOf(claim) is { } newest && newest.Epoch > claim.Seen && !IsLentFrom(newest.Block) ? newest.Block : null;

    /// <summary>
    /// What a claim that was accepted came to. Others may have been decided since and written with it: then it is the
    /// newest that its host has there, or nothing, if that was given back.
    /// </summary>
    public Claim? GrantFor(ClaimBlock claim)
    {
        if (claim.Wanted is not { } wanted)
            return NewestOf(claim);
        if (Loans.TryGetValue(wanted, out var loan))
            return loan.Agreed && loan.To == claim.Stamp.Host ? new(loan.Prefix, loan.Epoch) : null;
        return BlockAround(wanted) is { } block ? OfAsker(block, claim) : null;
    }

    /// <summary>
    /// Who could lend the address that is wanted: the owner of the block around it, if that is another host and holds
    /// more than it.
    /// </summary>
    public HostId? LenderFor(ClaimBlock claim) =>
        claim.Wanted is { } wanted
        && claim.Subnet.Contains(wanted)
        && !Loans.ContainsKey(wanted)
        && claim.ConflictAt(Prefix.Single(wanted)) is null
        && BlockAround(wanted) is { IsSingle: false } block
        && Blocks.TryGetValue(block, out var owner)
        && owner.Host != claim.Stamp.Host
            ? owner.Host
            : null;

    public IEnumerable<Claim> OwnedBy(HostId host) =>
        Owners.Where(b => b.Value.Host == host).Select(b => new Claim(b.Key, b.Value.Epoch));

    /// <summary>Returns every host that may have addresses of the network.</summary>
    public IEnumerable<HostId> Claimants() =>
        Owners.Values.Select(o => o.Host).Union(Contested.Values.SelectMany(c => c.Claims).Select(c => c.Host));

    public CatalogueEntry ToEntry() =>
        new(Spec!, Created.At, Owners, LastEpoch) { Granted = Granted, Contested = Contested };

    public bool IsLentFrom(Prefix block) => !Loans.IsEmpty && Loans.Keys.Any(block.Contains);

    /// <summary>When a block that nobody owns may be claimed; none: now.</summary>
    public DateTimeOffset? CooldownUntil(Prefix block, ClaimBlock claim)
    {
        if (!CoolingDown.TryGetValue(block, out var cooldown) || cooldown.Until(claim.Cooldown) <= claim.Stamp.At)
            return null;
        var excepted = !cooldown.ByForce && (claim.Wanted is not null || cooldown.Last == claim.Stamp.Host);
        return excepted ? null : cooldown.Until(claim.Cooldown);
    }

    internal NetworkState WithGranted(HostId host, long epoch) =>
        epoch > Granted.GetValueOrDefault(host) ? this with { Granted = Granted.SetItem(host, epoch) } : this;

    internal NetworkState WithClaimed(Prefix block, BlockOwner owner) =>
        WithGranted(owner.Host, owner.Epoch) with
        {
            Blocks = Blocks.SetItem(block, owner),
            Owners = Owners.SetItem(block, owner),
            CoolingDown = CoolingDown.Remove(block),
            Before =
                CoolingDown.TryGetValue(block, out var cooldown) && cooldown.Last != owner.Host
                    ? Before.SetItem(block, cooldown.Last)
                    : Before,
            Newest = Spec?.SubnetOf(block.First) is { } subnet
                ? Newest.SetItem((owner.Host, subnet.Prefix), block)
                : Newest,
        };

    internal NetworkState WithFreed(Prefix block, BlockCooldown cooldown) =>
        this with
        {
            Blocks = Blocks.Remove(block),
            Owners = Owners.Remove(block),
            CoolingDown = CoolingDown.SetItem(block, cooldown),
        };

    internal NetworkState WithLent(Loan loan) =>
        WithGranted(loan.To, loan.Epoch) with
        {
            Loans = Loans.SetItem(loan.Address, loan),
            Owners = Owners.SetItem(loan.Prefix, Borrower(loan)),
        };

    internal NetworkState WithReturned(Ip address) =>
        this with
        {
            Loans = Loans.Remove(address),
            Owners = Owners.Remove(Prefix.Single(address)),
        };

    internal NetworkState WithRemoved() =>
        this with
        {
            Removed = true,
            Contested = PrefixMap<Contest>.Empty,
            Blocks = PrefixMap<BlockOwner>.Empty,
            Loans = Loans.Clear(),
            Owners = PrefixMap<BlockOwner>.Empty,
            CoolingDown = CoolingDown.Clear(),
        };

    private static BlockOwner Borrower(Loan loan) => new(loan.To, loan.Epoch, !loan.Agreed);

    private Claim? NewestOf(ClaimBlock claim) =>
        Newest.TryGetValue((claim.Stamp.Host, claim.Subnet), out var block) ? OfAsker(block, claim) : null;

    private Claim? OfAsker(Prefix block, ClaimBlock claim) =>
        Blocks.TryGetValue(block, out var owner) && owner.Host == claim.Stamp.Host ? new(block, owner.Epoch) : null;

    private Prefix? BlockAround(Ip address) =>
        Spec?.SubnetOf(address) is { } subnet ? BlockPlan.BlockOf(address, subnet, Spec.Settings) : null;
}
