using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clients;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// This host's connection to the cluster: an actor system that is a member, and those of its actors that the host
/// speaks to.
/// </summary>
internal sealed record ClusterSystem(ActorSystem System, IActorRef Node, IActorRef Feeds, IActorRef Membership)
{
    /// <summary>The same on every host: nodes of clusters with other names refuse each other.</summary>
    private const string Name = "ipvland";
    private const string RegistryManager = "registry";

    /// <summary>Where the registry is on the host where it runs, and nothing is on the others.</summary>
    public const string RegistryPath = "/user/" + RegistryManager + "/singleton";

    /// <param name="supervisor">In the host system: hears who is a member.</param>
    /// <param name="host">Likewise: where everything else goes that comes in.</param>
    public static ClusterSystem Start(
        Config config,
        ActorSystemSetup setup,
        NodeContext node,
        IActorRef supervisor,
        ClusterListeners host
    )
    {
        var system = ActorSystem.Create(Name, setup.And(BootstrapSetup.Create().WithConfig(config)));
        if (PeerCertificates.Of(system) is { } peers)
        {
            peers.IsRevoked = p => node.ReadModels.IsRevoked(p.Name, p.Fingerprint);
            peers.HasRevocationList = () => node.ReadModels.RevocationList.IsKnown;
            peers.Clock = node.Clock;
        }

        var proxy = system.ActorOf(
            Props.Create<RegistryProxyActor>(node.Clock, ClusterNodeActor.Patience),
            "registry-proxy"
        );
        var gate = new CatalogueGate(node, host);
        var clusterNode = system.ActorOf(
            Props.Create<ClusterNodeActor>(node, supervisor, host, proxy, gate),
            ClusterNodeActor.Name
        );
        Action<Catalogue> onCatalogue = catalogue =>
        {
            if (gate.Offer(catalogue))
                clusterNode.Tell(ClusterNodeActor.Register.Instance);
        };
        var feeds = system.ActorOf(Props.Create<FeedsActor>(node.Host, host, onCatalogue), FeedsActor.Name);
        if (Cluster.Get(system).SelfRoles.Contains(MemberRoles.Registry))
            StartRegistry(system, node, feeds);
        if (host.Commands is { } commands)
        {
            ClusterClientReceptionist
                .Get(system)
                .RegisterService(
                    system.ActorOf(Props.Create<ClientApiActor>(node, commands), ClientProtocol.ActorName)
                );
        }

        var membership = system.ActorOf(
            Props.Create<MembershipActor>(node, supervisor, host.Host),
            MembershipActor.Name
        );
        return new(system, clusterNode, feeds, membership);
    }

    /// <summary>This host fits among the members: now it may take part. Said twice it is no matter.</summary>
    public void Admit()
    {
        Node.Tell(Admitted.Instance);
        Feeds.Tell(Admitted.Instance);
    }

    private static void StartRegistry(ActorSystem system, NodeContext node, IActorRef feeds)
    {
        system.ActorOf(Props.Create<UndeliveredActor>(true), "undelivered");
        var registry = RegistryActor.Supervised(node, new ClusterDirectory(system), feeds);
        var settings = ClusterSingletonManagerSettings.Create(system).WithRole(MemberRoles.Registry);
        system.ActorOf(
            ClusterSingletonManager.Props(
                Props.Create<RegistryGateActor>(node, registry.Props),
                RegistryActor.Stop.Instance,
                settings
            ),
            RegistryManager
        );
    }
}

/// <summary>
/// To whatever takes part in the cluster: this host is a member, and fits among the others. Before it is known that it
/// does, nothing that they tell is taken, nothing is told, and the registry hears nothing of it.
/// </summary>
internal sealed class Admitted : INoSerializationVerificationNeeded
{
    private Admitted() { }

    public static Admitted Instance { get; } = new();
}
