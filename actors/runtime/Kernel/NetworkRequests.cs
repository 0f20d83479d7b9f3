using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Updates the kernel when a single network is attached or detached. Runs inside <see cref="ReconcilerActor"/>.
/// </summary>
internal sealed class NetworkRequests(NodeContext node, KernelLanes lanes, KernelEcho echo)
{
    /// <summary>
    /// Networks attached since the last run. Deduplicates the requests from the create command and the catalogue
    /// update.
    /// </summary>
    private readonly Dictionary<NetworkId, Task<bool>> _come = [];

    public void RunBegins() => _come.Clear();

    /// <returns>A task that reports whether the update succeeded, or null if a full run is required.</returns>
    public Task<bool>? Follow(FollowNetwork follow)
    {
        var network = follow.Gone ?? node.View.Current.Networks.GetValueOrDefault(follow.Network);
        if (network?.Spec is not { } spec || follow.Gone is { OwnsParent: true })
            return null;
        if (follow.Gone is not null)
            _come.Remove(follow.Network);
        else if (_come.TryGetValue(follow.Network, out var made))
            return made;

        if (spec.IsRouted)
            echo.OfRoutes();
        if (network.OwnsParent)
            echo.OfParent();
        return follow.Gone is null
            ? _come[follow.Network] = NetworkLinks.Make(lanes, network, node)
            : NetworkLinks.Drop(lanes, network, node);
    }
}
