using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using Xunit;
using static IpvlanActors.Tests.Unit.Kubernetes.FakeApiServer;

namespace IpvlanActors.Tests.Unit.Kubernetes;

/// <summary>Tests the responses that a real API server does not produce on demand. See also tests/kubernetes.</summary>
public sealed class KubernetesApiTests : IDisposable
{
    private readonly FakeApiServer _server = new();

    /// <summary>The responses by the last segment of the path. Other objects do not exist.</summary>
    private readonly Dictionary<string, (int Status, string Body)> _responses = [];
    private readonly KubernetesApi _api;

    public KubernetesApiTests()
    {
        _api = _server.Api;
        _server.Respond = (request, _) =>
            _responses.TryGetValue(request.RequestUri!.Segments[^1], out var found)
                ? Reply(found.Body, found.Status)
                : Refuse(404);
    }

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData(404, "404 page not found")]
    [InlineData(404, """{ "kind": "Status", "details": {} }""")]
    [InlineData(403, """{ "kind": "Status", "details": { "name": "n2" } }""")]
    [InlineData(503, "")]
    [InlineData(200, "{}")]
    [InlineData(200, """{ "metadata": { "u""")]
    public async Task Node_counts_as_deleted_only_if_the_server_reports_it_by_name(int status, string body)
    {
        _responses["n2"] = (status, body);
        await Assert.ThrowsAsync<KubernetesException>(() => _api.FindNodeUid("n2", default));
        Assert.Null(await _api.FindNodeUid("n3", default));
    }

    [Theory]
    [InlineData("n2", Account, "ipvland", "uid2", "h1", null)]
    [InlineData("n3", Account, "ipvland", "uid2", "h1", "not bound to Node n3")]
    [InlineData("n2", "system:serviceaccount:default:web", "ipvland", "uid2", "h1", "not ipvland's service account")]
    [InlineData("n2", Account, "https://api", "uid2", "h1", "not valid for the audience")]
    [InlineData("n2", Account, "ipvland", "earlier", "h1", "was deleted")]
    [InlineData("n2", Account, "ipvland", "uid2", "n2.example.com", "cannot tell")]
    public async Task Token_admits_only_the_name_of_its_own_Node(
        string name,
        string account,
        string audience,
        string uid,
        string host,
        string? error
    )
    {
        _responses["n2"] = (200, """{ "metadata": { "uid": "uid2" } }""");
        _responses["tokenreviews"] = (
            201,
            $$"""
            { "status": { "authenticated": true, "audiences": ["{{audience}}"], "user": { "username": "{{account}}",
              "extra": { "authentication.kubernetes.io/node-name": ["n2"],
                "authentication.kubernetes.io/node-uid": ["{{uid}}"] } } } }
            """
        );
        var refusal = await new NodeAdmission(_api).Check(name, "token", [host], default);
        if (error is null)
            Assert.Null(refusal);
        else
            Assert.Contains(error, refusal?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Token_that_the_server_rejects_admits_nothing()
    {
        _responses["tokenreviews"] = (201, """{ "status": { "user": {}, "error": "token has expired" } }""");
        var refusal = await new NodeAdmission(_api).Check("n2", "token", [], default);
        Assert.Contains("token has expired", refusal?.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "networking:\n  podSubnet: 10.1.0.0/16,fd00::/56\n",
        "clusterCIDR: 10.2.0.0/16",
        "10.1.0.0/16 fd00::/56"
    )]
    [InlineData("networking: {}", "clusterCIDR: \"10.2.0.0/16\" # pods", "10.2.0.0/16")]
    [InlineData("", "clusterCIDR: \"\"", "10.244.0.0/16")]
    public async Task Pod_subnets_come_from_kubeadm_then_from_kube_proxy(string kubeadm, string proxy, string expected)
    {
        _responses["kubeadm-config"] = Map("ClusterConfiguration", kubeadm);
        _responses["kube-proxy"] = Map("config.conf", proxy);
        _responses["nodes"] = (200, """{ "metadata": { "resourceVersion": "1" }, "items": [{ "spec": {} }] }""");
        Assert.Equal(expected, string.Join(' ', (await PodSubnets.Find(_api, default)).Subnets));

        static (int, string) Map(string key, string text) =>
            (200, new JsonObject { ["data"] = new JsonObject { [key] = text } }.ToJsonString());
    }

    [Theory]
    [InlineData("k3s.io", "server", "10.42.1.0/24", "10.42.0.0/16")]
    [InlineData("k3s.io", "server --cluster-cidr 10.42.0.0/20,fd42::/56", "10.42.1.0/24", "10.42.0.0/20 fd42::/56")]
    [InlineData(
        "rke2.io",
        "server --cluster-cidr 10.42.0.0/20 --cluster-cidr fd42::/56",
        "10.42.1.0/24",
        "10.42.0.0/20 fd42::/56"
    )]
    [InlineData("example.com", "--cluster-cidr 10.1.0.0/16", "10.43.0.0/24", "10.42.0.0/15")]
    public async Task Pod_subnets_otherwise_come_from_the_Nodes(
        string domain,
        string arguments,
        string block,
        string expected
    )
    {
        var annotation = new JsonArray([.. arguments.Split(' ').Select(a => (JsonNode)a)]).ToJsonString();
        var annotations = new JsonObject { [$"{domain}/node-args"] = annotation }.ToJsonString();
        var list = $$"""
            { "metadata": { "resourceVersion": "1" }, "items": [
              { "spec": { "podCIDRs": ["10.42.0.0/24"] } },
              { "metadata": { "annotations": {{annotations}} }, "spec": { "podCIDRs": ["{{block}}"] } }] }
            """;
        _responses["nodes"] = (200, list);

        Assert.Equal(expected, string.Join(' ', (await PodSubnets.Find(_api, default)).Subnets));
    }

    [Theory]
    [InlineData("IPVLAND_KUBERNETES_POD_SUBNETS", "10.244.0.0", "which is not a subnet")]
    [InlineData("IPVLAND_KUBERNETES_POD_OPTIONS", "nat", "NAME=VALUE")]
    [InlineData("IPVLAND_CLUSTER_SEEDS", "192.0.2.1:4053", "certificateSecret")]
    public void Invalid_settings_stop_the_daemon(string variable, string value, string advice)
    {
        var environment = new Dictionary<string, string>
        {
            ["IPVLAND_KUBERNETES_CREDENTIALS"] = _server.Folder,
            [variable] = value,
        };
        var error = Assert.Throws<ConfigException>(() =>
            DaemonSettings.Read(HoconFiles.Load(null, environment), _server.Folder, null)
        );
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }
}
