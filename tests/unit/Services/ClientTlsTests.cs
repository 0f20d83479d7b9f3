using System.Diagnostics;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Client;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Services;

/// <summary>Verifies that only clients with a certificate from the cluster's CA are served.</summary>
public sealed class ClientTlsTests
{
    private static readonly TestAuthority TrustedCa = new("our CA");
    private static readonly TestAuthority UntrustedCa = new("their CA");

    /// <summary>The number of seconds to wait before concluding that no reply will arrive.</summary>
    private const int NoReplySeconds = 4;

    [Fact]
    public async Task Only_clients_with_a_trusted_certificate_are_served()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () => ActorSystemSetup.Create(TrustedCa.Host().ForRemoting()),
        };
        await host.Start();

        await using var good = Client(port, ToMeshCredentials(TrustedCa.Host("service")), 60);
        Assert.Equal("h1", (await good.Cluster()).Self.Name);
        await using var foreign = Client(port, ToMeshCredentials(UntrustedCa.Host("service")), 2);
        await Assert.ThrowsAsync<TimeoutException>(() => foreign.Cluster());
        await using var plain = Client(port, null, 2);
        await Assert.ThrowsAsync<TimeoutException>(() => plain.Cluster());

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

        await using var client = Client(
            port,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")),
            60
        );
        Assert.Equal("web", (await client.CreateNetwork(new("web") { Subnets = ["10.1.0.0/24"] })).Name);
        var created = JournalReader.Read(host.Backup()).Single(e => e.Event is NetworkCreated);
        Assert.Equal("certificate ci", created.Principal);

        await using var reader = Client(
            port,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Reader, "eve")),
            60
        );
        Assert.Equal("web", Assert.Single(await reader.Networks()).Name);
        await AssertForbidden(() => reader.RemoveNetwork("web"), "certificate eve has read-only access");

        await using var limited = Client(
            port,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "lab", "lab-*")),
            60
        );
        await AssertForbidden(() => limited.RemoveNetwork("web"), "lab-*");
        Assert.Equal("lab-1", (await limited.CreateNetwork(new("lab-1") { Subnets = ["10.2.0.0/24"] })).Name);
    }

    /// <summary>Uses raw Akka remoting with a client certificate instead of the client library.</summary>
    [Fact]
    public async Task Client_certificate_cannot_reach_internal_actors_or_stop_the_receptionist()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () =>
                ActorSystemSetup.Create(TrustedCa.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await host.Start();
        var (client, roleless) = (TrustedCa.IssueForRole(CertificateRole.Client, "ci"), TrustedCa.Host("old"));

        foreach (
            var path in (string[])
                ["/user/client", "/user/node", "/system/cluster/core/daemon", "/system/receptionist/x"]
        )
        {
            Assert.False(await GetsReply(client, port, path, new Identify(path), NoReplySeconds), path);
        }

        Assert.True(await GetsReply(client, port, "/system/receptionist", new Identify("r")));
        Assert.True(await GetsReply(roleless, port, "/user/client", new Identify("c")));
        Assert.False(await GetsReply(client, port, "/system/receptionist", PoisonPill.Instance, NoReplySeconds));
        Assert.True(await GetsReply(client, port, "/system/receptionist", new Identify("it is still there")));
    }

    /// <param name="timeoutSeconds">The timeout in seconds. The default allows for a busy machine.</param>
    private static async Task<bool> GetsReply(
        HostCredentials credentials,
        int port,
        string path,
        object message,
        int timeoutSeconds = 60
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
            ActorSystemSetup.Create(credentials.ForRemoting(), BootstrapSetup.Create().WithConfig(config))
        );
        try
        {
            var (stopwatch, target) = (
                Stopwatch.StartNew(),
                system.ActorSelection($"akka.ssl.tcp://ipvland@127.0.0.1:{port}{path}")
            );
            // An undeliverable Identify gets a local reply with a null subject, so retry.
            while (await target.Ask<object>(message, GetRemainingTime()) is ActorIdentity { Subject: null })
                await Task.Delay(100);
            return true;

            TimeSpan GetRemainingTime() =>
                TimeSpan.FromSeconds(timeoutSeconds) - stopwatch.Elapsed is var remaining && remaining > TimeSpan.Zero
                    ? remaining
                    : throw new AskTimeoutException("Timed out waiting for a reply.");
        }
        catch (AskTimeoutException)
        {
            return false;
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
        await using var client = Client(
            port2,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")),
            12
        );
        Assert.NotEmpty((await client.Cluster()).Self.Name);

        Assert.IsType<AccessReply>(await first.Ask(new ChangeAccessCommand("ci", IsRevoked: true)));
        await Eventually.True(() => second.ReadModels.IsRevoked("ci", ""), "h2 receives the revocation");
        await Assert.ThrowsAsync<TimeoutException>(() => client.Cluster());

        Assert.IsType<AccessReply>(await first.Ask(new ChangeAccessCommand("ci", IsRevoked: false)));
        await using var again = Client(
            port2,
            ToMeshCredentials(TrustedCa.IssueForRole(CertificateRole.Client, "ci")),
            60
        );
        Assert.NotEmpty((await again.Cluster()).Self.Name);
    }

    /// <summary>A host that validated its own certificate would fail before reaching the registry.</summary>
    [Fact]
    public async Task Host_with_a_certificate_for_another_name_is_fenced()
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

    private static MeshCredentials ToMeshCredentials(HostCredentials c) => new(c.Certificate, c.Authorities);

    private static IpvlanClient Client(int port, MeshCredentials? credentials, int seconds) =>
        IpvlanClient.Connect(
            new()
            {
                Contacts = [$"127.0.0.1:{port}"],
                Credentials = credentials,
                Timeout = TimeSpan.FromSeconds(seconds),
            }
        );
}
