using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Akka.Actor.Setup;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// Tests real TLS clusters on loopback: which peers are admitted, and what effect rejected peers have.
/// </summary>
[Trait("run", "ci")]
public sealed class TlsTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private static readonly TestAuthority Ours = new("our CA");
    private static readonly TestAuthority Theirs = new("their CA");
    private readonly List<TlsHost> _hosts = [];
    private readonly int[] _ports = FreePort.Take(2);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
    }

    [Fact]
    public async Task Hosts_with_the_same_CA_form_a_cluster_unaffected_by_invalid_connections()
    {
        var (one, two) = (Host(0, seed: 0, () => Ours.Host()), Host(1, seed: 0, () => Ours.Host()));
        await WaitForCluster(one, two);

        await AssertConnectionRejected(one, "GET / HTTP/1.1\r\nHost: h1\r\n\r\n");
        await AssertConnectionRejected(one, "\0\0\0\u0010junk that is no TLS record at all, and then some more of it");
        await AssertConnectionRejected(one, Theirs.Host());
        await AssertConnectionRejected(one, Ours.Expired());
        await AssertConnectionRejected(one, Ours.NotYetValid());
        await AssertConnectionRejected(one, Ours.WithoutRole("printer"));
        await AssertConnectionRejected(one, credentials: null);

        await Eventually.True(() => one.Refusals >= 4, "the host records the rejections");
        Assert.Equal(4, one.Refusals); // a client without a certificate is not counted
        Assert.Equal((1, 1), (one.Starts, two.Starts));
        await WaitForCluster(one, two);
    }

    [Theory]
    [InlineData("expired")]
    [InlineData("foreign")]
    [InlineData("client")]
    [InlineData("no role")]
    public async Task Host_rejects_an_invalid_seed_certificate_and_joins_after_renewal_without_restarting(string defect)
    {
        var bad = Host(0, seed: 0, () => defect switch
            {
                "expired" => Ours.Expired(),
                "client" => Ours.IssueForRole(CertificateRole.Client, "ci"),
                "no role" => Ours.WithoutRole("printer"),
                _ => Theirs.Host(),
            });
        await Eventually.True(() => bad.IsUpWith(1), "the untrusted host forms its own cluster", seconds: 60);
        var good = Host(1, seed: 0, () => Ours.Host());

        await Eventually.True(
            () => good.Refusals >= 3,
            "the joining host rejects the seed's certificate three times",
            seconds: 60
        );
        Assert.Equal(1, good.Starts);
        Assert.DoesNotContain(good.Cluster.Members, m => !m.IsSelf);
        Assert.True(bad.IsUpWith(1));

        await bad.DisposeAsync();
        _hosts.Remove(bad);
        var renewed = Host(0, seed: 0, () => Ours.Host());
        await WaitForCluster(renewed, good);
        Assert.Equal(1, good.Starts);
    }

    [Theory]
    [InlineData(CertificateRole.Client)]
    [InlineData(CertificateRole.Reader)]
    [InlineData(CertificateRole.Admin)]
    public async Task Peer_without_a_host_certificate_cannot_join(CertificateRole role)
    {
        var good = Host(0, seed: 0, () => Ours.IssueForRole(CertificateRole.Host, "h1"));
        await Eventually.True(() => good.IsUpWith(1), "the trusted host forms a cluster", seconds: 60);
        var rejected = ClusterLog.WaitForNext(
            good.Port,
            $"as a host with the {role.ToString().ToLowerInvariant()} certificate of ci"
        );
        var bad = Host(1, seed: 0, () => Ours.IssueForRole(role, "ci"));
        await rejected;
        Assert.DoesNotContain(good.Cluster.Members, m => !m.IsSelf);
        Assert.False(bad.IsUpWith(2));

        await bad.DisposeAsync();
        _hosts.Remove(bad);
        await WaitForCluster(good, Host(1, seed: 0, () => Ours.IssueForRole(CertificateRole.Host, "h2")));
    }

    [Fact]
    public async Task Host_with_an_invalid_certificate_reports_it_and_joins_after_renewal()
    {
        var one = Host(0, seed: 0, () => Ours.Host());
        var renewed = false;
        var two = Host(1, seed: 0, () =>
            Volatile.Read(ref renewed) ? Ours.Host() : throw new CredentialsException("it has expired: renew it.")
        );

        await Eventually.True(
            () => two.Cluster.Problem?.Contains("it has expired: renew it.", StringComparison.Ordinal) == true,
            "the host reports its expired certificate",
            seconds: 60
        );
        Volatile.Write(ref renewed, true);

        await WaitForCluster(one, two);
        Assert.Null(two.Cluster.Problem);
    }

    private TlsHost Host(int port, int seed, Func<HostCredentials> credentials)
    {
        var host = new TlsHost(_ports[port], _ports[seed], credentials);
        _hosts.Add(host);
        return host;
    }

    private static Task WaitForCluster(TlsHost one, TlsHost two) =>
        Eventually.True(() => one.IsUpWith(2) && two.IsUpWith(2), "both are up and see each other", seconds: 60);

    /// <summary>Sends plaintext and asserts that the host closes the connection.</summary>
    private static async Task AssertConnectionRejected(TlsHost host, string bytes)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", host.Port).WaitAsync(WaitTimeout);
        await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(bytes)).AsTask().WaitAsync(WaitTimeout);
        await WaitForClose(client.GetStream());
    }

    /// <summary>
    /// Presents the credentials without validating the server, and asserts that the host closes the connection.
    /// </summary>
    private static async Task AssertConnectionRejected(TlsHost host, HostCredentials? credentials)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", host.Port).WaitAsync(WaitTimeout);
#pragma warning disable CA5359 // this test client accepts any server certificate
        await using var stream = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, _, _, _) => true);
#pragma warning restore CA5359
        try
        {
            await stream
                .AuthenticateAsClientAsync(
                    new SslClientAuthenticationOptions
                    {
                        TargetHost = "h",
                        ClientCertificates = credentials is null ? null : [credentials.Certificate],
                    }
                )
                .WaitAsync(WaitTimeout);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return; // rejected during the handshake
        }

        await WaitForClose(stream);
    }

    private static async Task WaitForClose(Stream stream)
    {
        var buffer = new byte[1024];
        try
        {
            while (await stream.ReadAsync(buffer).AsTask().WaitAsync(WaitTimeout) > 0) { }
        }
        catch (IOException)
        {
            // A connection reset also counts as closed.
        }
    }

    /// <summary>A host that uses the daemon's TLS setup and counts rejected certificates.</summary>
    private sealed class TlsHost : IAsyncDisposable
    {
        private readonly BareCluster _mesh;

        /// <param name="credentials">Called each time the cluster connection starts.</param>
        public TlsHost(int port, int seed, Func<HostCredentials> credentials) =>
            _mesh = new(port, seed, HoconFiles.ClusterTls, [], () =>
                ActorSystemSetup.Create(credentials().ForRemoting())
            );

        public int Port => _mesh.Port;

        public int Starts => _mesh.Starts;

        public int Refusals =>
            KillSwitch.Systems.TryGetValue(Port, out var system) ? PeerTable.Of(system).RejectionCount : 0;

        public ClusterReadModel Cluster => _mesh.Cluster;

        public bool IsUpWith(int members) => _mesh.IsUpWith(members);

        public ValueTask DisposeAsync() => _mesh.DisposeAsync();
    }
}
