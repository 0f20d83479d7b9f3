using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/access, which lists, revokes and restores certificates and tokens.</summary>
internal static class AccessApi
{
    private const string Path = "/v1/access/revoked";
    private const string PreferenceHint =
        ". With the header 'Prefer: return=representation', the response is 200 and lists the pending hosts";

    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var node = daemon.Node;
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
        app.MapPut(Path + "/{holder}", (string holder, HttpContext http) => Change(daemon, new(holder, true), http))
            .WithCommand<ChangeAccessCommand>(
                "Revoke access on every host, by name or by the SHA-256 of a certificate or token" + PreferenceHint,
                null
            );
        app.MapDelete(Path + "/{holder}", (string holder, HttpContext http) => Change(daemon, new(holder, false), http))
            .WithCommand<ChangeAccessCommand>(
                "Restore access for a revoked name, certificate or token" + PreferenceHint,
                null
            );
    }

    /// <summary>Responds with 204, unless the caller requests a body (RFC 7240).</summary>
    private static Task<IResult> Change(DaemonContext daemon, ChangeAccessCommand command, HttpContext http) =>
        http.Request.Headers.GetCommaSeparatedValues("Prefer").Contains("return=representation")
            ? Change(daemon, command).ToJson()
            : Change(daemon, command).ToNoContent();

    private static async Task<Result<AccessResult>> Change(DaemonContext daemon, ChangeAccessCommand command)
    {
        var result = (await daemon.Node.Send(command)).Map(reply => new AccessResult(reply.Holder, reply.PendingHosts));
        var hosts = daemon.Node.Context.ReadModels.Catalogue.Current.Hosts.Values;
        var isHost = daemon.Settings.Enrolment is not null && hosts.Any(h => HostNames.Match(command.Holder, h.Name));
        if (result.Refused is not null || !command.IsRevoked || !isHost)
            return result;
        var issued = await daemon.Node.Send(new RevokeIssuedAccessCommand(command.Holder));
        var hadKey = await daemon.Enrolment.AuthorityKey.WasSentTo(command.Holder);
        return issued.Map(r => new AccessResult(command.Holder, r.PendingHosts)
        {
            Profiles = r.Profiles,
            HadCaKey = hadKey,
        });
    }
}
