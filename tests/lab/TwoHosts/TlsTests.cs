using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Tests real daemons with certificates from <c>ipvland certs</c>. A third host on the segment uses a different CA.
/// </summary>
public sealed class TlsTests : IAsyncLifetime
{
    private const string HandshakeFailure = "TLS handshake failed with 10.0.0.3";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-certs-").FullName;
    private readonly List<LabHost> _hosts = [];
    private Underlay? _underlay;

    public async Task InitializeAsync()
    {
        if (Requires.GetSkipReason(Needs.Root) is not null)
            return;
        _underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]), ("h2", ["10.0.0.2/24"]), ("h3", ["10.0.0.3/24"]));
        await CreateCertificates("ours", "h1", "h2");
        await CreateCertificates("theirs", "h3");
        for (var i = 1; i <= 3; i++)
        {
            var config = DaemonConfig.InCluster($"h{i}", $"10.0.0.{i}", "10.0.0.1") with
            {
                Security = TlsConfig(i < 3 ? "ours" : "theirs", $"h{i}"),
            };
            _hosts.Add(LabHost.On(_underlay.Hosts[i - 1], config));
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [KernelFact]
    public async Task Host_with_another_CA_is_rejected_without_disrupting_the_cluster()
    {
        foreach (var host in _hosts)
            await host.Daemon.Start();
        await Eventually.Holds(AssertOnlyTrustedHostsJoined, seconds: 30, [.. _hosts]);

        await Eventually.Holds(
            async () => // The host reports which peer it rejects and why.
                Assert.Contains((await _hosts[2].Ctl.Status()).Problems, p =>
                    p.Contains(
                        "Rejected 10.0.0.1:4053: certificate h1 is signed by ipvland cluster CA",
                        StringComparison.Ordinal
                    )
                ),
            seconds: 30,
            _hosts[2]
        );

        await Eventually.Holds(AssertOnlyTrustedHostsJoined, seconds: 30, [.. _hosts]);
        Assert.DoesNotContain((await _hosts[1].Ctl.Status()).Problems, p =>
            p.Contains("registry", StringComparison.Ordinal)
        );
        // A rejected certificate is logged with its reason, and a TCP probe is not logged.
        Assert.All(_hosts[..2], h => Assert.DoesNotContain(HandshakeFailure, h.Daemon.Log, StringComparison.Ordinal));
        await AssertPlaintextIsRejected("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await AssertPlaintextIsRejected("\0\0\0\u0010junk"u8.ToArray());
        await Eventually.Holds(AssertOnlyTrustedHostsJoined, seconds: 30, [.. _hosts]);
        Assert.Contains(
            "h1.pem is valid for another",
            (await _hosts[0].Ctl.Run("doctor")).Out,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// A host refuses to use a certificate issued for a client, even one signed by the cluster's CA. ClientTlsTests
    /// verifies that its peers would reject that certificate too.
    /// </summary>
    [KernelFact]
    [Trait("run", "full")]
    public async Task Host_configured_with_a_client_certificate_reports_it_and_does_not_join()
    {
        await CreateCertificates("ours", "--role", "client", "ci");
        var client = _hosts[2];
        client.Daemon.Config = client.Daemon.Config with { Security = TlsConfig("ours", "ci") };
        foreach (var host in _hosts)
            await host.Daemon.Start();
        await Eventually.Holds(AssertOnlyTrustedHostsJoined, seconds: 30, [.. _hosts]);
        await Eventually.Holds(
            async () =>
                Assert.Contains((await client.Ctl.Status()).Problems, p =>
                    p.Contains("issued to the client ci, but a host certificate is required", StringComparison.Ordinal)
                ),
            seconds: 30,
            client
        );
        await AssertOnlyTrustedHostsJoined();
    }

    /// <summary>Sends data from h3 to h1's cluster port, and waits for h1 to close the connection and log it.</summary>
    private async Task AssertPlaintextIsRejected(byte[] data)
    {
        using var client = _hosts[2].Namespace.Enter(() => new TcpClient(AddressFamily.InterNetwork));
        await client.ConnectAsync("10.0.0.1", 4053);
        await client.GetStream().WriteAsync(data);
        var error = await Record.ExceptionAsync(() =>
            client.GetStream().CopyToAsync(Stream.Null).WaitAsync(TimeSpan.FromSeconds(20))
        );
        Assert.True(error is null or IOException, $"h1 did not close the connection: {error}");
        await Eventually.IsTrue(
            () => _hosts[0].Daemon.Log.Contains(HandshakeFailure, StringComparison.Ordinal),
            "h1 did not log the rejected connection.",
            seconds: 10,
            _hosts[0]
        );
    }

    private async Task AssertOnlyTrustedHostsJoined()
    {
        foreach (var host in _hosts[..2])
        {
            var members = (await host.Ctl.Cluster()).Members;
            Assert.Equal(
                ["10.0.0.1:4053", "10.0.0.2:4053"],
                members
                    .Where(m => m is { Status: "Up", Reachable: true })
                    .Select(m => m.Address[(m.Address.LastIndexOf('@') + 1)..])
                    .Order()
            );
            Assert.Equal(2, members.Count);
        }
    }

    private async Task CreateCertificates(string folder, params string[] hosts) =>
        (
            await Shell.Run(
                Path.Combine(Machine.BinDirectory, "ipvland"),
                ["certs", "--out", Path.Combine(_folder, folder), .. hosts]
            )
        ).EnsureSuccess();

    private string TlsConfig(string folder, string host) =>
        $$"""
            tls {
              ca = "{{_folder}}/{{folder}}/ca.pem"
              certificate = "{{_folder}}/{{folder}}/{{host}}.pem"
              key = "{{_folder}}/{{folder}}/{{host}}.key"
            }
            """;
}
