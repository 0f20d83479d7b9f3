using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Creates, lists and revokes join tokens on any enrolled host. The registry receives only hashes.</summary>
internal sealed class TokenHandler(EnrolmentService enrolment)
{
    private Stamp Stamp => enrolment.Node.Now(Principal.Current.Name);

    public async Task<Result<TokenCreatedReply>> Create(CreateTokenRequest request)
    {
        if (enrolment.CheckEnrolled() is { } refusal)
            return refusal;
        if (request.TtlSeconds < 1 || request.TtlSeconds > EnrolmentRules.MaxLifetime.TotalSeconds)
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                $"invalid token lifetime of {request.TtlSeconds} s. Use 1 s to {EnrolmentRules.MaxLifetime.Days} days."
            );
        }

        if (request.Replaces is not null && HostCertificates.CheckName(request.Replaces) is { } invalid)
            return invalid;
        using var authority = enrolment.Store.LoadAuthority();
        var token = JoinToken.Create(authority);
        var address =
            enrolment.Settings.Port == EnrolmentChecks.DefaultPort ? enrolment.Record.Address : enrolment.Self;
        var created = await enrolment.AskRegistry(
            new CreateJoinTokenRequest(Stamp, token.Hash, (uint)request.TtlSeconds, request.Replaces ?? "")
        );
        return created.Map(list => new TokenCreatedReply(
            token.Id,
            token.Text,
            address,
            list.Tokens.Single(t => t.Hash == token.Hash).Expires
        ));
    }

    public async Task<Result<IReadOnlyList<TokenSummary>>> List()
    {
        var listed = enrolment.CheckEnrolled() ?? await enrolment.AskRegistry(new ListJoinTokensRequest(Stamp));
        return listed.Map<IReadOnlyList<TokenSummary>>(list =>
            [.. list.Tokens.OrderBy(t => t.Expires).Select(ToSummary)]
        );

        static TokenSummary ToSummary(JoinTokenCreated t) =>
            new(EnrolmentState.GetTokenId(t.Hash), t.Expires, t.Stamp.Asker, t.Replaces);
    }

    /// <param name="reference">The token's ID, or the whole token.</param>
    public async Task<Result<JoinTokenList>> Revoke(string reference)
    {
        var id =
            reference == EnrolmentState.GetTokenId(reference) ? reference : JoinToken.Parse(reference).Map(t => t.Id);
        return enrolment.CheckEnrolled()
            ?? id.Refusal
            ?? await enrolment.AskRegistry(new RevokeJoinTokenRequest(Stamp, id.Value));
    }
}
