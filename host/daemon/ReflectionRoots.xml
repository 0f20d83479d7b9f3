<!-- The types that Akka finds by name or creates by reflection. ReflectionRootsTests generates this file. -->
<linker>
  <assembly fullname="Akka">
    <type fullname="Akka.Actor.ActorIdentity"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.ActorInitializationException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.ActorInterruptedException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.ActorKilledException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.ActorNotFoundException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.ActorSelectionMessage"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.AskTimeoutException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.CoordinatedShutdownExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.DeathPactException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.DefaultSupervisorStrategy"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Dsl.Act"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.EventStreamActor"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.GuardianActor"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.HashedWheelTimerScheduler"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.IActorRef" preserve="nothing" />
    <type fullname="Akka.Actor.Identify"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.IllegalActorNameException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.IllegalActorStateException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.InboxActor"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.IntentionalActorRestartException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.IntentionalRestart"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.InvalidActorNameException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.InvalidMessageException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Kill"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.LocalActorRefProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.LoggerInitializationException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.PoisonPill"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.PostRestartException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.PreRestartException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Props/ActivatorProducer"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Props/DefaultProducer"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Props/EmptyActor"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Props/FactoryConsumer`1"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.RemoteScope"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.SchedulerException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.StashOverflowException"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Status/Failure"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.Status/Success"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.StoppingSupervisorStrategy"><method name=".ctor" /></type>
    <type fullname="Akka.Actor.SystemGuardianActor"><method name=".ctor" /></type>
    <type fullname="Akka.Configuration.Config"><method name=".ctor" /></type>
    <type fullname="Akka.Configuration.ConfigurationException"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.BoundedDequeBasedMailbox"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.BoundedMailbox"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.ChannelTaskSchedulerProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.CurrentSynchronizationContextDispatcherConfigurator"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.DispatcherConfigurator"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.FutureActor"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.IBoundedDequeBasedMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.IBoundedMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.IDequeBasedMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.IMultipleConsumerSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.IProducesMessageQueue`1" preserve="nothing" />
    <type fullname="Akka.Dispatch.IRequiresMessageQueue`1" preserve="nothing" />
    <type fullname="Akka.Dispatch.IUnboundedDequeBasedMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.IUnboundedMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Dispatch.PinnedDispatcherConfigurator"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.RejectedExecutionException"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.SysMsg.SystemMessage"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.UnboundedDequeBasedMailbox"><method name=".ctor" /></type>
    <type fullname="Akka.Dispatch.UnboundedMailbox"><method name=".ctor" /></type>
    <type fullname="Akka.Event.AddressTerminatedTopicProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Event.DeadLetterListener"><method name=".ctor" /></type>
    <type fullname="Akka.Event.DefaultLogMessageFormatter"><method name=".ctor" /></type>
    <type fullname="Akka.Event.DefaultLogger"><method name=".ctor" /></type>
    <type fullname="Akka.Event.EventStreamUnsubscriber"><method name=".ctor" /></type>
    <type fullname="Akka.Event.ILoggerMessageQueueSemantics" preserve="nothing" />
    <type fullname="Akka.Event.LoggerMailboxType"><method name=".ctor" /></type>
    <type fullname="Akka.Event.LoggingBus/UnhandledMessageForwarder"><method name=".ctor" /></type>
    <type fullname="Akka.Event.SemanticLogMessageFormatter"><method name=".ctor" /></type>
    <type fullname="Akka.Event.StandardOutLogger"><method name=".ctor" /></type>
    <type fullname="Akka.Event.TraceLogger"><method name=".ctor" /></type>
    <type fullname="Akka.Pattern.BackoffOnRestartSupervisor"><method name=".ctor" /></type>
    <type fullname="Akka.Pattern.BackoffSupervisor"><method name=".ctor" /></type>
    <type fullname="Akka.Pattern.IllegalStateException"><method name=".ctor" /></type>
    <type fullname="Akka.Pattern.OpenCircuitException"><method name=".ctor" /></type>
    <type fullname="Akka.Pattern.UserCalledFailException"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.BroadcastGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.BroadcastPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.ConsistentHashingGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.ConsistentHashingPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.DefaultResizer"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.FromConfig"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.NoRouter"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RandomGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RandomPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.ResizablePoolActor"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RoundRobinGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RoundRobinPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RouterActor"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.RouterPoolActor"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.ScatterGatherFirstCompletedGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.ScatterGatherFirstCompletedPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.SmallestMailboxPool"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.TailChoppingGroup"><method name=".ctor" /></type>
    <type fullname="Akka.Routing.TailChoppingPool"><method name=".ctor" /></type>
    <type fullname="Akka.Serialization.ByteArraySerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Serialization.NewtonSoftJsonSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Serialization.NullSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Tools.MatchHandler.*" />
  </assembly>
  <assembly fullname="Akka.Cluster">
    <type fullname="Akka.Cluster.AutoDown"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.AutoDowning"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterActorRefProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterCoreDaemon"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterCoreSupervisor"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterDaemon"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterDomainEventPublisher"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterHeartbeatReceiver"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterHeartbeatSender"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterJoinFailedException"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterReadView/EventBusListener"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.ClusterRemoteWatcher"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.CoordinatedShutdownLeave"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.FirstSeedNodeProcess"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.IClusterMessage" preserve="nothing" />
    <type fullname="Akka.Cluster.JoinSeedNodeProcess"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.NoDowning"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.OnMemberStatusChangedListener"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Routing.ClusterRouterGroupActor"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Routing.ClusterRouterPool"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Routing.ClusterRouterPoolActor"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.SBR.SplitBrainResolver"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.SBR.SplitBrainResolverProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Serialization.ClusterMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Serialization.ReliableDeliverySerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.SplitBrainDecider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.SplitBrainResolver"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Cluster.Tools">
    <type fullname="Akka.Cluster.Tools.Client.ClientResponseTunnel"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Client.ClusterClient"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Client.ClusterClientDiscovery"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Client.ClusterClientReceptionistExtensionProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Client.ClusterReceptionist"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Client.IClusterClientMessage" preserve="nothing" />
    <type fullname="Akka.Cluster.Tools.Client.IClusterClientProtocolMessage" preserve="nothing" />
    <type fullname="Akka.Cluster.Tools.Client.Serialization.ClusterClientMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.DistributedPubSubExtensionProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.DistributedPubSubMediator"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.IDistributedPubSubMessage" preserve="nothing" />
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.Internal.Group"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.Internal.SendToOneSubscriber"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.Internal.Topic"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.PublishSubscribe.Serialization.DistributedPubSubMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.ClusterSingletonManager"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.ClusterSingletonManagerIsStuckException"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.ClusterSingletonProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.ClusterSingletonProxy"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.IClusterSingletonMessage" preserve="nothing" />
    <type fullname="Akka.Cluster.Tools.Singleton.OldestChangedBuffer"><method name=".ctor" /></type>
    <type fullname="Akka.Cluster.Tools.Singleton.Serialization.ClusterSingletonMessageSerializer"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Coordination">
    <type fullname="Akka.Coordination.LeaseProviderExtensionProvider"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Discovery">
    <type fullname="Akka.Discovery.Aggregate.AggregateServiceDiscovery"><method name=".ctor" /></type>
    <type fullname="Akka.Discovery.Config.ConfigServiceDiscovery"><method name=".ctor" /></type>
    <type fullname="Akka.Discovery.DiscoveryProvider"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.DistributedData">
    <type fullname="Akka.DistributedData.DistributedDataProvider"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.Durable.LoadFailedException"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.IReplicatedDataSerialization" preserve="nothing" />
    <type fullname="Akka.DistributedData.IReplicatorMessage" preserve="nothing" />
    <type fullname="Akka.DistributedData.ReadAggregator"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.Replicator"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.Serialization.ReplicatedDataSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.Serialization.ReplicatorMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.DistributedData.WriteAggregator"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Persistence">
    <type fullname="Akka.Persistence.DiscardConfigurator"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Fsm.SnapshotAfterExtensionProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.AsyncReplayTimeoutException"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.AsyncWriteJournal/Resequencer"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.MemoryJournal"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.PersistencePluginProxy"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.PersistencePluginProxyExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.ReplayFilter"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.ReplayMediator"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Journal.SharedMemoryJournal"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Persistence"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.RecoveryPermitter"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.RecoveryTimedOutException"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Serialization.IMessage" preserve="nothing" />
    <type fullname="Akka.Persistence.Serialization.PersistenceMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Serialization.PersistenceSnapshotSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Serialization.Snapshot"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Snapshot.LocalSnapshotStore"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Snapshot.MemorySnapshotStore"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.Snapshot.NoSnapshotStore"><method name=".ctor" /></type>
    <type fullname="Akka.Persistence.ThrowExceptionConfigurator"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Remote">
    <type fullname="Akka.Remote.AddressUidExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.DaemonMsgCreate"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.DeadlineFailureDetector"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointAssociationException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointDisassociatedException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointManager"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointReader"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.EndpointWriter"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.HopelessAssociation"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.InvalidAssociation"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.OversizedPayloadException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.PhiAccrualFailureDetector"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RARP"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.ReliableDeliverySupervisor"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteActorRefProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteActorRefProvider/RemotingTerminator"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteDeploymentWatcher"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteMetricsExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteTransportException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteWatcher"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteWatcher/Heartbeat"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.RemoteWatcher/HeartbeatRsp"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.ResendBufferCapacityReachedException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.ResendUnfulfillableException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Routing.RemoteRouterConfig"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.ActorPathThreadLocalCache"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.ActorRefResolveThreadLocalCache"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.AddressThreadLocalCache"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.DaemonMsgCreateSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.MessageContainerSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.MiscMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.PrimitiveSerializers"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.ProtobufSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Serialization.SystemMessageSerializer"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.ShutDownAssociation"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.AkkaProtocolException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.AkkaProtocolManager"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.AkkaProtocolTransport"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.FailureInjectorException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.FailureInjectorProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.FailureInjectorTransportAdapter"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.InvalidAssociationException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.PduCodecException"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.ProtocolStateActor"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.ThrottleTransportAdapter"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.ThrottledAssociation"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.ThrottlerManager"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.ThrottlerProvider"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.Transport.TransportAdaptersExtension"><method name=".ctor" /></type>
    <type fullname="Akka.Remote.TransportSupervisor"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Client">
    <type fullname="IpvlanActors.Client.Messages.ClientSerializer"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Client.Remoting.PeerTable/Provider"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Client.Remoting.RefusingSerializer"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Client.Remoting.SocketTransport"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Journal">
    <type fullname="IpvlanActors.Journal.JournalSerializer"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Journal.SnapshotSerializer"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Journal.Transfer.JournalCopyActor"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Postgres">
    <type fullname="IpvlanActors.Postgres.PostgresJournal"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Postgres.PostgresSnapshotStore"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Raft">
    <type fullname="IpvlanActors.Raft.ReplicatedJournal"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Raft.ReplicatedJournal/HolderProvider"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Runtime">
    <type fullname="IpvlanActors.Runtime.Clients.ClientApiActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Connection.ClientReferralActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Connection.ClusterNodeActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Connection.ClusterSupervisor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Connection.DeadLetterReplyActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Connection.HostQueryActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Membership.CopyDetectorActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Membership.MembershipActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Protocol.ClusterRoster/Provider"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Protocol.ClusterSerializer"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.NetworkActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.RegistryActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.RegistryGateActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.RegistryLocatorActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.RegistryManagerActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Registry.SqliteRegistryActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Replication.DirectoryActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Replication.FeedsActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Replication.MemberFailureDetector"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Replication.RelayActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Replication.UplinkActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Clustering.Voting.VoterActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Commands.CommandDispatcherActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Directory.DirectoryCacheActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Endpoints.EndpointActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Hosting.HostActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Hosting.NodeActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Hosting.WatchdogActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Kernel.NetlinkActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Kernel.ReconcilerActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Kernel.ThreadPerActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Networks.AdoptionActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Networks.CatalogueCacheActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Networks.HostNetworkActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Networks.NetworksActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Networks.RolloutActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Policy.FilterActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.RequestAbortedException"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Routes.PeerWatchActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Routes.RouteTableActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.ServiceAddresses.ServiceAddressActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.SleepingScheduler"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.SupervisingActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Runtime.Watching.WatchActor"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="IpvlanActors.Sqlite">
    <type fullname="IpvlanActors.Sqlite.SqliteJournal"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Sqlite.SqliteSnapshotStore"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="ipvland">
    <type fullname="IpvlanActors.Daemon.Health.Probes.TunnelEchoActor"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Daemon.Logging.StderrLogger"><method name=".ctor" /></type>
    <type fullname="IpvlanActors.Daemon.Logging.StderrLogger/Rest"><method name=".ctor" /></type>
  </assembly>
</linker>
