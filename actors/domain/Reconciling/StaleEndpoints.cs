using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Finds the endpoints of a restored journal that were removed after the backup. Their addresses may have been reused
/// since, so their links must not be re-created.
/// </summary>
public static class StaleEndpoints
{
    /// <summary>Returns the joined endpoints whose namespace exists but does not contain their link.</summary>
    public static ImmutableHashSet<EndpointId> Find(HostView restored, ImmutableArray<ObservedSandbox> sandboxes)
    {
        var existing = sandboxes.Where(s => s.Exists).Select(s => s.Sandbox).ToHashSet();
        var links = sandboxes.SelectMany(s => s.Slaves).Select(s => s.Link.Alias).ToHashSet(StringComparer.Ordinal);
        return
        [
            .. restored
                .Endpoints.Values.Where(e =>
                    e is { IsJoined: true, IsHandedOver: false } && existing.Contains(e.Sandbox!)
                )
                .Where(e => !links.Contains(Ownership.SlaveAlias(e.Network, e.Endpoint)))
                .Select(e => e.Endpoint),
        ];
    }
}
