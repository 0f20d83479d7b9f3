using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

public sealed class JoinTests : EnrolmentTestBase
{
    [KernelFact]
    public async Task Host_joins_with_the_printed_command_and_is_standalone_after_leaving()
    {
        await StartStandalone(2);
        var join = await H1.GetJoinCommand("init");
        await CreateNetwork(H1, "web");
        await CreateNetwork(H2, "db", 8);
        await H1.Ctl.RunChecked("policy allow 192.0.2.1 any 22");
        await H2.Ctl.RunChecked("policy allow 192.0.2.2 any 80");
        await H2.Ctl.RunChecked("policy allow 192.0.2.3 db 80");
        var joined = await H2.Ctl.RunChecked(join);
        Assert.Matches(@"(?m)^Dropped rules.*: 192\.0\.2\.2\S* any 80\S*$", joined);
        Assert.Matches(@"(?m)^Rules of the cluster that now match.*: 192\.0\.2\.1\S* any 22\S*$", joined);
        await H2.Ctl.RunChecked(join);
        Assert.DoesNotContain("failed to connect to 127.0.0.1", H2.Daemon.Log, StringComparison.Ordinal);
        var container = await H2.RunContainer("web");
        await H1.WaitForRoutesVia("10.0.0.2", 40);
        Assert.Contains(":4054 ", (await H2.Namespace.Run("ss", "-uln")).Out, StringComparison.Ordinal);

        var journal = (await H1.Ctl.Journal("show registry --format json")).EnsureSuccess().Out;
        Assert.Contains("HostEnrolled", journal, StringComparison.Ordinal);
        Assert.DoesNotContain(join.Split('-')[^1], journal + H1.Daemon.Log + H2.Daemon.Log, StringComparison.Ordinal);

        var profile = Path.Combine(H2.Daemon.Data, "ops.ipvland");
        await H2.Ctl.RunChecked($"access issue ops --role reader --out {profile}");
        var ctl = Path.Combine(Machine.BinDirectory, "ipvlanctl");
        var remote = await H1.Namespace.Run(ctl, "--profile", profile, "status", "--format", "{{.host}}");
        Assert.Equal("h2", remote.EnsureSuccess().Out.Trim());

        await H2.AssertRefused("cluster leave", "network-in-use");
        await H2.RemoveContainer(container);
        await H2.Ctl.RunChecked("cluster leave");
        await AssertStandalone(H2);
        Assert.Empty(await H2.Ctl.Networks());
        await WaitUntilSettled(H1);
    }

    [KernelFact]
    public async Task Clone_joins_as_a_new_host_and_must_enrol_again_after_it_is_forgotten()
    {
        await StartStandalone(2);
        await H2.Daemon.Kill();
        Directory.Delete(H2.Daemon.Data, recursive: true);
        await H1.Daemon.WhileSuspended(() => Shell.Run("cp", ["-a", H1.Daemon.Data, H2.Daemon.Data]));
        await H2.Daemon.Start();
        var join = await H1.GetJoinCommand("init");
        await CreateNetwork(H1, "web");
        await H2.Ctl.RunChecked(join);
        var container = await H2.RunContainer("web --ip 10.9.0.2");

        await H2.Daemon.Stop();
        await Eventually.Holds(() => H1.Ctl.RunChecked("cluster forget h2"), 30, H1);
        await H2.Daemon.Start();
        await H2.WaitForProblem("'ipvlanctl cluster token create'");
        await H2.AssertRefused("cluster token create", "not-enrolled");

        await H2.Ctl.RunChecked(join);
        await WaitUntilSettled(H1, H2);
        Assert.Single(await H2.Ctl.Endpoints());
        await container.AssertAddresses("10.9.0.2/16");
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Clones_with_identical_machine_IDs_join_at_the_same_time_as_different_hosts()
    {
        await StartStandalone(3);
        await H3.Daemon.Stop();
        Directory.Delete(H3.Daemon.Data, recursive: true);
        await H2.Daemon.WhileSuspended(() => Shell.Run("cp", ["-a", H2.Daemon.Data, H3.Daemon.Data]));
        H3.Daemon.MachineId = H2.Daemon.MachineId;
        await H3.Daemon.Start();
        Assert.Equal(await GetId(H2), await GetId(H3));
        var join = await H1.GetJoinCommand("init");

        await Task.WhenAll(H2.Ctl.RunChecked(join), H3.Ctl.RunChecked(join));

        await WaitUntilSettled(H1, H2, H3);
        Assert.NotEqual(await GetId(H2), await GetId(H3));

        static async Task<string> GetId(LabHost host) => (await host.Ctl.Status()).HostId;
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Forgotten_machine_cannot_return_with_its_certificate_and_a_new_journal()
    {
        await StartCluster(new(2));
        await H2.Daemon.Stop();
        await Eventually.Holds(() => H1.Ctl.RunChecked("cluster forget h2"), 30, H1);
        foreach (var file in Directory.GetFiles(H2.Daemon.Data, "journal.db*"))
            File.Delete(file);

        await H2.Daemon.Start();

        await H2.WaitForProblem("was forgotten or replaced");
        await H2.Ctl.RunChecked("cluster leave --force");
        await H2.Ctl.RunChecked(await H1.GetJoinCommand());
        await WaitUntilSettled(H1, H2);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Clone_of_a_member_is_fenced_until_it_is_told_to_stay_standalone()
    {
        await StartCluster(new(2));
        await H2.Daemon.Stop();
        H2.Daemon.MachineId = Guid.NewGuid();
        await H2.Daemon.Start();
        await H2.WaitForCondition("fenced");
        await H2.Ctl.RunChecked("cluster leave --force");
        await AssertStandalone(H2);
    }

    [NatFact]
    public async Task Join_reports_a_translated_address()
    {
        const string Translation = """
            table ip router {
              chain input { type nat hook input priority 100; ip saddr 10.0.0.2 snat to 10.0.0.99; }
            }
            """;
        await StartStandalone(2);
        var join = await H1.GetJoinCommand("init");
        Assert.DoesNotContain("NAT", (await H2.Ctl.Run($"{join} --advertise 10.0.0.99")).Err, StringComparison.Ordinal);
        (await H1.Namespace.Run("nft", Translation)).EnsureSuccess();
        await H2.Namespace.Ip("addr add 10.5.0.2/24 dev eth0");

        await H2.AssertRefused($"{join} --advertise 10.0.0.99", "behind NAT: the cluster sees it as 10.0.0.99");
        await H2.AssertRefused($"{join} --advertise 10.5.0.2", "behind NAT: the cluster sees it as 10.0.0.99");
        await AssertStandalone(H2);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Failed_join_names_its_cause_and_leaves_the_host_standalone()
    {
        await StartStandalone(2);
        await H1.AssertRefused("cluster token ls", "not-enrolled");
        await H1.AssertRefused("cluster init --advertise eth9", "10.0.0.1 (eth0)");
        var revoked = await H1.GetJoinCommand("init");
        await H1.Ctl.RunChecked($"cluster token revoke {await H1.Ctl.RunChecked("cluster token ls -q")}");
        var expired = await H1.GetJoinCommand("token create --ttl 1s");
        await Eventually.Holds(async () => Assert.Empty(await H1.Ctl.RunChecked("cluster token ls -q")), 10);
        var join = await H1.GetJoinCommand("init");
        await H2.AssertRefused(revoked, "token-invalid");
        await H2.AssertRefused(expired, "token-expired");
        await H2.AssertRefused(join[..^1], "truncated");
        await H2.AssertRefused("cluster join 10.0.0.1:99999", "not a host address");
        await H2.AssertRefused(join.Replace("0.1 ", "0.1:4000 ", StringComparison.Ordinal), "firewall");

        await H2.Namespace.Ip("addr add 10.5.0.2/24 dev eth0");
        await H2.AssertRefused($"{join} --advertise 10.5.0.2", "h1 cannot connect to 10.5.0.2:4053");
        await AssertStandalone(H2);

        await H2.Daemon.Restart(() => H2.Daemon.Config = new("h1"));
        await H2.AssertRefused(join, "host-exists");
        await CreateCertificates("h2");
        await H2.Daemon.Restart(() =>
            H2.Daemon.Config = DaemonConfig.InCluster("h2", "10.5.0.2", Certificates, "10.5.0.2")
        );
        await H2.AssertRefused(join, "configured manually");
        await H2.AssertRefused("cluster init", "configured manually");
        await H2.Namespace.Ip("addr del 10.5.0.2/24 dev eth0");
        await H2.WaitForCondition("cluster-address-missing");
        await WaitUntilSettled(H1);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Join_merges_networks_once_a_conflict_is_resolved_and_survives_restarts()
    {
        await StartStandalone(2);
        await CreateNetwork(H1, "web");
        await CreateNetwork(H2, "web");
        await H1.RunContainer("web --ip 10.9.0.2");
        var duplicate = await H2.RunContainer("web --ip 10.9.0.2");
        var join = await H1.GetJoinCommand("init");
        await H2.AssertRefused(join, "merge-conflict");
        await AssertStandalone(H2);
        await CreateNetwork(H2, "db", 8);
        var kept = await H2.RunContainer("db --ip 10.8.0.2");
        await H2.RemoveContainer(duplicate);

        var file = Path.Combine(H2.Daemon.Data, "token");
        await File.WriteAllLinesAsync(file, [join.Split(' ')[^1]]);
        await H2.Ctl.RunChecked($"cluster join 10.0.0.1 --token-file {file}");
        await H1.WaitForRoutesVia("10.0.0.2", 40);
        await Task.WhenAll(H1.Daemon.Restart(), H2.Daemon.Restart());
        await WaitUntilSettled(H1, H2);
        await H2.Ctl.RunChecked("reload");
        await H1.Ctl.ReadyNetwork("db");
        await kept.AssertAddresses("10.8.0.2/16");
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Host_can_rejoin_or_join_another_cluster_after_leaving()
    {
        await StartCluster(new(3) { Formation = Formation.None }, () =>
            Task.WhenAll(Hosts.Select(h => h.Namespace.Ip($"addr del {h.Address}/24 dev eth0")))
        );
        var (first, second) = (await H1.GetJoinCommand("init"), await H3.GetJoinCommand("init --advertise eth0"));
        await CreateNetwork(H1, "web");
        await H2.Ctl.RunChecked(first);
        await H2.AssertRefused(second, "already-member");
        await H1.AssertRefused("cluster leave", "registry-on-this-host");
        await H2.Ctl.RunChecked("cluster leave");
        await H2.Ctl.RunChecked(first);
        await H2.Ctl.RunChecked("cluster leave");
        await H2.Ctl.RunChecked(second);
        Assert.Empty(await H2.Ctl.Networks());

        await H1.Ctl.RunChecked("cluster leave");
        await AssertStandalone(H1);
        await H1.Ctl.RunChecked(await H2.GetJoinCommand());
        await WaitUntilSettled(H1, H2, H3);
        await H3.Ctl.Network("web");

        await H3.Daemon.Kill();
        await H2.Ctl.RunChecked("cluster leave --force");
        await AssertStandalone(H2);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Hosts_with_a_join_file_allocate_nothing_until_it_appears_and_they_have_joined()
    {
        var file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        await StartStandalone(3, $"cluster {{ join-file = \"{file}\", advertise = eth0 }}");
        await CreateNetwork(H2, "web");
        await H2.AssertJoinRefused("web", "fenced");
        var words = (await H1.GetJoinCommand("init")).Split(' ');
        await File.WriteAllTextAsync(file, "");
        await H2.AssertRefused("cluster init", "refers to an existing cluster");
        await File.WriteAllTextAsync(file, $"{words[2]} {words[^1]}");
        await WaitUntilSettled(H1, H2, H3);
        await H2.AssertRefused("cluster leave", "would rejoin");
        File.Delete(file);
        await H2.RunContainer("web");
        await H3.WaitForRoutesVia("10.0.0.2", 40);
    }
}
