using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

public sealed class EnrolledClusterTests : EnrolmentTestBase
{
    private static readonly ClusterOptions OneVoter = new(3) { Settings = "registry.voters = 1" };

    [KernelFact]
    [Trait("run", "full")]
    public async Task Host_joins_with_an_earlier_token_while_the_registry_fails_over()
    {
        await StartStandalone(4);
        var join = await H1.GetJoinCommand("init");
        await Enrol(join, H2, H3);
        await WaitUntilSettled(H1, H2, H3);
        await CreateNetwork(H1, "web");
        foreach (var voter in Hosts.Take(3))
        {
            await voter.WaitForOutput("cluster ca status", "CA key: +h1, h2, h3", 90);
            Assert.DoesNotContain((await voter.Ctl.Status()).Conditions, c => c.Code == "ca-key");
        }

        await H1.Daemon.Kill();
        await Hosts[3].Ctl.RunChecked(join.Replace("10.0.0.1 ", "10.0.0.3 ", StringComparison.Ordinal));

        await Hosts[3].WaitForNetwork("web");
    }

    [KernelFact]
    public async Task Whole_backup_restores_a_host_on_an_empty_disk_and_a_journal_alone_names_the_missing_keys()
    {
        await StartCluster(new(2));
        await CreateNetwork(H1, "web");
        await H2.RunContainer("web");
        var (data, id) = (H2.Daemon.Data, (await H2.Ctl.Status()).HostId);
        await H2.Daemon.RunProgram("journal", "backup", $"{data}.db", "--data", data);
        await H2.Daemon.RunProgram("journal", "backup", "--all", $"{data}.tar", "--data", data);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode($"{data}.tar"));

        await Restore($"{data}.db");
        await H2.WaitForOutput("status", "cluster keys are missing", 10);
        Assert.DoesNotMatch("cluster (forget|form|promote)", (await H2.Ctl.Run("status")).Out);

        foreach (var text in (string[])["PRIVATE KEY", "host.key\n"]) // content, and a name in an extended header
        {
            var damaged = await File.ReadAllBytesAsync($"{data}.tar");
            damaged[damaged.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(text))]++;
            await File.WriteAllBytesAsync($"{data}.damaged", damaged);
            var refusal = await Assert.ThrowsAsync<LabException>(() => Restore($"{data}.damaged"));
            Assert.Contains("does not match its checksum", refusal.Message, StringComparison.Ordinal);
        }

        await Restore($"{data}.tar");
        await WaitUntilSettled(H1, H2);

        // The former machine may only be cut off, so the operator must confirm its replacement.
        await H2.Daemon.Kill();
        await Renumber(H2, 72);
        await Restore($"{data}.tar");
        await H2.WaitForOutput("status", "removes only the former address", 40);
        await H1.Ctl.RunChecked("cluster forget h2");
        await WaitUntilSettled(H1, H2);
        Assert.Equal(id, (await H2.Ctl.Status()).HostId);
        Assert.Single(await H2.Ctl.Endpoints());

        async Task Restore(string file)
        {
            await H2.Daemon.Stop();
            await Shell.Run("rm", ["-rf", data]);
            await H2.Daemon.RunProgram("journal", "restore", file, "--data", data);
            await H2.Daemon.Start();
        }
    }

    [KernelFact]
    public async Task Hosts_follow_their_address_changes()
    {
        await StartCluster(new(2));
        await CreateNetwork(H1, "web");
        await H1.RunContainer("web");
        await H2.RunContainer("web");
        await Renumber(H2, 72);
        await H1.WaitForRoutesVia("10.0.0.72", 40);
        await WaitUntilSettled(H1, H2);
        await Renumber(H1, 71);
        await H2.WaitForRoutesVia("10.0.0.71", 40);
        await WaitUntilSettled(H1, H2);
        await CreateNetwork(H2, "db", 8);

        // The address 72 may have been a floating one, so the host prefers its first address.
        await H2.Namespace.Ip("addr add 10.0.0.2/24 dev eth0");
        await H1.WaitForRoutesVia("10.0.0.2", 40);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Hosts_find_each_other_through_any_one_of_them_after_all_addresses_change()
    {
        await StartCluster(new(3));

        // Each host is the contact once, because only one of them wins the election.
        for (var contact = 0; contact < Hosts.Length; contact++)
        {
            await Task.WhenAll(Hosts.Select(h => h.Daemon.Kill()));
            foreach (var (index, host) in Hosts.Index())
                await Renumber(host, 70 + (10 * contact) + index);
            await Task.WhenAll(Hosts.Select(h => h.Daemon.Start()));
            foreach (var host in Hosts)
                await host.WaitForLog($"@{host.Address}:4053", 20);

            var join = $"cluster join {Hosts[contact].Address}";
            foreach (var host in Hosts.Except([Hosts[contact]]))
                await host.Ctl.RunChecked(join);
            await WaitUntilSettled(H1, H2, H3);
        }
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Promoted_host_gets_the_CA_key_from_the_standby_and_readmits_the_wiped_first_host()
    {
        await StartCluster(OneVoter);
        await CreateNetwork(H1, "web");
        var container = await H1.RunContainer("web --ip 10.9.0.2");
        Assert.Equal([true, true, false], Hosts.Select(h => File.Exists(GetPath(h, "ca.key"))));
        await H1.Daemon.Restart(() => Directory.Delete(H1.Daemon.Data, recursive: true));
        await H3.Ctl.RunChecked("cluster promote");

        await H1.AssertRefused(await H3.GetJoinCommand(), "host-exists");
        await H1.Ctl.RunChecked(await H3.GetJoinCommand("token create --replace h1"));
        await WaitUntilSettled(H1, H2, H3);
        Assert.Single(await H1.Ctl.Endpoints());
        await container.AssertAddresses("10.9.0.2/16");
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Backup_restores_the_CA_after_both_holders_are_lost()
    {
        await StartCluster(OneVoter);
        var backup = Path.Combine(H3.Daemon.Data, "backup");
        await H3.AssertRefused($"cluster ca backup {backup}", "ca-key-missing");
        await H1.Ctl.RunChecked($"cluster ca backup {backup}");
        await H1.Daemon.Kill();
        await H2.Daemon.Restart(() => Directory.Delete(H2.Daemon.Data, recursive: true));
        await H3.Ctl.RunChecked("cluster promote");
        await H3.Ctl.RunChecked("cluster forget h1");
        await H3.Ctl.RunChecked("cluster forget h2");
        await H3.WaitForCondition("ca-key");
        var join = await H3.GetJoinCommand();
        await H2.AssertRefused(join, "ca-key-missing");

        File.Copy(GetPath(H3, "host.key"), Path.Combine(H3.Daemon.Data, "ca.key"));
        await H3.AssertRefused($"cluster ca restore {H3.Daemon.Data}", "does not belong");
        await H3.Ctl.RunChecked($"cluster ca restore {backup}");
        await H2.Ctl.RunChecked(join);
        await WaitUntilSettled(H2, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Certificates_renew_automatically_unless_they_expired_on_a_host_without_the_CA_key()
    {
        await StartCluster(OneVoter);
        foreach (var (host, minutesLeft) in new[] { (H3, 30), (H1, 30), (H2, -1) })
        {
            await host.Daemon.Restart(() => Shorten(host, minutesLeft));
            await Eventually.IsTrue(() => IsRenewed(host), "the certificate was not renewed", 60, host);
            await WaitUntilSettled(H1, H2, H3);
        }

        await H3.Daemon.Restart(() => Shorten(H3, -1));
        await H3.WaitForCondition("certificate-renewal");
        await H3.Ctl.RunChecked(await H1.GetJoinCommand("token create --replace h3"));
        await WaitUntilSettled(H1, H2, H3);

        await H3.Daemon.Restart(() => File.WriteAllText(GetPath(H3, "host.pem"), "damaged"));
        Assert.Contains("--replace HOST", (await H3.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await H3.Ctl.RunChecked(await H1.GetJoinCommand("token create --replace h3"));
        await WaitUntilSettled(H1, H2, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Remaining_host_becomes_the_standby_when_the_standby_leaves()
    {
        await StartCluster(OneVoter);
        await H2.Ctl.RunChecked("cluster leave");
        await Eventually.IsTrue(() => File.Exists(GetPath(H3, "ca.key")), "h3 has no CA key", 30, H1, H3);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Fixed_address_is_available_after_its_block_owner_leaves_a_borrower_behind()
    {
        await StartCluster(new(3));
        await CreateNetwork(H1, "web");
        await H2.WaitForNetwork("web");
        var first = await H2.RunContainer("web --ip 10.9.0.12");
        await H3.RunContainer("web --ip 10.9.0.13");
        await H2.RemoveContainer(first);
        await H2.Ctl.RunChecked("cluster leave");

        var moved = await H1.RunContainer("web --ip 10.9.0.12");

        await moved.AssertAddresses("10.9.0.12/16");
        await H3.WaitForRoutesVia("10.0.0.1", 40);
        (await H1.Ctl.Journal("verify")).EnsureSuccess();
    }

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
