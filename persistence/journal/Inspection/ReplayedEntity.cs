namespace IpvlanActors.Journal.Inspection;

/// <summary>The replayed state of the entity behind one persistence ID.</summary>
internal abstract class ReplayedEntity
{
    public abstract object State { get; }

    /// <summary>Creates an empty entity for a persistence ID, or returns null if its kind is unknown.</summary>
    public static ReplayedEntity? Create(string persistenceId) =>
        persistenceId switch
        {
            PersistenceIds.Host or PersistenceIds.Compactions => new DeciderEntity<
                HostDecider,
                HostCommand,
                HostEvent,
                HostState
            >(),
            PersistenceIds.Registry => new DeciderEntity<
                RegistryDecider,
                RegistryCommand,
                RegistryEvent,
                RegistryState
            >(),
            _ when PersistenceIds.IsHostNetwork(persistenceId, out _) => new DeciderEntity<
                HostNetworkDecider,
                HostNetworkCommand,
                HostNetworkEvent,
                HostNetworkState
            >(),
            _ when PersistenceIds.IsNetwork(persistenceId, out _) => new DeciderEntity<
                NetworkDecider,
                NetworkCommand,
                NetworkEvent,
                NetworkState
            >(),
            _ when PersistenceIds.IsEndpoint(persistenceId, out _) => new DeciderEntity<
                EndpointDecider,
                EndpointCommand,
                EndpointEvent,
                EndpointState
            >(),
            _ => null,
        };

    /// <returns>False if the event belongs to another kind of entity and was ignored.</returns>
    public abstract bool Evolve(object @event);

    private sealed class DeciderEntity<TDecider, TCommand, TEvent, TState> : ReplayedEntity
        where TDecider : IDecider<TCommand, TEvent, TState>
        where TState : class
    {
        private TState _state = TDecider.Initial;

        public override object State => _state;

        public override bool Evolve(object @event)
        {
            if (@event is not TEvent typedEvent)
                return false;
            _state = TDecider.Evolve(_state, typedEvent);
            return true;
        }
    }
}
