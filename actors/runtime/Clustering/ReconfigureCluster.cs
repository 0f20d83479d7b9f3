using Akka.Actor;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Published to close the cluster connection and reopen it with the configuration in effect by then.</summary>
/// <param name="WhileClosed">Changes the configuration while no cluster actor system is running.</param>
public sealed record ReconfigureCluster(string Reason, Func<Task> WhileClosed) : INoSerializationVerificationNeeded;

/// <summary>The settings that can change between two cluster connections.</summary>
public sealed record ClusterOptions(Akka.Configuration.Config Config, bool ServesClients);
