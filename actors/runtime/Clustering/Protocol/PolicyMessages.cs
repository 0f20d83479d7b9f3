using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Changes the policy rules. The reply has the version of the catalogue that includes the change.</summary>
public sealed record ChangePolicyRequest(ChangePolicy Change) : IRegistryRequest<AccessChanged>
{
    ResendRule IRegistryRequest.Resend =>
        ResendRule.Once(
            stamp => new ChangePolicyRequest(
                new ChangePolicy(stamp, Change.Add, Change.Remove, Change.Prunes)
                {
                    Claim = Change.Claim,
                    Release = Change.Release,
                }
            ),
            r => new AccessChanged(r.Version)
        );

    public Stamp Stamp => Change.Stamp;
}

/// <summary>Reads the denials that a host's filters have recorded.</summary>
public sealed record DenialsQuery : IHostQuery<DenialsReply>;

/// <param name="HasMore">Whether the kernel or this reply had no room for some records.</param>
public sealed record DenialsReply(ValueList<Denial> Denials, bool HasMore) : IClusterMessage
{
    public const int MaxDenials = 1000;

    /// <param name="records">The kernel's records.</param>
    public static DenialsReply Create(IReadOnlyList<Denial> records, AddressScopes scopes)
    {
        var all = DenialSummary.Summarize(records, scopes);
        var sent = all.Take(MaxDenials).ToImmutableArray();
        return new(sent, sent.Length < all.Count || records.Any(d => d.IsSetFull));
    }
}

/// <summary>Searches a host's journal for the endpoints that had addresses at certain times.</summary>
public sealed record HoldersQuery(ValueList<AddressUse> Uses) : IHostQuery<HoldersReply>
{
    public const int MaxUses = 20_000;
}

/// <param name="Holders">
/// The holders at those times, and the present ones. Endpoints that have not changed since before then are omitted.
/// </param>
public sealed record HoldersReply(ValueList<AddressPeriod> Holders) : IClusterMessage;
