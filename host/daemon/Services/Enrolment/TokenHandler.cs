using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Creates, lists and revokes join tokens on any enrolled host. The registry receives only hashes.</summary>
internal sealed class TokenHandler(EnrolmentContext context)
{
    private Stamp Stamp => context.Node.Now(Principal.Current.Name);

    public async Task<TokenCreatedReply> Create(CreateTokenRequest request)
    {
        var record = context.RequireRecord();
        if (request.TtlSeconds < 1 || request.TtlSeconds > EnrolmentRules.MaxLifetime.TotalSeconds)
        {
            throw new EnrolmentException(
                RefusalCodes.RequestInvalid,
                $"invalid token lifetime of {request.TtlSeconds} s. Use 1 s to {EnrolmentRules.MaxLifetime.Days} days."
            );
        }

        if (request.Replaces is not null)
            HostCertificates.ValidateName(request.Replaces);
        using var authority = context.Store.LoadAuthority();
        var token = JoinToken.Create(authority);
        var list = await context.AskRegistry(
            new CreateJoinTokenRequest(Stamp, token.Hash, (uint)request.TtlSeconds, request.Replaces ?? "")
        );
        var address = context.Settings.Port == EnrolmentChecks.DefaultPort ? record.Address : context.Self;
        return new(token.Id, token.Text, address, list.Tokens.Single(t => t.Hash == token.Hash).Expires);
    }

    public async Task<IReadOnlyList<TokenSummary>> List()
    {
        context.RequireRecord();
        var list = await context.AskRegistry(new ListJoinTokensRequest(Stamp));
        return
        [
            .. list
                .Tokens.OrderBy(t => t.Expires)
                .Select(t => new TokenSummary(EnrolmentState.GetTokenId(t.Hash), t.Expires, t.Stamp.Asker, t.Replaces)),
        ];
    }

    /// <param name="reference">The token's ID, or the whole token.</param>
    public Task Revoke(string reference)
    {
        context.RequireRecord();
        var id = reference == EnrolmentState.GetTokenId(reference) ? reference : JoinToken.Parse(reference).Id;
        return context.AskRegistry(new RevokeJoinTokenRequest(Stamp, id));
    }
}
