using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Enrolment;

/// <summary>The registry's join tokens, and the key that last enrolled under each host name.</summary>
/// <param name="Tokens">The tokens by ID, including recently expired ones.</param>
public sealed record EnrolmentState(
    ImmutableDictionary<string, JoinTokenCreated> Tokens,
    ImmutableList<HostEnrolled> Claims
)
{
    private const int TokenIdLength = 12;

    /// <summary>Expired tokens are kept this long, so that the error can name the expiry as the cause.</summary>
    private static readonly TimeSpan ExpiredRetention = TimeSpan.FromDays(30);

    public static EnrolmentState Empty { get; } = new([], []);

    /// <summary>
    /// The hashes of the keys whose hosts were forgotten or replaced, and that have not enrolled since.
    /// </summary>
    public ImmutableHashSet<string> RetiredKeys { get; init; } = [];

    public static string GetTokenId(string hash) => hash[..Math.Min(hash.Length, TokenIdLength)];

    public ImmutableArray<JoinTokenCreated> GetValidTokens(DateTimeOffset now) =>
        [.. Tokens.Values.Where(t => now < t.Expires)];

    internal EnrolmentState With(JoinTokenCreated token)
    {
        var obsolete = Tokens.Where(t => token.Stamp.At - t.Value.Expires > ExpiredRetention).Select(t => t.Key);
        return this with { Tokens = Tokens.RemoveRange(obsolete).SetItem(GetTokenId(token.Hash), token) };
    }

    internal EnrolmentState With(HostEnrolled claim)
    {
        var state = WithoutClaims(c => HostNames.Match(c.Name, claim.Name), retires: claim.Replaces is not null);
        return state with { Claims = state.Claims.Add(claim), RetiredKeys = state.RetiredKeys.Remove(claim.KeyHash) };
    }

    /// <summary>Frees a removed host's name, unless its replacement has enrolled or registered under it.</summary>
    internal EnrolmentState With(HostForgotten removal, SortedMap<HostId, KnownHost> hosts) =>
        hosts.GetValueOrDefault(removal.Id)?.Name is { } name && hosts.Values.Count(h => h.Name == name) == 1
            ? WithoutClaims(
                c => HostNames.Match(c.Name, name) && c.Replaces != removal.Id,
                retires: removal.Id != removal.Stamp.Host
            )
            : this;

    internal EnrolmentState WithoutToken(string id) => this with { Tokens = Tokens.Remove(id) };

    private EnrolmentState WithoutClaims(Predicate<HostEnrolled> match, bool retires) =>
        this with
        {
            Claims = Claims.RemoveAll(match),
            RetiredKeys = retires ? RetiredKeys.Union(Claims.FindAll(match).Select(c => c.KeyHash)) : RetiredKeys,
        };
}
