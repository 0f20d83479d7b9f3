using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Exchanges the token of an ipvland pod for a join token that admits only its Node's name.</summary>
internal sealed class NodeAdmission(KubernetesApi api)
{
    /// <summary>Covers one attempt to join.</summary>
    private const int TokenSeconds = 60;

    public async Task<Result<PeerResponse>> Admit(
        EnrolmentService enrolment,
        PeerRequest request,
        CancellationToken cancel
    )
    {
        var hosts = enrolment.Models.Catalogue.Current.Hosts.Values.Select(h => h.Name);
        if (await Check(request.Name, request.Secret, hosts, cancel) is { } refusal)
            return refusal;
        var created = await new TokenHandler(enrolment).Create(
            new() { TtlSeconds = TokenSeconds, Replaces = request.Name }
        );
        return created.Map(reply => new PeerResponse { Token = reply.Token });
    }

    /// <summary>Returns null if the token belongs to ipvland's pod on the existing Node with this name.</summary>
    /// <param name="hosts">The names of the registered hosts.</param>
    public async Task<Refusal?> Check(string name, string token, IEnumerable<string> hosts, CancellationToken cancel)
    {
        try
        {
            return HostCertificates.CheckName(name) ?? await CheckToken(name, token, cancel) ?? CheckName(name, hosts);
        }
        catch (IOException e)
        {
            return new(RefusalCodes.NotReady, $"the admitting host cannot verify the token: {e.Message}");
        }
    }

    /// <summary>Refuses a name such as n1 for a host n1.example.com, because its certificate would fit both.</summary>
    private static Refusal? CheckName(string name, IEnumerable<string> hosts) =>
        hosts.FirstOrDefault(host => host != name && HostNames.Match(name, host)) is { } other
            ? new(RefusalCodes.HostExists, $"ipvland cannot tell Node {name} from host {other}. Rename one of them.")
            : null;

    private static Refusal Forbid(string cause) =>
        new(RefusalCodes.Forbidden, $"the service account token was rejected: {cause}.");

    private static string? GetOnly(JsonNode? list) => list is JsonArray and [var only] ? (string?)only : null;

    private async Task<Refusal?> CheckToken(string name, string token, CancellationToken cancel)
    {
        var spec = new JsonObject
        {
            ["token"] = token,
            ["audiences"] = new JsonArray(JsonValue.Create(PodCredentials.Audience)),
        };
        var review = await api.Create("apis/authentication.k8s.io/v1/tokenreviews", new() { ["spec"] = spec }, cancel);
        var status = review["status"];
        if ((bool?)status?["authenticated"] != true || GetOnly(status["audiences"]) != PodCredentials.Audience)
            return Forbid((string?)status?["error"] ?? $"it is not valid for the audience {PodCredentials.Audience}");
        var (account, extra) = ((string?)status["user"]?["username"], status["user"]?["extra"]);
        if (account != api.Credentials.ReadIdentity().Account)
            return Forbid($"{account} is not ipvland's service account");
        if (GetOnly(extra?["authentication.kubernetes.io/node-name"]) != name)
            return Forbid($"it is not bound to Node {name}. Set ipvland.host.name to the name of the pod's Node");
        var uid = GetOnly(extra?["authentication.kubernetes.io/node-uid"]);
        return uid is not null && uid == await api.FindNodeUid(name, cancel)
            ? null
            : Forbid($"Node {name} was deleted after the token was issued");
    }
}
