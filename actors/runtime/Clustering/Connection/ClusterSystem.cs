using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Clustering.Voting;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>This host's cluster connection: the member actor system and its entry-point actors.</summary>
/// <param name="Replica">Null with PostgreSQL.</param>
internal sealed record ClusterSystem(
    ActorSystem System,
    MembershipSettings Settings,
    IActorRef Node,
    IActorRef Locator,
    IActorRef Feeds,
    IActorRef Relay,
    IActorRef Membership,
    IActorRef Voter,
    IReplica? Replica
)
{
    /// <summary>The same on every host: nodes of clusters with other names refuse each other.</summary>
    private const string Name = "ipvland";

    /// <param name="supervisor">The local actor that receives membership changes.</param>
    /// <param name="host">The local actors that receive all other messages from the cluster.</param>
    public static ClusterSystem Start(
        ClusterOptions options,
        ActorSystemSetup setup,
        NodeContext node,
        IActorRef supervisor,
        ClusterListeners host
    )
    {
        var (config, settings, _) = options;
        var access = new AccessSetup
        {
            IsRevoked = node.ReadModels.IsRevoked,
            HasRevocationList = () => node.ReadModels.RevocationList.IsKnown,
            Clock = node.Clock,
            ServesClients = host.ClientApi is not null,
        };
        settings = node.IsExcludedFromVoting ? settings.WithRoles(MemberRoles.NonVoter) : settings;
        settings = node.Rack.Length > 0 ? settings.WithRoles(MemberRoles.RackRole(node.Rack)) : settings;
        var roles = string.Join(", ", settings.Roles.Concat(MemberRoles.Common).Select(r => $"\"{r}\""));
        config = ConfigurationFactory.ParseString($"akka.cluster.roles = [{roles}]").WithFallback(config).Flatten();
        settings = settings with
        {
            HasResolver = config.GetString("akka.cluster.downing-provider-class") is { Length: > 0 },
        };
        // With a setup, ActorSystem.Create also loads App.config, through a library that does not survive trimming.
        var system = new ActorSystemImpl(Name, config, setup.And(access));
        system.Start();

        var locator = system.ActorOf(Props.Create<RegistryLocatorActor>(node.Clock, supervisor), "registry-locator");
        var (gate, lease) = (new CatalogueGate(node, host), new RegistrationLease(node.Clock));
        var clusterNode = system.ActorOf(
            Props.Create<ClusterNodeActor>(node, supervisor, host, gate, lease),
            ClusterNodeActor.Name
        );
        Action<Catalogue> onCatalogue = catalogue =>
        {
            if (gate.Offer(catalogue))
                clusterNode.Tell(new ClusterNodeActor.Register());
            else
                clusterNode.Tell(new ClusterNodeActor.RegistryChanged());
        };
        var store = new Latest<SortedMap<FeedId, Feed>>(SortedMap<FeedId, Feed>.Empty);
        var feeds = system.ActorOf(Props.Create<FeedsActor>(node.Host, host, store, onCatalogue), FeedsActor.Name);
        var referrals = host.ClientApi is null
            ? ActorRefs.Nobody
            : system.ActorOf(Props.Create<ClientReferralActor>(node), ClientReferralActor.Name);
        var uplink = system.ActorOf(
            Props.Create<UplinkActor>(node, host, store, feeds, referrals, lease),
            UplinkActor.Name
        );
        var relay = system.ActorOf(Props.Create<RelayActor>(node, store, feeds, uplink, lease), RelayActor.Name);
        system.ActorOf(Props.Create<HostQueryActor>(node), HostQueryActor.Name);
        system.ActorOf(Props.Create<CopyDetectorActor>(node), CopyDetectorActor.Name);
        system.EventStream.Subscribe(supervisor, typeof(RosterChanged));
        system.ActorOf(Props.Create<DeadLetterReplyActor>(true), "undelivered");
        IActorRef voter = ActorRefs.Nobody;
        IReplica? replica = null;
        if (settings.Placement is LocalPlacement)
            (voter, replica) = StartVoter(system, options, node, feeds, supervisor, host.Host);
        else if (settings.HasRegistry)
            StartSingleton(system, node, feeds);
        if (host.ClientApi is { } clientApi)
        {
            var api = system.ActorOf(options.WrapClientApi(clientApi), ClientProtocol.ActorName);
            ClusterClientReceptionist.Get(system).RegisterService(api);
        }

        var membership = system.ActorOf(
            Props.Create<MembershipActor>(node, settings, supervisor, host.Host, uplink),
            MembershipActor.Name
        );
        return new(system, settings, clusterNode, locator, feeds, relay, membership, voter, replica);
    }

    /// <summary>
    /// Lets this host exchange data with the cluster after it has passed the compatibility check. Idempotent.
    /// </summary>
    public void Admit()
    {
        Node.Tell(new Admitted());
        Feeds.Tell(new Admitted());
        Relay.Tell(new Admitted());
        Voter.Tell(new Admitted());
    }

    public void SetIntent(VoterIntent intent)
    {
        Voter.Tell(new IntentChanged(intent));
        Membership.Tell(new IntentChanged(intent));
    }

    /// <summary>Starts the actors that place a SQLite registry. They run on every host.</summary>
    private static (IActorRef Voter, IReplica Replica) StartVoter(
        ActorSystem system,
        ClusterOptions options,
        NodeContext node,
        IActorRef feeds,
        IActorRef supervisor,
        IActorRef host
    )
    {
        var replica = options.OpenReplica(
            system,
            new(
                node.Host,
                node.Journal,
                group => LocalPlacement.IsCurrent(node.View.Current.Host, group.Cluster, group.Term),
                (to, packet, timeout) => VoterSurvey.Send(system, node.ReadModels, to, packet, timeout),
                () => system.EventStream.Publish(new ReviewVoters())
            )
            {
                MayBeSlow = peer => SlowPeers.Get(Akka.Cluster.Cluster.Get(system)).MayBeSlow(peer),
            }
        );
        system.RegisterOnTermination(replica.Dispose);
        var directory = new ClusterDirectory(system) { LocalHost = (node.View, host) };
        var supervised = RegistryActor.Supervised(node, directory, feeds);
        var registry = system.ActorOf(
            Props.Create<RegistryManagerActor>(Props.Create<SqliteRegistryActor>(supervised, replica, feeds)),
            ClusterPaths.RegistryManager
        );
        Action promote = () => supervisor.Tell(new EndVoters(node.Now()), ActorRefs.Nobody);
        var voter = system.ActorOf(
            Props.Create<VoterActor>(node, options.Membership, replica, registry, host, promote),
            VoterActor.Name
        );
        return (voter, replica);
    }

    /// <summary>Lets Akka place a PostgreSQL registry on the oldest member that has the role.</summary>
    private static void StartSingleton(ActorSystem system, NodeContext node, IActorRef feeds)
    {
        var registry = RegistryActor.Supervised(node, new ClusterDirectory(system), feeds);
        var settings = ClusterSingletonManagerSettings.Create(system).WithRole(MemberRoles.Registry);
        system.ActorOf(
            ClusterSingletonManager.Props(
                Props.Create<RegistryGateActor>(node, registry),
                new RegistryActor.Stop(),
                settings
            ),
            ClusterPaths.RegistryManager
        );
    }
}

/// <summary>
/// Fails requests that became dead letters because their recipient had stopped. A <see cref="SupervisingActor"/>
/// handles those for its own child.
/// </summary>
internal sealed class DeadLetterReplyActor(bool isClusterSystem) : UntypedActor
{
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    protected override void OnReceive(object message)
    {
        if (message is not DeadLetter letter || letter.Recipient.Path.Name == SupervisingActor.InstanceName)
            return;

        // A finished Ask passes every further reply to the dead letters, with itself as the sender.
        if (letter.Message is Status.Failure)
            return;
        if (!isClusterSystem)
            FailureReplies.Tell(letter.Sender, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
        else if (letter.Message is IRegistryRequest && letter.Recipient.Equals(Context.System.DeadLetters))
            FailureReplies.Tell(letter.Sender, DisconnectedReplies.NotSent); // Akka.Remote had no connection.
        else if (letter.Message is IRegistryRequest or ReclaimHostBlocks or CheckedClaim)
            FailureReplies.Tell(letter.Sender, RegistryRefused.From(FailureReplies.Interrupted));
    }
}
