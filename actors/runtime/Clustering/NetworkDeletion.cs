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
    public bool HasBegun { get; private set; }

    public void Begin(RemoveNetworkRequest request, IActorRef asker)
    {
        if (HasBegun)
        {
            asker.Tell(new RegistryRefused(new(RefusalCodes.NetworkRemoving, "the network is already being removed.")));
            return;
        }

        HasBegun = true;
        var owners = network.State.Claimants().ToList();
        network.Then(Task.WhenAll(owners.Select(AskToGiveUp)), replies => Delete(request.Stamp, replies, asker));
    }

    private async Task<BlocksSurrendered> AskToGiveUp(HostId host)
    {
        if (hosts.Find(host) is not { } node)
            return new(network.Id, host, Unreachable(host));
        try
        {
            return await node.Ask<BlocksSurrendered>(new SurrenderRequest(network.Id), NetworkActor.HostTimeout);
        }
        catch (UnansweredException e)
        {
            return new(network.Id, host, e.Why);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(network.Id, host, Unreachable(host));
        }
    }

    private void Delete(Stamp stamp, BlocksSurrendered[] replies, IActorRef asker)
    {
        var refused = replies.FirstOrDefault(r => r.Refusal is not null);
        foreach (var reply in replies.Where(r => r.Refusal is null))
        {
            // If deletion proceeds, also release blocks the host is unaware of. Otherwise release only those it
            // surrendered.
            var claims = refused is null ? [.. network.State.OwnedBy(reply.Host)] : reply.Claims;
            var released = new ReleaseBlocks(new(node.Now().At, reply.Host), claims);
            network.Decide(released, _ => network.TellRegistry());
        }

        if (refused is not null)
        {
            HasBegun = false;
            // The empty command delays the reply until the releases are persisted.
            network.Decide(new ReleaseBlocks(stamp, []), _ => asker.Tell(new RegistryRefused(refused.Refusal!)));
            return;
        }

        network.Decide(new RemoveNetwork(stamp), refusal =>
        {
            node.CrashPoint("network-rm.removed");
            network.TellRegistry();
            HasBegun = refusal is null;
            if (refusal is null)
                network.End(asker);
            else
                asker.Tell(new RegistryRefused(refusal));
        });
    }

    private static Refusal Unreachable(HostId host) =>
        new(
            RefusalCodes.HostUnreachable,
            $"cannot verify that the network is unused: host {host} owns some of its addresses and is unreachable. "
                + $"Bring that host online. If it is permanently gone, run 'ipvlanctl cluster forget {host}'."
        );
}
