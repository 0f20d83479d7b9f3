namespace IpvlanActors.Domain.Endpoints;

/// <summary>Summarizes the period in which a current or former endpoint held its addresses.</summary>
/// <param name="RequestedBy">The principal that created the endpoint.</param>
public sealed record EndpointRecord(
    EndpointId Endpoint,
    NetworkId Network,
    string EndpointName,
    ValueList<Ip> Addresses,
    DateTimeOffset From,
    string RequestedBy
)
{
    public const string Active = "active";
    public const string Removed = "removed";

    /// <summary>The endpoint was removed after its last join had failed.</summary>
    public const string Failed = "failed";

    /// <summary>The registry revoked an address, so another host may have it even if the endpoint exists.</summary>
    public const string Fenced = "fenced";

    /// <summary>The SLAAC address that was searched for was lost while the endpoint still existed.</summary>
    public const string Expired = "expired";

    /// <summary>The endpoint existed when its host became unreachable, which is the start of the record.</summary>
    public const string LastKnown = "last-known";

    /// <summary>The endpoint gave up the service address that was searched for.</summary>
    public const string Released = "released";

    /// <inheritdoc cref="EndpointNames.GetDisplayName"/>
    public string Name { get; init; } = EndpointName;

    /// <inheritdoc cref="EndpointNames.Runtime"/>
    public string Runtime { get; init; } = "";

    /// <inheritdoc cref="EndpointNames.ContainerId"/>
    public string ContainerId { get; init; } = "";

    /// <inheritdoc cref="EndpointNames.Network"/>
    public string RuntimeNetwork { get; init; } = "";

    /// <summary>The network's name in ipvland, or empty if it has not been looked up.</summary>
    public string NetworkName { get; init; } = "";

    /// <inheritdoc cref="DirectoryEntry.Mac"/>
    public string Mac { get; init; } = "";

    public string State { get; init; } = Active;

    /// <summary>The time at which the endpoint lost its addresses, or null if it still has them.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The principal that ended the period, or empty.</summary>
    public string EndedBy { get; init; } = "";

    /// <summary>Summarizes an endpoint's events, or returns null if its creation is not among them.</summary>
    public static EndpointRecord? Create(IEnumerable<EndpointEvent> events)
    {
        EndpointRecord? record = null;
        var state = EndpointDecider.Initial;
        foreach (var @event in events)
        {
            record = (@event, record) switch
            {
                (EndpointCreated e, _) => new(
                    e.Endpoint,
                    e.Network,
                    e.Name,
                    [.. e.Addresses.Select(a => a.Address)],
                    e.Stamp.At,
                    GetPrincipal(e)
                ),
                (EndpointLeft { Reason: LeaveReason.Fenced }, { Until: null }) => record.End(Fenced, @event),
                (EndpointRemoved, { Until: null }) => record.End(
                    state.Stage == EndpointStage.Failed ? Failed : Removed,
                    @event
                ),
                (EndpointJoined or EndpointHandedOver, { State: Fenced }) => record with
                {
                    State = Active,
                    Until = null,
                    EndedBy = "",
                },
                _ => record,
            };
            state = EndpointDecider.Evolve(state, @event);
        }

        return record is null
            ? null
            : record with
            {
                Name = state.Names.GetDisplayName(record.EndpointName),
                Runtime = state.Names.Runtime,
                ContainerId = state.Names.ContainerId,
                RuntimeNetwork = state.Names.Network,
                Mac = state.Spec.Mac ?? "",
            };
    }

    /// <summary>Returns every name that an endpoint has ever had. Names may repeat.</summary>
    public static IEnumerable<string> GetAllNames(IEnumerable<EndpointEvent> events) =>
        Replay(events).SelectMany(state => state.Names.GetLookupNames(state.Name));

    internal static bool HadName(IEnumerable<EndpointEvent> events, string text) =>
        Replay(events).Any(state => state.Names.MatchesInScope(text, state.Name));

    private static IEnumerable<EndpointState> Replay(IEnumerable<EndpointEvent> events)
    {
        var state = EndpointDecider.Initial;
        foreach (var @event in events)
            yield return state = EndpointDecider.Evolve(state, @event);
    }

    private static string GetPrincipal(EndpointEvent @event) =>
        @event.Stamp.Asker is { Length: > 0 } principal ? principal : Stamp.Unknown;

    internal EndpointRecord End(string state, EndpointEvent @event) =>
        this with
        {
            State = state,
            Until = @event.Stamp.At,
            EndedBy = GetPrincipal(@event),
        };
}
