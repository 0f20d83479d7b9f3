using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Serialization;
using IpvlanActors.Client;
using IpvlanActors.Client.Connections;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>
/// Tests what an endpoint name without a host means for each release of the client. The clients are imitated here, and
/// <see cref="ReleasedClientTests"/> runs the real ones.
/// </summary>
[Trait("run", "ci")]
public sealed class EndpointScopeTests
{
    private static readonly TestAuthority Ca = new("our CA");

    [Fact]
    public async Task Endpoint_name_keeps_the_meaning_that_it_had_in_the_client_s_release()
    {
        var ports = FreePort.Take(2);
        await using var h1 = CreateHost(1, ports);
        await using var h2 = CreateHost(2, ports);
        await h1.Start();
        await h2.Start();
        await Eventually.True(() => h1.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts registered", 60);
        await WithClient(ports[0], "", async client =>
        {
            var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
            await client.CreateNetwork(new("shop") { Subnets = ["10.1.0.0/16"], Options = options });
            foreach (var (host, name) in new[] { ("h1", "web"), ("h2", "web"), ("h2", "worker"), ("h2", "job") })
            {
                (host == "h1" ? h1 : h2).Kernel.AddSandbox($"/run/netns/{name}");
                await client.On(host).JoinEndpoint(new("shop", name) { Name = name });
            }

            await Eventually.True(() => h1.ReadModels.Directory.Current.FindByName("web").Length == 2, "it is listed");
            await AssertRefused("reference-ambiguous", client.RemoveEndpoint("web"));
            await client.RemoveEndpoint("job");
        });

        var oldSchema = $"akka.actor.serializers.ipvlan-client = \"{typeof(OldSchema).AssemblyQualifiedName}\"";
        await WithClient(ports[0], oldSchema, async client =>
        {
            await client.RemoveEndpoint("web");
            await AssertRefused("endpoint-unknown", client.RemoveEndpoint("web"));
            await AssertRefused("endpoint-unknown", client.LeaveEndpoint("worker"));
            await AssertRefused("endpoint-unknown", client.RepairEndpoint("worker"));
            await AssertRefused("endpoint-unknown", client.Endpoint("worker"));
        });

        // This client drops the probe.
        await WithClient(ports[0], "akka.remote.untrusted-mode = on", client =>
            AssertRefused("reference-ambiguous", client.Endpoint("worker"))
        );

        Assert.Empty(h1.View.Endpoints);
        Assert.Equal(["web", "worker"], h2.View.Endpoints.Values.Where(e => e.IsJoined).Select(e => e.Name).Order());
    }

    private static ClusterHost CreateHost(int number, IReadOnlyList<int> ports) =>
        new($"h{number}", $"10.0.0.{number}", ports[number - 1], ports[0])
        {
            Credentials = () =>
                ActorSystemSetup.Create(Ca.IssueForRole(CertificateRole.Host, $"h{number}").ForRemoting()),
        };

    private static async Task AssertRefused(string code, Task request) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<IpvlanRefusedException>(() => request)).Code);

    private static async Task WithClient(int port, string settings, Func<IpvlanClient, Task> test)
    {
        var config = ConfigurationFactory
            .ParseString(
                $$"""
                akka { actor.provider = remote, loggers = [], loglevel = OFF }
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
                {{settings}}
                """
            )
            .WithFallback(HoconFiles.ClusterTls)
            .WithFallback(IpvlanClient.Config);
        var credentials = Ca.IssueForRole(CertificateRole.Client, "ci").Mesh.ForRemoting();
        using var system = ActorSystem.Create(
            "service",
            ActorSystemSetup.Create(credentials, BootstrapSetup.Create().WithConfig(config))
        );
        try
        {
            var connection = new UnmarkedConnection(ReceptionistConnection.Open(system, [$"127.0.0.1:{port}"]));
            await using var client = IpvlanClient.Start(system, connection, TimeSpan.FromSeconds(40));
            await test(client);
        }
        finally
        {
            await system.Terminate();
        }
    }

    /// <summary>Sends requests as version 1.0 and older do.</summary>
    private sealed class UnmarkedConnection(IConnection inner) : IConnection
    {
        public Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
        {
            EndpointLocator.GetReference(request)?.AnyHost = false;
            return inner.Ask(request, timeout, cancel);
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    /// <summary>Discards a field that version 0.10 does not know.</summary>
    public sealed class OldSchema(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        private readonly ClientSerializer _current = new(system);

        public override int Identifier => ClientSerializer.Id;

        public override string Manifest(object o) => _current.Manifest(o);

        public override byte[] ToBinary(object obj) => _current.ToBinary(obj);

        public override object FromBinary(byte[] bytes, string manifest)
        {
            var message = _current.FromBinary(bytes, manifest);
            return message is Wire.Request { ListRules: not null } ? new Wire.Request() : message;
        }
    }
}
