using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Daemon.Services.Enrolment;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves the routes that create and join a cluster and manage its join tokens and CA.</summary>
internal static class EnrolmentApi
{
    public const string TokensPath = "/v1/cluster/tokens";
    public const string StatusPath = "/v1/cluster/enrolment";

    public static void Map(IEndpointRouteBuilder app, EnrolmentService service)
    {
        var tokens = new TokenHandler(service.Context);
        app.MapGet(StatusPath, () => GetStatus(service))
            .WithOperation("Get this host's enrolment and the holders of the CA key", typeof(EnrolmentStatus));
        app.MapPost("/v1/cluster/init", (InitClusterRequest request, CancellationToken cancel) =>
                Init(service, request, cancel)
            )
            .WithOperation(
                Describe<InitClusterRequest>("Create a cluster and a join token", typeof(TokenCreatedReply))
            );
        app.MapPost("/v1/cluster/join", (JoinClusterRequest request, CancellationToken cancel) =>
                Join(service, request, cancel)
            )
            .WithOperation(Describe<JoinClusterRequest>("Join a cluster with a token", typeof(EnrolmentStatus)));
        app.MapGet(TokensPath, async () =>
                Results.Json(await tokens.List(), ContractJson.Default.IReadOnlyListTokenSummary)
            )
            .WithOperation("List the valid join tokens", typeof(IReadOnlyList<TokenSummary>));
        app.MapPost(TokensPath, (CreateTokenRequest request) => CreateToken(tokens, request))
            .WithOperation(Describe<CreateTokenRequest>("Create a join token", typeof(TokenCreatedReply)));
        app.MapDelete(TokensPath + "/{id}", (string id) => RevokeToken(tokens, id))
            .WithOperation("Revoke a join token", null);
        app.MapPost("/v1/cluster/ca/backup", (CancellationToken cancel) => Backup(service, cancel))
            .WithOperation("Export the cluster's CA with its private key", typeof(AuthorityBackup));
        app.MapPost("/v1/cluster/ca/restore", (RestoreAuthorityRequest request) => Restore(service, request))
            .WithOperation(
                Describe<RestoreAuthorityRequest>("Install the CA key on this host", typeof(EnrolmentStatus))
            );
    }

    public static async Task<IResult> Leave(DaemonContext daemon, bool force, CancellationToken cancel) =>
        await daemon.Enrolment.Leave(force, cancel)
            ? Results.Json(
                new LeaveReply(daemon.Node.Context.Host.ToString()),
                ContractJson.Default.LeaveReply,
                statusCode: StatusCodes.Status202Accepted
            )
            : Results.NoContent();

    private static Task<IResult> Init(EnrolmentService service, InitClusterRequest request, CancellationToken cancel) =>
        service.RunExclusive(
            async deadline =>
            {
                await new InitHandler(service.Context).Handle(request.Advertise, deadline);
                return await CreateToken(new(service.Context), new());
            },
            cancel
        );

    private static Task<IResult> Join(EnrolmentService service, JoinClusterRequest request, CancellationToken cancel) =>
        service.RunExclusive(
            async deadline =>
            {
                await new JoinHandler(service.Context, service.AuthorityKey).Handle(request, deadline);
                service.Context.Progress = "";
                return GetStatus(service);
            },
            cancel
        );

    private static async Task<IResult> CreateToken(TokenHandler tokens, CreateTokenRequest request) =>
        Results.Json(await tokens.Create(request), ContractJson.Default.TokenCreatedReply);

    private static async Task<IResult> RevokeToken(TokenHandler tokens, string id)
    {
        await tokens.Revoke(id);
        return Results.NoContent();
    }

    private static async Task<IResult> Backup(EnrolmentService service, CancellationToken cancel)
    {
        service.Context.RequireRecord();
        using var authority = await service.AuthorityKey.Load(cancel);
        using var key = authority.GetECDsaPrivateKey()!;
        service.Context.Log.Info("exporting the CA key for {Caller}", Principal.Current.Name);
        return Results.Json(
            new AuthorityBackup(authority.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()),
            ContractJson.Default.AuthorityBackup
        );
    }

    private static IResult Restore(EnrolmentService service, RestoreAuthorityRequest request)
    {
        service.AuthorityKey.Install(request.Key ?? "", service.Context.RequireRecord().KeyHolders);
        return GetStatus(service);
    }

    private static IResult GetStatus(EnrolmentService service)
    {
        var context = service.Context;
        var mode = context.Settings switch
        {
            { Enrolment: not null } => "enrolled",
            { ManualSetting: not null } => "manual",
            _ => "standalone",
        };
        return Results.Json(
            new EnrolmentStatus(
                context.Node.HostName,
                mode,
                context.Self,
                context.Daemon.Credentials?.Certificate.NotAfter.ToUniversalTime(),
                service.AuthorityKey.GetHolders(),
                context.Progress
            ),
            ContractJson.Default.EnrolmentStatus
        );
    }

    private static Operation Describe<TRequest>(string summary, Type response) =>
        new(summary, response, StatusCodes.Status200OK) { RequestType = typeof(TRequest) };
}
