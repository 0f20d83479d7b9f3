using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Registry;

/// <summary>
/// Deletes a network once every block owner has journaled the release of its blocks. Runs inside
/// <see cref="NetworkActor"/>.
/// </summary>
internal sealed class NetworkDeletion(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Deletion is in progress, so no more blocks are granted.</summary>
    public bool IsInProgress { get; private set; }

    public async ActorTask<Refusal?> Delete(Stamp stamp)
    {
        if (IsInProgress)
            return new(RefusalCodes.NetworkRemoving, "the network is already being removed.");

        IsInProgress = true;
        var replies = await network.WaitFor(Task.WhenAll(network.State.GetClaimants().Select(RequestSurrender)));
        var objection = replies.FirstOrDefault(r => r.Refusal is not null)?.Refusal;
        foreach (var reply in replies.Where(r => r.Refusal is null))
        {
            // If no host objects, release every address block assigned to this host, even those it did not list.
            _ = Release(reply.Host, objection is null ? [.. network.State.GetClaims(reply.Host)] : reply.Claims);
        }

        if (objection is not null)
        {
            IsInProgress = false;
            await network.Execute(new ReleaseBlocks(stamp, [])); // Waits until the releases are persisted.
            return objection;
        }

        var refusal = await network.Execute(new RemoveNetwork(stamp));
        node.CrashPoint("network-rm.removed");
        network.NotifyRegistry();
        IsInProgress = refusal is null;
        return refusal;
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

    private async ActorTask Release(HostId host, ImmutableArray<Claim> claims)
    {
        await network.Execute(new ReleaseBlocks(new(node.Now().At, host), claims));
        network.NotifyRegistry();
    }

    private static Refusal Unreachable(HostId host) =>
        new(
            RefusalCodes.HostUnreachable,
            $"cannot verify that the network is unused: host {host} owns some of its addresses and is unreachable. "
                + $"Bring that host online. If it is permanently gone, run 'ipvlanctl cluster forget {host}'."
        );
}
