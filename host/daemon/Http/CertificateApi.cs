using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves the expiry of every host's certificate.</summary>
internal static class CertificateApi
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(7);

    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var node = daemon.Node.Context;
        node.Queries.Register<CertificateQuery, CertificateReply>(
            (_, _) =>
                Task.FromResult<Result<CertificateReply>>(
                    new CertificateReply(daemon.Credentials?.Certificate.NotAfter.ToUniversalTime())
                )
        );
        app.MapGet("/v1/cluster/certificates", async Task<IResult> () =>
                Results.Json(await List(node), ContractJson.Default.IReadOnlyListHostCertificate)
            )
            .WithOperation("Ask every host when its certificate expires", typeof(IReadOnlyList<HostCertificate>));
    }

    private static async Task<IReadOnlyList<HostCertificate>> List(NodeContext node)
    {
        var models = node.ReadModels;
        var hosts = models.Catalogue.Current.Hosts.Keys.Prepend(node.Host).Distinct();
        var replies = await node.Queries.AskAll(hosts, new CertificateQuery(), Timeout);
        return
        [
            .. replies
                .Select(r =>
                    r.Result.Refusal is { } refusal
                        ? Describe(r.Host, null, refusal.Text)
                        : Describe(r.Host, r.Result.Value.Expires, "")
                )
                .OrderBy(c => c.Host, StringComparer.Ordinal),
        ];

        HostCertificate Describe(HostId host, DateTimeOffset? expires, string failure) =>
            new(host == node.Host ? node.HostName : KnownMembers.GetName(host, models), $"{host}", expires, failure);
    }
}
