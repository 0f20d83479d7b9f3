namespace IpvlanActors.Runtime.State;

/// <summary>
/// The endpoints that were re-created from their links. A link records no container names, labels or
/// published ports, so those are missing until the runtime supplies them.
/// </summary>
public sealed class AdoptedEndpoints
{
    /// <summary>The creation time tells an adopted endpoint from a later one with the same ID.</summary>
    private readonly Latest<ImmutableDictionary<EndpointId, DateTimeOffset>> _created = new([]);

    public Task NextChange => _created.NextChange;

    public void Add(EndpointState endpoint) => Add(endpoint.Endpoint, endpoint.Created);

    public void Add(EndpointId endpoint, DateTimeOffset created) =>
        _created.Update(all => all.SetItem(endpoint, created));

    public void Complete(EndpointId endpoint) => _created.Update(all => all.Remove(endpoint));

    public IEnumerable<EndpointState> GetIncomplete(HostView view)
    {
        foreach (var (id, created) in _created.Current)
        {
            if (view.Endpoints.GetValueOrDefault(id) is { IsJoined: true } endpoint && endpoint.Created == created)
                yield return endpoint;
        }
    }
}
