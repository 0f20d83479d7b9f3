using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Registry;

/// <summary>The view of <see cref="NetworkActor"/> for the operations that run inside it.</summary>
internal interface IClusterNetwork : IEntity<NetworkCommand, NetworkState>
{
    NetworkId Id { get; }

    /// <summary>Reports the network's state to the registry, which publishes it to all hosts.</summary>
    void NotifyRegistry();
}
