using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Deletes a network once every block owner has journaled the release of its blocks. Runs inside
/// <see cref="NetworkActor"/>.
/// </summary>
internal sealed class NetworkDeletion(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Deletion is in progress, so no more blocks are granted.</summary>
    public bool IsInProgress { get; private set; }

    public void Start(RemoveNetworkRequest request, IActorRef replyTo)
    {
        if (IsInProgress)
        {
            replyTo.Tell(
                new RegistryRefused(new(RefusalCodes.NetworkRemoving, "the network is already being removed."))
            );
            return;
        }

        IsInProgress = true;
        var owners = network.State.GetClaimants().ToList();
        network.ContinueWith(Task.WhenAll(owners.Select(RequestSurrender)), replies =>
            Delete(request.Stamp, replies, replyTo)
        );
    }

    private async Task<BlocksSurrendered> RequestSurrender(HostId host)
    {
        if (hosts.Find(host) is not { } node)
            return new(network.Id, host, Unreachable(host));
        try
        {
            return await node.Ask<BlocksSurrendered>(new SurrenderRequest(network.Id), NetworkActor.HostTimeout);
        }
        catch (RequestAbortedException e)
        {
            return new(network.Id, host, e.Reason);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(network.Id, host, Unreachable(host));
        }
    }

    private void Delete(Stamp stamp, BlocksSurrendered[] replies, IActorRef replyTo)
    {
        var refused = replies.FirstOrDefault(r => r.Refusal is not null);
        foreach (var reply in replies.Where(r => r.Refusal is null))
        {
            // If deletion proceeds, also release blocks the host is unaware of. Otherwise release only those it
            // surrendered.
            var claims = refused is null ? [.. network.State.GetClaims(reply.Host)] : reply.Claims;
            var released = new ReleaseBlocks(new(node.Now().At, reply.Host), claims);
            network.Decide(released, _ => network.NotifyRegistry());
        }

        if (refused is not null)
        {
            IsInProgress = false;
            // The empty command delays the reply until the releases are persisted.
            network.Decide(new ReleaseBlocks(stamp, []), _ => replyTo.Tell(new RegistryRefused(refused.Refusal!)));
            return;
        }

        network.Decide(new RemoveNetwork(stamp), refusal =>
        {
            node.CrashPoint("network-rm.removed");
            network.NotifyRegistry();
            IsInProgress = refusal is null;
            if (refusal is null)
                network.CompleteRemoval(replyTo);
            else
                replyTo.Tell(new RegistryRefused(refusal));
        });
    }

    private static Refusal Unreachable(HostId host) =>
        new(
            RefusalCodes.HostUnreachable,
            $"cannot verify that the network is unused: host {host} owns some of its addresses and is unreachable. "
                + $"Bring that host online. If it is permanently gone, run 'ipvlanctl cluster forget {host}'."
        );
}
