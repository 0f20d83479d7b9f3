namespace IpvlanActors.Runtime.Networks;

/// <summary>Detaches all networks so that this host can leave the cluster.</summary>
internal sealed record LeaveAll : IRequest<Done>;

/// <summary>
/// Removes all networks from this host when it leaves the cluster, and rejects new networks and container connections.
/// Once that is done, only a restart undoes it, because the host cannot tell which requests the registry has received.
/// </summary>
internal sealed class ClusterLeave(NodeContext node, RecentNetworkChanges changes, ILoggingAdapter log)
{
    private const int MaxListedEndpoints = 5;
    private static readonly TimeSpan DetachTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The cluster's latest network list, used to reattach the networks if leaving fails.</summary>
    private Catalogue _newest = Catalogue.Empty;

    public static Refusal LeavingRefusal { get; } =
        new(RefusalCodes.NotReady, "this host is leaving or has left the cluster. Restart ipvland to use it again.");

    /// <param name="networks">Receives <see cref="Ended"/> when all networks have replied.</param>
    /// <param name="getActor">Returns the actor of a network.</param>
    public void Begin(IActorRef replyTo, IActorRef networks, Func<NetworkId, IActorRef> getActor)
    {
        if ((node.ReadModels.Fence ?? CheckNoEndpoints()) is { } refusal)
        {
            replyTo.Tell(refusal);
            return;
        }

        (changes.IsLeaving, _newest) = (true, node.ReadModels.Catalogue.Current);
        Task.WhenAll(node.View.Current.Networks.Keys.Select(id => Depart(id, getActor(id))).ToList())
            .PipeTo(networks, success: refusals => new Ended(replyTo, refusals.FirstOrDefault(r => r is not null)));
    }

    public void DeferCatalogue(Catalogue catalogue) => _newest = catalogue.IsOlderThan(_newest) ? _newest : catalogue;

    /// <returns>The cluster's network list to reattach from if leaving failed, or null on success.</returns>
    public Catalogue? End(Ended ended)
    {
        changes.IsLeaving = ended.Refusal is null;
        if (ended.Refusal is not { } refusal)
        {
            log.Info("detached all networks from this host to leave the cluster");
            return null;
        }

        log.Warning("failed to leave the cluster: {Refusal}", refusal.Text);
        return _newest;
    }

    private static async Task<Refusal?> Depart(NetworkId id, IActorRef network)
    {
        try
        {
            return (await network.Request(new Depart(id), DetachTimeout)).Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(
                RefusalCodes.NotReady,
                $"detaching network {id} timed out after {DetachTimeout.TotalSeconds} s. Retry the command."
            );
        }
    }

    private Refusal? CheckNoEndpoints()
    {
        var endpoints = node
            .View.Current.Endpoints.Values.OrderBy(e => e.Name, StringComparer.Ordinal)
            .Select(e => $"name:\"{e.Name}\" id:\"{e.Endpoint.Short}\"")
            .ToList();
        if (endpoints.Count == 0)
            return null;
        var more = endpoints.Count > MaxListedEndpoints ? $" and {endpoints.Count - MaxListedEndpoints} more" : "";
        return new(
            RefusalCodes.NetworkInUse,
            $"this host has endpoints ({string.Join(", ", endpoints.Take(MaxListedEndpoints))}{more}) whose addresses "
                + "would be reassigned. Remove them before leaving the cluster."
        );
    }

    /// <param name="Refusal">The reason a network is still attached, or null if all were detached.</param>
    internal sealed record Ended(IActorRef ReplyTo, Refusal? Refusal);
}
