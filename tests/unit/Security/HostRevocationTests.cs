using Akka.Actor.Setup;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>Two hosts with short names and TLS. The registry runs on the first.</summary>
[Trait("run", "ci")]
public sealed class HostRevocationTests
{
    private static readonly TestAuthority Authority = new("cluster CA");

    [Fact]
    public async Task Revocation_is_refused_if_it_would_isolate_the_registry()
    {
        var (port, own) = (FreePort.Next(), Authority.IssueForRole(CertificateRole.Host, "h1.example.com"));
        await using var first = CreateHost(1, port, port, own);
        await using var second = CreateHost(2, FreePort.Next(), port, Authority.Host("h2"));
        await first.Start();
        await second.Start();
        await Eventually.True(() => second.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts registered");

        foreach (var holder in new[] { "h1", "H1.example.com", PeerCertificate.Of(own.Certificate).Fingerprint })
        {
            await AssertRefused(first, holder, "ipvlanctl cluster promote");
            await AssertRefused(second, holder, "ipvlanctl cluster promote");
        }

        await AssertRefused(second, "h2.example.com", "on that host itself");
        Assert.Empty(first.ReadModels.Catalogue.Current.Revoked);
    }

    private static ClusterHost CreateHost(int number, int port, int seed, HostCredentials credentials) =>
        new($"h{number}", $"10.0.0.{number}", port, seed)
        {
            Credentials = () => ActorSystemSetup.Create(credentials.ForRemoting()),
        };

    private static async Task AssertRefused(ClusterHost host, string holder, string advice)
    {
        var refused = Assert.IsType<Refused>(await host.Ask(new ChangeAccessCommand(holder, IsRevoked: true)));
        Assert.Contains(advice, refused.Reasons[0].Text, StringComparison.Ordinal);
    }
}
