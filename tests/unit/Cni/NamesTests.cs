using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

public sealed class NamesTests
{
    private const string Pod = "IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web-0";

    [Theory]
    [InlineData("IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web-0", EndpointNames.Kubernetes, "shop/web-0")]
    [InlineData("IgnoreUnknown=1;K8S_POD_NAME=not a name", EndpointNames.Cni, "cni.eth0.c1")]
    [InlineData("", EndpointNames.Cni, "cni.eth0.c1")]
    public async Task Pod_is_recorded_if_the_runtime_passes_a_valid_name(string args, string runtime, string shown)
    {
        await using var cni = await CniNode.Start();
        cni.Host.Container("c1");
        (await cni.Add(cni.Conf(), "c1", args)).Result();
        var endpoint = Assert.Single(cni.Node.View.Endpoints).Value;
        Assert.Equal((runtime, shown), (endpoint.Names.Runtime, endpoint.Names.GetDisplayName(endpoint.Name)));
    }

    [Theory]
    [InlineData(";K8S_POD_UID=from-runtime", "from-runtime")]
    [InlineData(";K8S_POD_UID=", "from-api")]
    [InlineData("", "from-api")]
    public async Task Pod_UID_comes_from_the_runtime_or_else_the_API_and_survives_a_restart(string args, string uid)
    {
        await using var cni = await StartWithPolicies(() => "from-api");

        (await cni.Add(cni.Conf(), "c1", Pod + args)).Result();
        await cni.KillNode();
        await cni.StartNode();

        Assert.Equal(uid, Assert.Single(cni.Node.View.Endpoints).Value.Names.PodUid);
    }

    [Fact]
    public async Task Pod_without_a_UID_is_refused_while_only_its_predecessor_is_known()
    {
        await using var cni = await StartWithPolicies(() => throw new IOException("the API is down."));
        var join = TestNode.BuildJoin("pods", "c1") with
        {
            Names = new() { Pod = "web-0", Namespace = "shop" },
        };

        Domains.Refused(RefusalCodes.NotReady, await cni.Node.AssertRefused(join), "the API is down");
        cni.Node.Context.ReadModels.Policy.FindPodUid = _ => Task.FromResult<string?>(null);
        Domains.Refused(RefusalCodes.NotReady, await cni.Node.AssertRefused(join), "just deleted");
    }

    private static async Task<CniNode> StartWithPolicies(Func<string> findUid)
    {
        var cni = await CniNode.Start();
        cni.Host.Container("c1");
        var policy = cni.Node.Context.ReadModels.Policy;
        policy.FindPodUid = _ => Task.FromResult<string?>(findUid());
        cni.Node.Context.Writers.Workloads.Current = new("pods")
        {
            Policies = [new("shop", "deny", new([]), Ingress: [], Egress: null)],
            Pods = policy.Workloads.Current.Pods.Add("shop/web-0", new([], []) { Uid = "predecessor" }),
        };
        return cni;
    }
}
