using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Hosting;
using IpvlanActors.Client;

namespace Tenants.Service;

public static class TenantExtensions
{
    /// <summary>
    /// Runs one <see cref="TenantActor"/> for all nodes of the service. Call it after <c>WithIpvlanClient</c>.
    /// </summary>
    /// <param name="port">This node's port on localhost, or 0 for any.</param>
    /// <param name="seed">The port of a running node to join, or 0 to start a new cluster.</param>
    public static AkkaConfigurationBuilder WithTenants(
        this AkkaConfigurationBuilder akka,
        int port = 0,
        int seed = 0
    ) =>
        akka.WithActorRefProvider(ProviderSelection.Cluster.Instance)
            .AddHocon(CreateConfig(port), HoconAddMode.Prepend)
            .AddHocon(ClusterSingleton.DefaultConfig(), HoconAddMode.Append)
            .WithActors(
                (system, registry) =>
                {
                    var cluster = Cluster.Get(system);
                    cluster.JoinSeedNodes([seed == 0 ? cluster.SelfAddress : cluster.SelfAddress.WithPort(seed)]);
                    var props = Props.Create<TenantActor>(registry.Get<IpvlanClient>());
                    var settings = ClusterSingletonManagerSettings.Create(system);
                    system.ActorOf(ClusterSingletonManager.Props(props, settings), "tenants");
                    var proxy = ClusterSingletonProxy.Props(
                        "/user/tenants",
                        ClusterSingletonProxySettings.Create(system)
                    );
                    registry.Register<TenantActor>(system.ActorOf(proxy, "tenants-proxy"));
                }
            );

    // Akka's default split brain resolver keeps the majority, so it takes three nodes to survive the loss of one.
    // The larger frame lets a view of thousands of containers reach another node.
    // With passive connections, Akka can stop reading from a node that restarts immediately, so that it never joins.
    private static string CreateConfig(int port) =>
        $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.remote.dot-netty.tcp.maximum-frame-size = 10 MiB
            akka.remote.use-passive-connections = off
            """;
}
