using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Journal.Inspection;

/// <summary>The replayed state of the entity behind one persistence ID.</summary>
internal abstract class Subject
{
    public abstract object State { get; }

    /// <summary>Creates the subject for a persistence ID, or returns null if its kind is unknown.</summary>
    public static Subject? Of(string persistenceId) =>
        persistenceId switch
        {
            PersistenceIds.Host => new Decided<HostDecider, HostCommand, HostEvent, HostState>(),
            PersistenceIds.Registry => new Decided<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(),
            _ when PersistenceIds.IsHostNetwork(persistenceId, out _) => new Decided<
                HostNetworkDecider,
                HostNetworkCommand,
                HostNetworkEvent,
                HostNetworkState
            >(),
            _ when PersistenceIds.IsNetwork(persistenceId, out _) => new Decided<
                NetworkDecider,
                NetworkCommand,
                NetworkEvent,
                NetworkState
            >(),
            _ when PersistenceIds.IsEndpoint(persistenceId, out _) => new Decided<
                EndpointDecider,
                EndpointCommand,
                EndpointEvent,
                EndpointState
            >(),
            _ => null,
        };

    /// <returns>False if the event belongs to another kind of entity and was ignored.</returns>
    public abstract bool Evolve(object @event);

    private sealed class Decided<TDecider, TCommand, TEvent, TState> : Subject
        where TDecider : IDecider<TCommand, TEvent, TState>
        where TState : class
    {
        private TState _state = TDecider.Initial;

        public override object State => _state;

        public override bool Evolve(object @event)
        {
            if (@event is not TEvent ours)
                return false;
            _state = TDecider.Evolve(_state, ours);
            return true;
        }
    }
}
