using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Registry;

/// <summary>The members of <see cref="NetworkActor"/> that its request handlers may use.</summary>
internal interface IClusterNetwork : IEntity<NetworkCommand, NetworkState>
{
    NetworkId Id { get; }

    /// <summary>Reports the network's state to the registry, which publishes it to all hosts.</summary>
    void NotifyRegistry();
}
