using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using IpvlanActors.Client;
using IpvlanActors.Hosting;
using IpvlanActors.Testing;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

[Trait("run", "ci")]
public sealed class HostingTests
{
    private const string Quiet = "akka { loggers = [], loglevel = OFF, stdout-loglevel = OFF }";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("remote")]
    [InlineData("cluster")]
    public async Task Service_keeps_its_own_remoting_and_configuration(string provider)
    {
        var hocon = $$"""
            akka.actor.provider = {{provider}}
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """;
        await using var cluster = await IpvlanTestCluster.Start(hosts: 1);
        using var plain = Build(akka => akka.AddHocon(hocon, HoconAddMode.Prepend));
        using var service = Build(akka =>
            akka.AddHocon(hocon, HoconAddMode.Prepend).WithIpvlanClient(Section(("Contacts:0", cluster.Contacts[0])))
        );
        await Task.WhenAll(plain.StartAsync(), service.StartAsync());
        var (peer, system) = (GetSystem(plain), GetSystem(service));

        var ipvlan = service.Services.GetRequiredService<IRequiredActor<IpvlanClient>>().ActorRef;
        Assert.Equal("h1", (await ipvlan.Ask<ClusterInfo>(new GetCluster(), Timeout)).Self.Name);
        Assert.Equal(ipvlan, system.GetIpvlanClient().Actor);
        Assert.Equal(peer.Settings.Config.ToString(true), system.Settings.Config.ToString(true));
        Assert.Throws<InvalidOperationException>(peer.GetIpvlanClient);

        var address = system.Provider.DefaultAddress;
        await peer.ActorSelection(ipvlan.Path.ToStringWithAddress(address)).ResolveOne(Timeout);
        if (provider == "cluster")
        {
            Akka.Cluster.Cluster[] members = [Akka.Cluster.Cluster.Get(system), Akka.Cluster.Cluster.Get(peer)];
            await Task.WhenAll(members.Select(member => member.JoinAsync(address))).WaitAsync(Timeout);
            Assert.Equal(2, members[0].State.Members.Count(m => m.Status is MemberStatus.Up or MemberStatus.Joining));
            Assert.Single((await ipvlan.Ask<ClusterInfo>(new GetCluster(), Timeout)).Hosts);
        }

        var client = system.GetIpvlanClient();
        await Task.WhenAll(plain.StopAsync(), service.StopAsync());
        await system.WhenTerminated.WaitAsync(Timeout);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.Cluster());
    }

    [Fact]
    public async Task Health_check_reports_an_unreachable_cluster_and_a_lost_host()
    {
        await using var cluster = await IpvlanTestCluster.Start(hosts: 2);
        await cluster["h1"].Kill();
        using var service = Build(akka =>
            akka.WithIpvlanClient(Section(("HealthCheckTimeout", "00:00:02")), options =>
                options.Contacts = [cluster["h1"].Contact]
            )
        );
        await service.StartAsync();

        await WaitForHealth(HealthStatus.Unhealthy, cluster["h1"].Contact);
        await cluster["h1"].Restart();
        await WaitForHealth(HealthStatus.Healthy, "connected to host h");
        await cluster["h2"].Kill();
        await WaitForHealth(HealthStatus.Degraded, "cannot reach h2");
        await service.StopAsync();

        Task WaitForHealth(HealthStatus status, string text) =>
            Eventually.True(
                async () =>
                {
                    var checks = service.Services.GetRequiredService<HealthCheckService>();
                    var entry = (await checks.CheckHealthAsync(c => c.Tags.Contains("ipvlan"))).Entries["ipvlan"];
                    return entry.Status == status && entry.Description!.Contains(text, StringComparison.Ordinal);
                },
                $"the check is {status} with '{text}'"
            );
    }

    [Theory]
    [InlineData("Profil", "billing.ipvland", "'Profil'")]
    [InlineData("Profile", "/missing/billing.ipvland", "/missing/billing.ipvland")]
    [InlineData("Contacts:0", "h1", "invalid contact 'h1'")]
    [InlineData("Bind", "eth0", "invalid Bind 'eth0'")]
    [InlineData("Timeout", "30", "00:00:30")]
    [InlineData("HealthCheckTimeout", "00:00:00", "invalid HealthCheckTimeout")]
    [InlineData("Port", "0", "no contacts")]
    public async Task Service_does_not_start_with_invalid_options(string key, string value, string error)
    {
        using var service = Build(akka => akka.WithIpvlanClient(Section((key, value))));

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => service.StartAsync());

        Assert.Contains(error, failure.Message, StringComparison.Ordinal);
    }

    private static IConfiguration Section(params (string Key, string? Value)[] values) =>
        new ConfigurationBuilder().AddInMemoryCollection(values.ToDictionary()).Build();

    private static ExtendedActorSystem GetSystem(IHost host) =>
        (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();

    private static IHost Build(Action<AkkaConfigurationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddHealthChecks();
        builder.Services.AddAkka("billing", akka => configure(akka.AddHocon(Quiet, HoconAddMode.Prepend)));
        return builder.Build();
    }

    /// <summary>Replaces the default lifetime, which would handle the test process's signals.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
