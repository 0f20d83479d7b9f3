namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/access, which revokes and restores certificates and tokens.</summary>
internal static class AccessApi
{
    private const string Path = "/v1/access/revoked";
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(100);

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
            .WithOperation(
                "List revoked certificates and tokens, keyed by holder",
                typeof(IReadOnlyList<RevokedAccess>),
                OperationMetadata.PagingParameters
            );
        app.MapPut(Path + "/{holder}", (string holder) => SetRevoked(node, holder, isRevoked: true))
            .WithOperation("Revoke access on every host, by name or by the SHA-256 of a certificate or token", null);
        app.MapDelete(Path + "/{holder}", (string holder) => SetRevoked(node, holder, isRevoked: false))
            .WithOperation("Restore access for a revoked name, certificate or token", null);
    }

    private static async Task<IResult> SetRevoked(Node node, string holder, bool isRevoked) =>
        await node.Ask(new ChangeAccessCommand(holder, isRevoked), CommandTimeout) is { Refused: { } refused }
            ? Problems.From(refused)
            : Results.NoContent();
}
