using IpvlanActors.Daemon.Services.Enrolment;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/access, which lists, revokes and restores certificates and tokens.</summary>
internal static class AccessApi
{
    private const string Path = "/v1/access/revoked";

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapGet(Path, (HttpContext http) =>
                Paging.List(
                    http,
                    node.Context.ReadModels.Catalogue.Current.Revoked,
                    r => r.Key,
                    all => all.OrderBy(r => r.Key, StringComparer.Ordinal),
                    r => new RevokedAccess(r.Key, r.Value.At, r.Value.Asker),
                    ContractJson.Default.RevokedAccess
                )
            )
            .WithList<RevokedAccess>("List revoked certificates and tokens, keyed by holder");
        app.MapGet("/v1/access/credentials", (HttpContext http) =>
                Paging.List(
                    http,
                    node.Context.ReadModels.Catalogue.Current.Credentials.Values,
                    c => c.Fingerprint,
                    all => all.OrderBy(c => c.Name, StringComparer.Ordinal).ThenBy(c => c.Stamp.At),
                    c => CredentialIssuer.Summarize(c, node.Context),
                    ContractJson.Default.CredentialSummary
                )
            )
            .WithList<CredentialSummary>("List the client certificates that the cluster issued, keyed by fingerprint");
        app.MapPut(Path + "/{holder}", (string holder) =>
                node.Send(new ChangeAccessCommand(holder, IsRevoked: true)).ToNoContent()
            )
            .WithCommand<ChangeAccessCommand>(
                "Revoke access on every host, by name or by the SHA-256 of a certificate or token",
                null
            );
        app.MapDelete(Path + "/{holder}", (string holder) =>
                node.Send(new ChangeAccessCommand(holder, IsRevoked: false)).ToNoContent()
            )
            .WithCommand<ChangeAccessCommand>("Restore access for a revoked name, certificate or token", null);
    }
}
