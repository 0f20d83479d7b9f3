using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests which API object supplies the labels of a pod's endpoint.</summary>
public sealed class PodIdentityTests
{
    private const string Mirror = """ "uid": "mirror", "annotations": {"kubernetes.io/config.mirror": "new"} """;

    [Theory]
    [InlineData("new", """ "uid": "new" """, "", FilterVerdict.Allow)]
    [InlineData("new", """ "uid": "old" """, "10.1.0.2", FilterVerdict.Deny)]
    [InlineData("new", Mirror, "", FilterVerdict.Allow)]
    [InlineData(null, """ "uid": "any" """, "10.1.0.2", FilterVerdict.Allow)]
    [InlineData(null, """ "uid": "any" """, "10.1.0.9", FilterVerdict.Deny)]
    [InlineData(null, """ "uid": "any" """, "", FilterVerdict.Deny)]
    public void Endpoint_gets_the_labels_only_of_its_own_pod(
        string? uid,
        string metadata,
        string status,
        FilterVerdict expected
    )
    {
        var (web, db) = (CreateEntry(2, "web", uid), CreateEntry(3, "db", "db"));
        var pod = WorkloadReader.ReadPod(
            JsonNode.Parse(
                $$"""
                {"metadata": { {{metadata}}, "labels": {"role": "admin"} }, "status": {"podIPs": [{"ip": "{{status}}"}]} }
                """
            )!
        );
        var admins = new LabelSelector([new("role", ["admin"], IsNegated: false)]);
        var workloads = new Workloads("pods")
        {
            Policies =
            [
                new("a", "from-admins", new([]), [new([new() { Pods = admins }], [])], Egress: null),
                new("a", "to-admins", admins, [new([], [])], Egress: null),
            ],
            Pods = Workloads.None.Pods.Add("a/web", pod).Add("a/db", new([], []) { Uid = "db" }),
        };
        var networks = PolicyNetworks.Empty.With(Network('1'), Spec("10.1.0.0/16", "parent=eth0", name: "pods"));
        var compiler = new PolicyCompiler(
            new(new(RuleSet.Empty), networks, networks.GetNames(_ => null), [web, db]) { Workloads = workloads }
        );

        // The labels count both where the pod is a peer and where a policy selects it.
        Assert.Equal((expected, expected), (Explain(web, db), Explain(db, web)));

        FilterVerdict Explain(DirectoryEntry from, DirectoryEntry to) =>
            compiler
                .Explain(new(from.Addresses[0].Address, from), new(to.Addresses[0].Address, to), PortRange.Of(6, 80))
                .Verdict;
    }

    [Theory]
    [InlineData("uid")]
    [InlineData(null)]
    public void UID_reaches_other_hosts(string? uid)
    {
        var change = DirectoryItems.Put(CreateEntry(2, "web", uid));

        Assert.Equal(uid, DirectoryItems.ReadEntry(HostA, new(change.Key, change.Value!.Value))!.Names.PodUid);
    }

    private static DirectoryEntry CreateEntry(int number, string name, string? uid) =>
        new(
            HostA,
            Endpoint(number),
            Network('1'),
            name,
            new()
            {
                Pod = name,
                Namespace = "a",
                PodUid = uid,
            },
            [new(I($"10.1.0.{number}"), 16)],
            IsJoined: true
        );
}
