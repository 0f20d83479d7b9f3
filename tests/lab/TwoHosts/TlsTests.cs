using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Tests real daemons with certificates from <c>ipvland certs</c>. A third host on the segment uses a different CA.
/// </summary>
public sealed class TlsTests : OwnClusterTestBase
{
    private const string HandshakeFailure = "TLS handshake failed with 10.0.0.3";

    private static readonly ClusterOptions Files = new(2) { Formation = Formation.Files, Spares = 1 };

    [KernelFact]
    public async Task Host_with_another_CA_is_rejected_without_disrupting_the_cluster()
    {
        await StartCluster(Files);
        var theirs = Path.Combine(Certificates, "theirs");
        await H3.Daemon.RunProgram("certs", "--out", theirs, "h3");
        H3.Daemon.Config = DaemonConfig.InCluster("h3", H3.Address, theirs, H1.Address);
        await H3.Daemon.Start();

        await H3.WaitForProblem("Rejected 10.0.0.1:4053: certificate h1 is signed by ipvland cluster CA", 30);

        await WaitUntilSettled();
        Assert.DoesNotContain((await H2.Ctl.Status()).Problems, p => p.Contains("registry", StringComparison.Ordinal));
        // The alert with which h3 rejects a certificate is logged, and a TCP probe is not.
        Assert.All(Hosts, h => Assert.DoesNotMatch($"{HandshakeFailure}(?!.* alert )", h.Daemon.Log));
        await AssertPlaintextIsRejected("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await AssertPlaintextIsRejected("\0\0\0\u0010junk"u8.ToArray());
        await WaitUntilSettled();
        Assert.Contains("h1.pem is valid for another", (await H1.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
    }

    /// <summary>
    /// A host refuses to use a certificate issued for a client, even one signed by the cluster's CA. ClientTlsTests
    /// verifies that its peers would reject that certificate too.
    /// </summary>
    [KernelFact]
    [Trait("run", "full")]
    public async Task Host_configured_with_a_client_certificate_reports_it_and_does_not_join()
    {
        await StartCluster(Files);
        await CreateCertificates("--role", "client", "ci");
        H3.Daemon.Config = H3.Daemon.Config with { Security = DaemonConfig.Tls(Certificates, "ci") };
        await H3.Daemon.Start();

        await H3.WaitForProblem("issued to the client ci, but a host certificate is required", 30);
        await AssertSettled(Hosts);
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Hosts_with_insecure_remoting_form_a_cluster_and_warn_about_it()
    {
        await StartCluster(Files, () =>
        {
            foreach (var host in Hosts)
                host.Daemon.Config = host.Daemon.Config with { Security = "insecure-remoting = true" };
            return Task.CompletedTask;
        });

        await RunContainers("--subnet=10.7.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 web");

        await H1.WaitForRoutesVia(H2.Address);
        Assert.Equal(["tls"], (await H1.Ctl.Status()).Conditions.Select(c => c.Code).Except(["kernel"]));
    }

    /// <summary>Sends data from h3 to h1's cluster port, and waits for h1 to close the connection and log it.</summary>
    private async Task AssertPlaintextIsRejected(byte[] data)
    {
        using var client = H3.Namespace.Enter(() => new TcpClient(AddressFamily.InterNetwork));
        await client.ConnectAsync("10.0.0.1", 4053);
        await client.GetStream().WriteAsync(data);
        var error = await Record.ExceptionAsync(() =>
            client.GetStream().CopyToAsync(Stream.Null).WaitAsync(TimeSpan.FromSeconds(20))
        );
        Assert.True(error is null or IOException, $"h1 did not close the connection: {error}");
        await H1.WaitForLog(HandshakeFailure);
    }
}
