using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>The view of <see cref="HostNetworkActor"/> for the operations that run inside it.</summary>
internal interface IHostNetwork : IEntity<HostNetworkCommand, HostNetworkState>
{
    NetworkId Id { get; }

    /// <summary>The network's entry in the latest catalogue that this host has received.</summary>
    CatalogueEntry? Entry { get; }

    IActorRef Self { get; }

    ITimerScheduler Timers { get; }
}
