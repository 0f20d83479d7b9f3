using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// This host leaves the cluster: give everything up, or say why not. Answered by a <see cref="Refusal"/> or
/// <see cref="Done"/>.
/// </summary>
internal sealed class LeaveAll : INoSerializationVerificationNeeded
{
    private LeaveAll() { }

    public static LeaveAll Instance { get; } = new();
}

/// <summary>
/// Takes all networks off this host, which leaves the cluster: no network is attached and nothing is joined any more.
/// Once all are gone there is no way back but a new start, since nobody can tell what the registry has heard.
/// </summary>
internal sealed class ClusterLeave(NodeContext node, NetworksHeard heard, ILoggingAdapter log)
{
    private const int ShownEndpoints = 5;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>What there is to follow if this host stays after all.</summary>
    private Catalogue _newest = Catalogue.Empty;

    public static Refusal IsLeaving { get; } =
        new(
            RefusalCodes.NotReady,
            "this host is leaving the cluster, or has left it: restart ipvland to use it again."
        );

    /// <param name="networks">Hears an <see cref="Ended"/> when all networks have answered.</param>
    /// <param name="actorOf">The actor of a network.</param>
    public void Begin(IActorRef asker, IActorRef networks, Func<NetworkId, IActorRef> actorOf)
    {
        if ((node.ReadModels.Fence ?? WhyInUse()) is { } refusal)
        {
            asker.Tell(refusal);
            return;
        }

        (heard.IsLeaving, _newest) = (true, node.ReadModels.Catalogue.Current);
        Task.WhenAll(node.View.Current.Networks.Keys.Select(id => Depart(id, actorOf(id))).ToList())
            .PipeTo(networks, success: refusals => new Ended(asker, refusals.FirstOrDefault(r => r is not null)));
    }

    public void Remember(Catalogue catalogue) => _newest = catalogue.IsOlderThan(_newest) ? _newest : catalogue;

    /// <returns>Null: the host has left. Otherwise it stays, and this is the catalogue to follow.</returns>
    public Catalogue? End(Ended ended)
    {
        heard.IsLeaving = ended.Refusal is null;
        if (ended.Refusal is not { } refusal)
        {
            log.Info("nothing of the cluster is left on this host");
            return null;
        }

        log.Warning("this host does not leave the cluster: {Refusal}", refusal.Text);
        return _newest;
    }

    private static async Task<Refusal?> Depart(NetworkId id, IActorRef network)
    {
        try
        {
            return await network.Ask<object>(new Depart(id), Patience) as Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(
                RefusalCodes.NotReady,
                $"network {id} has not gone from this host in {Patience.TotalSeconds} s: ask again."
            );
        }
    }

    private Refusal? WhyInUse()
    {
        var endpoints = node
            .View.Current.Endpoints.Values.OrderBy(e => e.Name, StringComparer.Ordinal)
            .Select(e => $"name:\"{e.Name}\" id:\"{e.Endpoint.Short}\"")
            .ToList();
        if (endpoints.Count == 0)
            return null;
        var more = endpoints.Count > ShownEndpoints ? $" and {endpoints.Count - ShownEndpoints} more" : "";
        return new(
            RefusalCodes.NetworkInUse,
            $"this host has endpoints ({string.Join(", ", endpoints.Take(ShownEndpoints))}{more}), "
                + "whose addresses would be given to others: remove them first."
        );
    }

    /// <param name="Refusal">Why a network is still here; null: none is.</param>
    internal sealed record Ended(IActorRef Asker, Refusal? Refusal) : INoSerializationVerificationNeeded;
}
