using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>Merges two clusters that were both created with <c>cluster init</c>, and so have different CAs.</summary>
public sealed class ClusterMergeTests : EnrolmentTestBase
{
    [KernelFact]
    public async Task Cluster_merges_with_a_token_and_all_of_its_hosts_change_to_the_other_CA()
    {
        var merge = await FormClusters(1, 2);
        var container = await H3.RunContainer("db --ip 10.8.0.2");
        await H2.Ctl.RunChecked($"access issue ops --role reader --out {Path.Combine(H2.Daemon.Data, "ops.ipvland")}");
        var authority = await ReadAuthority(H2);

        await H3.AssertRefused(await H1.GetJoinCommand(), "'ipvlanctl cluster merge'");
        Assert.Matches(
            "(?s)h2, h3.*Imported networks: db.*CA changes: ops",
            await H3.Ctl.RunChecked($"{merge} --dry-run")
        );
        Assert.Equal(authority, await ReadAuthority(H3));
        Assert.EndsWith("Merged.", await H3.Ctl.RunChecked(merge), StringComparison.Ordinal);

        await AssertMerged();
        Assert.Equal("Already merged.", await H2.Ctl.RunChecked(merge));
        Assert.Matches(
            @"h1,registry,\d+\.\d+\.\d+",
            await H3.Ctl.RunChecked("cluster ls --format {{.host}},{{.role}},{{.version}}")
        );
        await container.AssertAddresses("10.8.0.2/16");
        await H1.WaitForRoutesVia("10.0.0.3", 40);
        await H2.RunContainer("web");
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Refused_merge_changes_nothing_and_clusters_with_voters_stay_merged_after_a_power_cut()
    {
        var merge = await FormClusters(3, 3);
        var (joining, authority) = (Hosts[3..], await ReadAuthority(Hosts[3]));
        await CreateNetwork(joining[0], "overlap");
        await joining[0].AssertRefused(merge, "merge-conflict");
        await joining[0].RemoveNetwork("overlap");
        await joining[0].AssertRefused(merge[..^1], "truncated");
        await joining[2].Daemon.Stop();
        await joining[0].AssertRefused(merge, "cannot reach h6");
        await joining[2].Daemon.Start();
        await WaitUntilSettled(joining);
        Assert.Equal(authority, await ReadAuthority(joining[0]));

        await joining[1].Ctl.RunChecked(merge);

        await AssertMerged();
        await Task.WhenAll(Hosts.Select(h => h.Daemon.Kill()));
        await Task.WhenAll(Hosts.Select(h => h.Daemon.Start()));
        await AssertMerged();
        await H1.RunContainer("db");
    }

    [KernelTheory]
    [Trait("run", "full")]
    [InlineData("cluster-merge.journaled")]
    [InlineData("cluster-merge.authority-written")]
    public async Task Merge_completes_without_a_command_after_its_host_crashed(string point)
    {
        var merge = await FormClusters(1, 2);
        H2.Daemon.SetCrashPoint(point);

        Assert.NotEqual(0, (await H2.Ctl.Run(merge)).ExitCode);
        await H2.Daemon.WaitForExit(10);
        await H2.Daemon.Start();

        await AssertMerged();
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Opposite_merges_at_the_same_time_leave_one_cluster()
    {
        var merge = await FormClusters(2, 2);
        var reverse = ToMerge(await H3.GetJoinCommand());

        var results = await Task.WhenAll(H3.Ctl.Run(merge), H1.Ctl.Run(reverse));

        Assert.Single(results, r => r.Out.Contains("Merged.", StringComparison.Ordinal));
        await AssertMerged();
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Unreadable_merge_file_is_reported_and_that_of_an_abandoned_merge_is_deleted()
    {
        await StartStandalone(2);
        await Enrol(await H1.GetJoinCommand("init"), H2);
        await WaitUntilSettled(Hosts);
        var (path, authority) = (GetPath(H2, "merge.json"), await ReadAuthority(H2));

        await File.WriteAllTextAsync(path, "{");
        await H2.WaitForOutput("status", "failed to follow a merge");

        var issued = DateTimeOffset.UtcNow.AddMinutes(-3);
        await File.WriteAllTextAsync(
            path,
            $$"""{"cluster":"{{Guid.NewGuid()}}","authority":"","certificate":"","hosts":[],"issued":"{{issued:O}}"}"""
        );
        await Eventually.IsTrue(() => !File.Exists(path), "merge.json remains", 30);
        Assert.Equal(authority, await ReadAuthority(H2));
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Rule_for_a_peers_Docker_network_survives_a_merge_from_a_host_without_Docker()
    {
        await StartCluster(
            new(3)
            {
                Formation = Formation.None,
                Docker = new() { Hosts = 1 },
            }
        );
        await Enrol(await H2.GetJoinCommand("init"), H1);
        var merge = ToMerge(await H3.GetJoinCommand("init"));
        await H1.Docker!.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 -o parent=eth0 shop");
        await H2.WaitForOutput("network ls", " shop ");
        await H2.Ctl.RunChecked("policy allow any@outside shop/web 80");

        await H2.Ctl.RunChecked(merge);

        Assert.Contains("shop/web", await H3.Ctl.RunChecked("policy ls"), StringComparison.Ordinal);
    }

    private static string ToMerge(string join) =>
        join.Replace("cluster join", "cluster merge", StringComparison.Ordinal);

    private static Task<string> ReadAuthority(LabHost host) => File.ReadAllTextAsync(GetPath(host, "ca.pem"));

    /// <summary>Forms a cluster with the network web, and one with db.</summary>
    /// <returns>The command that merges the second into the first.</returns>
    private async Task<string> FormClusters(int first, int second)
    {
        await StartStandalone(first + second);
        var joins = await Task.WhenAll(Form(Hosts[..first], "web", 9), Form(Hosts[first..], "db", 8));
        return ToMerge(joins[0]);

        async Task<string> Form(LabHost[] hosts, string network, int number)
        {
            var join = await hosts[0].GetJoinCommand("init");
            await Enrol(join, hosts[1..]);
            await WaitUntilSettled(hosts);
            await CreateNetwork(hosts[0], network, number);
            await hosts[^1].WaitForNetwork(network);
            return join;
        }
    }

    private async Task AssertMerged()
    {
        await WaitUntilSettled(Hosts);
        Assert.Single((await Task.WhenAll(Hosts.Select(ReadAuthority))).Distinct());
        await Eventually.IsTrue(() => !Hosts.Any(h => File.Exists(GetPath(h, "merge.json"))), "merge.json remains", 10);
        await Task.WhenAll(Hosts.SelectMany(h => new[] { h.WaitForNetwork("web"), h.WaitForNetwork("db") }));
    }
}
