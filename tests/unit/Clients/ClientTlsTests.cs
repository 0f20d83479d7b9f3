using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Client;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Verifies that only clients with a certificate from the cluster's CA are served.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ClientTlsTests
{
    private static readonly TestAuthority TrustedCa = new("our CA");
    private static readonly TestAuthority UntrustedCa = new("their CA");

    [Fact]
    public async Task Only_clients_with_a_trusted_certificate_are_served()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () => ActorSystemSetup.Create(TrustedCa.Host().ForRemoting()),
        };
        await host.Start();

        await using var good = Client(port, ToMeshCredentials(TrustedCa.Host("service")));
        Assert.Equal("h1", (await good.Cluster()).Self.Name);
        await AssertRejected(port, null, "TLS handshake failed");
        var foreign = new MeshCredentials(UntrustedCa.Host("service").Certificate, [TrustedCa.Certificate]);
        await AssertRejected(port, foreign, "rejected the certificate");
        await AssertRejected(port, TrustedCa.WithoutRole("printer").Mesh, "certificate printer has no role");

        Assert.Equal("web", (await good.CreateNetwork(new("web") { Subnets = ["10.1.0.0/24"] })).Name);
    }

    [Fact]
    public async Task Certificate_roles_are_enforced_and_the_caller_is_journaled()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await host.Start();

        await using var client = Client(port, ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")));
        Assert.Equal("web", (await client.CreateNetwork(new("web") { Subnets = ["10.1.0.0/24"] })).Name);
        var created = JournalReader.Read(host.Backup()).Single(e => e.Event is NetworkCreated);
        Assert.Equal("certificate ci", created.Principal);

        await using var reader = Client(port, ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Reader, "eve")));
        Assert.Equal("web", Assert.Single(await reader.Networks()).Name);
        await AssertForbidden(() => reader.RemoveNetwork("web"), "certificate eve has read-only access");

        await using var limited = Client(
            port,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "lab", "lab-*"))
        );
        await AssertForbidden(() => limited.RemoveNetwork("web"), "lab-*");
        Assert.Equal("lab-1", (await limited.CreateNetwork(new("lab-1") { Subnets = ["10.2.0.0/24"] })).Name);
    }

    /// <summary>Uses raw Akka remoting with a client certificate instead of the client library.</summary>
    [Fact]
    public async Task Client_cannot_reach_internal_actors_or_stop_the_actor_that_accepts_clients()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await host.Start();
        Assert.True(await host.ReadModels.RevocationList.Wait(TimeSpan.FromMinutes(1), CancellationToken.None));
        var client = TrustedCa.IssueForRole(CertificateRole.Client, "ci");

        await WithRemoting(TrustedCa.Host("h2"), port, select => WaitForActor(select("/user/client")));
        await WithRemoting(client, port, async select =>
        {
            var receptionist = select("/system/receptionist");
            await WaitForActor(receptionist);
            string[] paths = ["/user/client", "/user/node", "/system/cluster/core/daemon", "/system/receptionist/x"];
            foreach (var path in paths)
                await AssertIgnored(select(path), new Identify(path));
            await AssertIgnored(receptionist, PoisonPill.Instance);

            async Task AssertIgnored(ActorSelection target, object message)
            {
                var ignored = ClusterLog.WaitForNext(port, "ignoring a host-only message");
                var reply = target.Ask<object>(message);
                await ignored;
                await WaitForActor(receptionist);
                Assert.False(reply.IsCompleted, target.PathString);
            }
        });
    }

    /// <summary>
    /// Pings the actor with Akka's Identify message until it replies. An undeliverable Identify gets a local reply with
    /// a null Subject, so one attempt is not enough.
    /// </summary>
    private static Task WaitForActor(ActorSelection target) =>
        Eventually.True(
            async () => await target.Ask<ActorIdentity>(new Identify(0), TimeSpan.FromMinutes(1)) is { Subject: { } },
            $"{target.PathString} replies"
        );

    private static async Task AssertRejected(int port, MeshCredentials? credentials, string logMessage)
    {
        var rejected = ClusterLog.WaitForNext(port, logMessage);
        await using var client = Client(port, credentials);
        var request = client.Cluster();
        await rejected;
        Assert.False(request.IsCompletedSuccessfully);
    }

    private static async Task WithRemoting(
        HostCredentials credentials,
        int port,
        Func<Func<string, ActorSelection>, Task> test
    )
    {
        var config = ConfigurationFactory
            .ParseString("akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }")
            .WithFallback(
                ConfigurationFactory.ParseString("akka { actor.provider = remote, loggers = [], loglevel = OFF }")
            )
            .WithFallback(HoconFiles.ClusterTls)
            .WithFallback(IpvlanClient.Config);
        using var system = ActorSystem.Create(
            "somebody",
            ActorSystemSetup.Create(credentials.Mesh.ForRemoting(), BootstrapSetup.Create().WithConfig(config))
        );
        try
        {
            await test(path => system.ActorSelection($"akka.ssl.tcp://ipvland@127.0.0.1:{port}{path}"));
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public async Task Revocation_on_one_host_takes_effect_on_all_hosts_immediately()
    {
        var (port1, port2) = (FreePort.Next(), FreePort.Next());
        await using var first = new ClusterHost("h1", "10.0.0.1", port1, port1)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await using var second = new ClusterHost("h2", "10.0.0.2", port2, port1)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h2").ForRemoting()),
        };
        await first.Start();
        await second.Start();
        await Eventually.True(() => first.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts registered", 60);
        await using var client = Client(port2, ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")));
        Assert.NotEmpty((await client.Cluster()).Self.Name);

        var rejected = ClusterLog.WaitForNext(port2, "revoked");
        Assert.IsType<AccessReply>(await first.Ask(new ChangeAccessCommand("ci", IsRevoked: true)));
        await Eventually.True(() => second.ReadModels.IsRevoked("ci", ""), "h2 receives the revocation");
        var request = client.Cluster();
        await rejected;
        Assert.False(request.IsCompletedSuccessfully);

        Assert.IsType<AccessReply>(await first.Ask(new ChangeAccessCommand("ci", IsRevoked: false)));
        await Eventually.True(() => !second.ReadModels.IsRevoked("ci", ""), "h2 lifts the revocation");
        await using var again = Client(port2, ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")));
        Assert.NotEmpty((await again.Cluster()).Self.Name);
    }

    /// <summary>
    /// The test bypasses the host's startup check of its own certificate, so that the registry's check is reached.
    /// </summary>
    [Fact]
    public async Task Host_cannot_register_with_a_certificate_issued_to_another_host()
    {
        var (port1, port2) = (FreePort.Next(), FreePort.Next());
        await using var host = new ClusterHost("h1", "10.0.0.1", port1, port1)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await using var other = new ClusterHost("h3", "10.0.0.2", port2, port1)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h2").ForRemoting()),
        };
        await host.Start();
        await other.Start();
        await Eventually.True(
            () =>
                other.ReadModels.Fence?.Text.Contains(
                    "its name is h3, but its certificate was issued to h2",
                    StringComparison.Ordinal
                ) == true,
            "the host is fenced with a reason that includes both names",
            seconds: 60
        );
        Assert.DoesNotContain(host.ReadModels.Catalogue.Current.Hosts, h => h.Value.Name == "h3");
    }

    private static async Task AssertForbidden(Func<Task> request, string reason)
    {
        var refused = await Assert.ThrowsAsync<IpvlanRefusedException>(request);
        Assert.Equal("forbidden", refused.Code);
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plaintext_to_a_remote_host_requires_InsecureRemoting()
    {
        var e = Assert.Throws<ArgumentException>(() =>
            IpvlanClient.Connect(new() { Contacts = ["10.0.0.1:4053"], Bind = System.Net.IPAddress.Parse("10.0.0.9") })
        );
        Assert.Contains("InsecureRemoting", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_contact_leaves_no_actor_system_listening()
    {
        var port = FreePort.Next();
        Assert.Throws<ArgumentException>(() =>
            IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{FreePort.Next()}", "no port"], Port = port })
        );
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, port);
        Assert.Null(Record.Exception(listener.Start));
    }

    private static MeshCredentials ToMeshCredentials(HostCredentials c) => new(c.Certificate, c.Authorities);

    private static IpvlanClient Client(int port, MeshCredentials? credentials) =>
        IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{port}"], Credentials = credentials });
}
