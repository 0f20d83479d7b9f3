using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

public sealed class EnrolledClusterTests : EnrolmentTestBase
{
    private const string OneVoter = "registry.voters = 1";

    [KernelFact]
    [Trait("run", "full")]
    public async Task Host_joins_with_an_earlier_token_while_the_registry_fails_over()
    {
        await Start(4);
        var join = await GetJoinCommand(H1, "init");
        await H2.Ctl.RunChecked(join);
        await H3.Ctl.RunChecked(join);
        await Eventually.IsTrue(() => File.Exists(GetPath(H3, "ca.key")), "the third voter has no CA key", 60, H1, H3);
        await WaitForCluster(H1, H2, H3);
        await CreateNetwork(H1, "web");
        foreach (var voter in Hosts.Take(3))
        {
            await Eventually.Holds(
                async () => Assert.Matches("CA key: +h1, h2, h3", await voter.Ctl.RunChecked("cluster ca status")),
                90,
                voter
            );
            Assert.DoesNotContain((await voter.Ctl.Status()).Conditions, c => c.Code == "ca-key");
        }

        await H1.Daemon.Kill();
        await Hosts[3].Ctl.RunChecked(join.Replace("10.0.0.1 ", "10.0.0.3 ", StringComparison.Ordinal));

        await Eventually.Holds(() => Hosts[3].Ctl.ReadyNetwork("web"), 20, Hosts[3]);
    }

    [KernelFact]
    public async Task Hosts_follow_their_address_changes()
    {
        await StartCluster(2);
        await CreateNetwork(H1, "web");
        await H1.RunContainer("web");
        await H2.RunContainer("web");
        await Readdress(H2, "10.0.0.72");
        await WaitForRoute(H1, "10.0.0.72");
        await WaitForCluster(H1, H2);
        await Readdress(H1, "10.0.0.71");
        await WaitForRoute(H2, "10.0.0.71");
        await WaitForCluster(H1, H2);
        await CreateNetwork(H2, "db", 8);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Hosts_find_each_other_through_any_one_of_them_after_all_addresses_change()
    {
        await StartCluster(3);
        await WaitForVoters();

        // Each host is the contact once, because only one of them wins the election.
        for (var contact = 0; contact < Hosts.Count; contact++)
        {
            var addresses = Hosts.Select((_, n) => $"10.0.0.{7 + contact}{n}").ToList();
            await Task.WhenAll(Hosts.Select(h => h.Daemon.Kill()));
            await Task.WhenAll(Hosts.Zip(addresses, Readdress));
            await Task.WhenAll(Hosts.Select(h => h.Daemon.Start()));
            foreach (var (host, address) in Hosts.Zip(addresses))
            {
                await Eventually.IsTrue(
                    () => host.Daemon.Log.Contains($"@{address}:4053", StringComparison.Ordinal),
                    "the host is not listening on its new address",
                    20,
                    host
                );
            }

            var join = $"cluster join {addresses[contact]}";
            foreach (var host in Hosts.Except([Hosts[contact]]))
                await host.Ctl.RunChecked(join);
            await WaitForCluster(H1, H2, H3);
        }
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Promoted_host_gets_the_CA_key_from_the_standby_and_readmits_the_wiped_first_host()
    {
        await StartCluster(3, OneVoter);
        await CreateNetwork(H1, "web");
        var container = await H1.RunContainer("web --ip 10.9.0.2");
        Assert.Equal([true, true, false], Hosts.Select(h => File.Exists(GetPath(h, "ca.key"))));
        await Restart(H1, () => Directory.Delete(H1.Daemon.Data, recursive: true));
        await H3.Ctl.RunChecked("cluster promote");

        await AssertRefused(H1, await GetJoinCommand(H3), "host-exists");
        await H1.Ctl.RunChecked(await GetJoinCommand(H3, "token create --replace h1"));
        await WaitForCluster(H1, H2, H3);
        Assert.Single(await H1.Ctl.Endpoints());
        await container.AssertAddresses("10.9.0.2/16");
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Backup_restores_the_CA_after_both_holders_are_lost()
    {
        await StartCluster(3, OneVoter);
        var backup = Path.Combine(H3.Daemon.Data, "backup");
        await AssertRefused(H3, $"cluster ca backup {backup}", "ca-key-missing");
        await H1.Ctl.RunChecked($"cluster ca backup {backup}");
        await H1.Daemon.Kill();
        await Restart(H2, () => Directory.Delete(H2.Daemon.Data, recursive: true));
        await H3.Ctl.RunChecked("cluster promote");
        await H3.Ctl.RunChecked("cluster forget h1");
        await H3.Ctl.RunChecked("cluster forget h2");
        await WaitForCondition(H3, "ca-key");
        var join = await GetJoinCommand(H3);
        await AssertRefused(H2, join, "ca-key-missing");

        File.Copy(GetPath(H3, "host.key"), Path.Combine(H3.Daemon.Data, "ca.key"));
        await AssertRefused(H3, $"cluster ca restore {H3.Daemon.Data}", "does not belong");
        await H3.Ctl.RunChecked($"cluster ca restore {backup}");
        await H2.Ctl.RunChecked(join);
        await WaitForCluster(H2, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Certificates_renew_automatically_unless_they_expired_on_a_host_without_the_CA_key()
    {
        await StartCluster(3, OneVoter);
        foreach (var (host, minutesLeft) in new[] { (H3, 30), (H1, 30), (H2, -1) })
        {
            await Restart(host, () => Shorten(host, minutesLeft));
            await Eventually.IsTrue(() => IsRenewed(host), "the certificate was not renewed", 60, host);
            await WaitForCluster(H1, H2, H3);
        }

        await Restart(H3, () => Shorten(H3, -1));
        await WaitForCondition(H3, "certificate-renewal");
        await H3.Ctl.RunChecked(await GetJoinCommand(H1, "token create --replace h3"));
        await WaitForCluster(H1, H2, H3);

        await Restart(H3, () => File.WriteAllText(GetPath(H3, "host.pem"), "damaged"));
        Assert.Contains("--replace HOST", (await H3.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await H3.Ctl.RunChecked(await GetJoinCommand(H1, "token create --replace h3"));
        await WaitForCluster(H1, H2, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Remaining_host_becomes_the_standby_when_the_standby_leaves()
    {
        await StartCluster(3, OneVoter);
        await H2.Ctl.RunChecked("cluster leave");
        await Eventually.IsTrue(() => File.Exists(GetPath(H3, "ca.key")), "h3 has no CA key", 30, H1, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Fixed_address_is_available_after_its_block_owner_leaves_a_borrower_behind()
    {
        await StartCluster(3);
        await CreateNetwork(H1, "web");
        await Eventually.Holds(() => H2.Ctl.ReadyNetwork("web"), 20, H2);
        var first = await H2.RunContainer("web --ip 10.9.0.12");
        await H3.RunContainer("web --ip 10.9.0.13");
        await H2.RemoveContainer(first);
        await H2.Ctl.RunChecked("cluster leave");

        var moved = await H1.RunContainer("web --ip 10.9.0.12");

        await moved.AssertAddresses("10.9.0.12/16");
        await WaitForRoute(H3, "10.0.0.1");
        (await H1.Ctl.Journal("verify")).EnsureSuccess();
    }

    private static Task Readdress(LabHost host, string address) =>
        host.Namespace.Ip("addr flush dev eth0 scope global", $"addr add {address}/24 dev eth0");

    private static bool IsRenewed(LabHost host)
    {
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(GetPath(host, "host.pem"));
        return certificate.NotAfter > DateTime.Now.AddDays(360);
    }

    /// <summary>Replaces a host's certificate with one that expires sooner.</summary>
    private void Shorten(LabHost host, int minutesLeft)
    {
        using var authority = X509Certificate2.CreateFromPemFile(GetPath(H1, "ca.pem"), GetPath(H1, "ca.key"));
        using var current = X509CertificateLoader.LoadCertificateFromFile(GetPath(host, "host.pem"));
        var request = new CertificateRequest(current.SubjectName, current.PublicKey, HashAlgorithmName.SHA256);
        foreach (var extension in current.Extensions)
            request.CertificateExtensions.Add(extension);
        using var shortened = request.Create(authority, current.NotBefore, DateTime.Now.AddMinutes(minutesLeft), [1]);
        File.WriteAllText(GetPath(host, "host.pem"), shortened.ExportCertificatePem());
    }
}
