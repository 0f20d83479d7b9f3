using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Tests.Unit.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Remoting;

[Trait("run", "ci")]
public sealed class TlsSetupTests
{
    private static readonly TestAuthority Ca = new("CA");

    [Fact]
    public async Task Renewed_certificate_is_used_for_new_connections_and_keeps_existing_ones()
    {
        var current = Ca.Host("before");
        await using var host = new RemoteSystem(new TlsSetup(() => current.Mesh));
        await using var early = new RemoteSystem(Ca.Host().ForRemoting());
        await early.Ask(host);

        current = Ca.Host("after");
        await using var late = new RemoteSystem(Ca.Host().ForRemoting());
        await Task.WhenAll(early.Ask(host), late.Ask(host));

        Assert.Equal("before", early.Peers.FindHost(host.Address)?.Name);
        Assert.Equal("after", late.Peers.FindHost(host.Address)?.Name);
        Assert.Equal("after", host.Peers.Local?.Name);
    }

    [Fact]
    public async Task Peer_without_a_valid_certificate_reaches_only_the_enrolment_handler()
    {
        var own = Ca.Host();
        await using var host = new RemoteSystem(
            new TlsSetup(() => own.Mesh)
            {
                Enrolment = async (stream, remote, peer, cancel) =>
                    await stream.WriteAsync(Encoding.UTF8.GetBytes($"{remote.Address} {peer?.Name ?? "none"}"), cancel),
            },
            access: new() { IsRevoked = peer => peer.Name == "revoked" }
        );

        Assert.Equal("127.0.0.1 h2", await Read(Ca.Host("h2"), enrol: true));
        HostCredentials?[] invalid =
        [
            null,
            Ca.Expired(),
            Ca.Host("revoked"),
            Ca.WithoutRole("printer"),
            new TestAuthority("other").Host(),
        ];
        foreach (var credentials in invalid)
        {
            Assert.Equal("127.0.0.1 none", await Read(credentials, enrol: true));
            Assert.Empty(await Read(credentials, enrol: false));
        }

        await using var member = new RemoteSystem(Ca.Host().ForRemoting());
        Assert.Equal("ping", await member.Ask(host));

        async Task<string> Read(HostCredentials? credentials, bool enrol)
        {
            await using var stream = new SslStream(await Tcp.Connect(host.Address, default));
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    ApplicationProtocols = enrol ? [ContactDialer.Enrolment] : null,
                    ClientCertificateContext = credentials is null
                        ? null
                        : SslStreamCertificateContext.Create(credentials.Certificate, null, offline: true),
                    RemoteCertificateValidationCallback = (_, server, _, _) =>
                        own.Validate(server as X509Certificate2) is null,
                }
            );
            using var reader = new StreamReader(stream);
            return await reader.ReadToEndAsync().WaitAsync(RemoteSystem.Timeout);
        }
    }
}
