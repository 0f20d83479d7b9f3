using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>The members of <see cref="HostNetworkActor"/> that its helper classes use.</summary>
internal interface IHostNetwork : IEntity<HostNetworkCommand, HostNetworkState>
{
    NetworkId Id { get; }

    /// <summary>The network's definition and address block owners, as last received from the registry.</summary>
    CatalogueEntry? Entry { get; }

    IActorRef Self { get; }

    ITimerScheduler Timers { get; }
}
