using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

public sealed class ExpulsionTests : EnrolmentTestBase
{
    [KernelFact]
    public async Task Revoked_voter_loses_its_profiles_and_tokens_and_after_a_rotation_its_CA_key()
    {
        await StartCluster(new(3));
        await H1.WaitForOutput("status", "3 of 3 hosts reachable, registry on h., tolerates 1 voter", 60);
        var name = (await H1.Ctl.Status()).Cluster!.Registry;
        var registry = Hosts.Single(h => h.Name == name);
        var (other, expelled) = (Hosts.First(h => h != registry), Hosts.Last(h => h != registry));
        var folder = Path.GetDirectoryName(H1.Daemon.Socket)!;
        await Eventually.IsTrue(() => File.Exists(GetPath(expelled, "ca.key")), "No key was copied.", 30, Hosts);
        await other.Ctl.RunChecked($"access issue ops --role admin --out {folder}/ops");
        await expelled.Ctl.RunChecked($"access issue spare --role admin --out {folder}/spare");
        var token = await expelled.Ctl.RunChecked("cluster token create --format {{.id}}");
        foreach (var host in new[] { registry, other })
            await host.Ctl.RunChecked($"journal backup --all {folder}/{host.Name}.tar");
        var previous = await File.ReadAllTextAsync(GetPath(other, "ca.pem"));

        var revoked = await other.Ctl.Run($"access revoke {expelled.Name}");

        Assert.Equal(4, revoked.ExitCode);
        Assert.Matches("issued: spare.*\n.*cluster ca rotate", revoked.Err);
        Assert.DoesNotContain(token, await other.Ctl.RunChecked("cluster token ls"), StringComparison.Ordinal);
        Assert.Equal((true, false), (await Works("ops"), await Works("spare")));

        // Like an agent that has lost its uplinks, a restarted host searches for its cluster.
        await expelled.Daemon.Restart();
        await expelled.WaitForOutput("status", "this host's certificate is revoked");

        var rotated = await registry.Ctl.RunChecked("cluster ca rotate");

        Assert.Contains("access renew ops", rotated, StringComparison.Ordinal);
        Assert.DoesNotContain("spare", rotated, StringComparison.Ordinal);
        Assert.False(await Works("ops"));
        await other.Ctl.RunChecked("policy allow a b");
        Assert.Contains("a b", await registry.Ctl.RunChecked("policy ls --format json"), StringComparison.Ordinal);
        Assert.DoesNotMatch($"member {registry.Name} .* is unreachable", other.Daemon.Log);
        await other.Ctl.RunChecked($"access renew ops --out {folder}/renewed");
        Assert.True(await Works("renewed"));

        // Two hosts keep one voter, and restoring that one would need a promotion.
        await Eventually.Holds(async () => Assert.Single((await other.Ctl.Cluster()).Voters), 60, Hosts);
        var standby = (await other.Ctl.Cluster()).Voters[0] == other.Name ? registry : other;
        await standby.WaitForOutput("cluster ca status", $"CA key: +.*{standby.Name}", 30);
        await standby.Daemon.Stop();
        (await standby.Ctl.Journal($"restore {folder}/{standby.Name}.tar")).EnsureSuccess();
        await standby.Daemon.Start();
        foreach (var host in new[] { registry, other })
        {
            Assert.DoesNotContain(
                previous,
                await File.ReadAllTextAsync(GetPath(host, "ca.pem")),
                StringComparison.Ordinal
            );
        }
        await standby.WaitForOutput("status", "2 of 3 hosts reachable, registry on h.", 60);

        // The revoked host itself no longer hears of revocations.
        async Task<bool> Works(string profile)
        {
            var arguments = $"--profile {folder}/{profile} --contact {registry.Address}:4053 network ls".Split(' ');
            return (await registry.Namespace.Run([registry.Ctl.Program, .. arguments])).ExitCode == 0;
        }
    }
}
