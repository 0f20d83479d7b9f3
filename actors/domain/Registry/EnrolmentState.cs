namespace IpvlanActors.Domain.Registry;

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

    public static string GetTokenId(string hash) => hash[..Math.Min(hash.Length, TokenIdLength)];

    public ImmutableArray<JoinTokenCreated> GetValidTokens(DateTimeOffset now) =>
        [.. Tokens.Values.Where(t => now < t.Expires)];

    internal EnrolmentState With(JoinTokenCreated token)
    {
        var obsolete = Tokens.Where(t => token.Stamp.At - t.Value.Expires > ExpiredRetention).Select(t => t.Key);
        return this with { Tokens = Tokens.RemoveRange(obsolete).SetItem(GetTokenId(token.Hash), token) };
    }

    internal EnrolmentState With(HostEnrolled claim) =>
        this with
        {
            Claims = WithoutClaim(claim.Name).Claims.Add(claim),
        };

    internal EnrolmentState WithoutToken(string id) => this with { Tokens = Tokens.Remove(id) };

    internal EnrolmentState WithoutClaim(string name) =>
        this with
        {
            Claims = Claims.RemoveAll(c => HostNames.Match(c.Name, name)),
        };
}
