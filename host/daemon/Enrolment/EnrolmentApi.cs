using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Serves the routes that create and join a cluster and manage its join tokens, credentials and CA.</summary>
internal static class EnrolmentApi
{
    private const string TokensPath = "/v1/cluster/tokens";

    public static void Map(IEndpointRouteBuilder app, EnrolmentService enrolment)
    {
        var (node, tokens) = (enrolment.Daemon.Node, new TokenHandler(enrolment));
        app.MapGet("/v1/cluster/enrolment", () => GetStatus(enrolment))
            .WithOperation(
                new("Get this host's enrolment and the holders of the CA key", typeof(EnrolmentStatus))
                {
                    Role = CallerRole.Admin,
                }
            );
        app.MapPost("/v1/cluster/init", (InitClusterRequest request, CancellationToken aborted) =>
                node.Send(new InitClusterCommand(enrolment, request.Advertise), aborted).ToJson()
            )
            .WithCommand<InitClusterCommand>("Create a cluster and a join token", typeof(TokenCreatedReply));
        app.MapPost("/v1/cluster/join", (JoinClusterRequest request, CancellationToken aborted) =>
                node.Send(new JoinClusterCommand(enrolment, request), aborted).ToJson(_ => DescribeJoin(enrolment))
            )
            .WithCommand<JoinClusterCommand>("Join a cluster with a token", typeof(EnrolmentStatus));
        app.MapGet(TokensPath, () => tokens.List().ToJson())
            .WithOperation(
                new("List the valid join tokens", typeof(IReadOnlyList<TokenSummary>)) { Role = CallerRole.Admin }
            );
        app.MapPost(TokensPath, (CreateTokenRequest request) => tokens.Create(request).ToJson())
            .WithOperation("Create a join token", typeof(TokenCreatedReply));
        app.MapDelete(TokensPath + "/{id}", (string id) => tokens.Revoke(id).ToNoContent())
            .WithOperation("Revoke a join token", null);
        app.MapPost("/v1/access/credentials", (IssueCredentialRequest request, CancellationToken cancel) =>
                new CredentialIssuer(enrolment).Issue(request, cancel).ToJson()
            )
            .WithOperation("Issue or renew a client certificate", typeof(IssuedCredentialReply));
        app.MapPost(
                "/v1/access/renewal",
                (HttpContext http, RenewCredentialRequest request, CancellationToken cancel) =>
                    new CredentialIssuer(enrolment)
                        .Renew(http.Features.Get<ClusterPortCaller>()?.Certificate, request, cancel)
                        .ToJson()
            )
            .WithOperation(
                new("Renew the certificate of the caller's own profile", typeof(IssuedCredentialReply))
                {
                    Role = CallerRole.Reader,
                }
            );
        app.MapPost("/v1/cluster/ca/backup", (HttpContext http, CancellationToken cancel) =>
                Export(enrolment, http, cancel).ToJson()
            )
            .WithOperation("Export the cluster's CA with its private key", typeof(AuthorityBackup));
        app.MapPost("/v1/cluster/ca/rotate", (HttpContext http, CancellationToken _) => Rotate(enrolment, http))
            .WithCommand<RotateAuthorityCommand>("Replace the cluster's CA", typeof(AuthorityRotated));
        app.MapPost("/v1/cluster/ca/restore", (RestoreAuthorityRequest request) => Restore(enrolment, request))
            .WithOperation("Install the CA key on this host", typeof(EnrolmentStatus));
    }

    private static async Task<Result<AuthorityBackup>> Export(
        EnrolmentService enrolment,
        HttpContext http,
        CancellationToken cancel
    ) =>
        http.Features.Get<ClusterPortCaller>() is null
            ? await enrolment.AuthorityKey.Export(cancel)
            : new Refusal(
                RefusalCodes.Forbidden,
                "a profile cannot export the CA key. Run the command on the registry host, without a profile."
            );

    private static async Task<IResult> Rotate(EnrolmentService enrolment, HttpContext http) =>
        http.Features.Get<ClusterPortCaller>() is null
            ? await enrolment.Daemon.Node.Send(new RotateAuthorityCommand(enrolment)).ToJson()
            : Problems.From(
                RefusalCodes.Forbidden,
                "a profile cannot rotate the CA, because it would end midway. Run the command on the registry host."
            );

    private static IResult Restore(EnrolmentService enrolment, RestoreAuthorityRequest request) =>
        enrolment.AuthorityKey.Install(request.Key ?? "", enrolment.Settings.Enrolment?.KeyHolders ?? []) is { } refusal
            ? Problems.From(new Refused(refusal))
            : GetStatus(enrolment);

    private static IResult GetStatus(EnrolmentService enrolment) =>
        Results.Json(enrolment.GetStatus(), ContractJson.Default.EnrolmentStatus);

    private static EnrolmentStatus DescribeJoin(EnrolmentService enrolment) =>
        enrolment.GetStatus() with
        {
            DroppedRules = enrolment.Models.LastMerge?.DroppedRules ?? [],
            ExtendedRules = enrolment.Models.LastMerge?.ExtendedRules ?? [],
        };
}
