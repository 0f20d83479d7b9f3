using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Removes hosts that leave or that an operator forgets. The removal is journaled first, then each network reclaims the
/// host's blocks. An interrupted removal resumes after a restart. Runs inside <see cref="RegistryActor"/>.
/// </summary>
internal sealed class HostRemoval(IRegistry registry, NodeContext node, IHostDirectory hosts, RegistryRecovery recovery)
{
    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromSeconds(20);

    public void Forget(ForgetHostRequest request, IActorRef replyTo)
    {
        var host = request.Host;
        if (!registry.PendingState.Hosts.ContainsKey(host) && !registry.PendingState.Forgotten.Contains(host))
        {
            replyTo.Tell(
                Refuse(
                    RefusalCodes.HostUnknown,
                    $"host {host} not found in the registry. Run 'ipvlanctl cluster status' to list the hosts."
                )
            );
        }
        else if (hosts.Find(host) is null)
        {
            ForgetLost(request.Stamp, host, replyTo);
        }
        else if (hosts.DownUnreachable(host)) // the host moved to another address and keeps its blocks
        {
            replyTo.Tell(new HostGone(host));
        }
        else
        {
            replyTo.Tell(
                Refuse(
                    RefusalCodes.HostAlive,
                    $"cannot forget host {host} because it is a reachable cluster member. Run "
                        + "'ipvlanctl cluster leave' on that host, or stop it first."
                )
            );
        }
    }

    public void Remove(Stamp stamp, HostId host, IActorRef replyTo) =>
        registry.Decide(new ForgetHost(stamp, host), PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint("host-forget.journaled");
                registry.Log.Warning(
                    "removed host {Host} from the cluster at the request of host {Asker}. Releasing its address blocks",
                    host,
                    stamp.Host
                );
                if (stamp.Host != host)
                    hosts.DownUnreachable(host);
                registry.Publish();
                recovery.Reevaluate(() => ReclaimBlocks(stamp, host).PipeTo(replyTo, registry.Self));
            }));

    /// <summary>Resumes interrupted removals.</summary>
    public void ResumePending()
    {
        foreach (var host in registry.State.Forgotten)
        {
            foreach (var network in registry.Networks.OwnedBy(host))
                registry.GetNetworkActor(network).Tell(new ReclaimHostBlocks(node.Now(), host));
        }
    }

    /// <summary>
    /// Removes an unreachable host. The machine may have lost its data directory and rejoined under a new host ID, with
    /// its containers still running. In that case, the registry first imports the state that the new host reports.
    /// </summary>
    private void ForgetLost(Stamp stamp, HostId host, IActorRef replyTo)
    {
        if (
            registry.PendingState.GetSuccessors(host).Where(h => hosts.Find(h) is not null).ToList()
            is not [var successor]
        )
        {
            Remove(stamp, host, replyTo);
            return;
        }

        recovery.DeclareLost(host);
        recovery.MergeHostReport(successor, () =>
            replyTo.Tell(registry.State.Hosts.ContainsKey(host) ? recovery.Refuse() : new HostGone(host))
        );
    }

    private async Task<IClusterMessage> ReclaimBlocks(Stamp stamp, HostId host) =>
        await AskAll(registry.Networks.Ids, new ReclaimHostBlocks(stamp, host))
            ? new HostGone(host)
            : Refuse(
                RefusalCodes.NotReady,
                $"host {host} was removed from the cluster, but some of its address blocks have not been released yet. "
                    + "Retry the command."
            );

    /// <returns>Whether every network confirmed.</returns>
    private async Task<bool> AskAll(IEnumerable<NetworkId> networks, IRequest<Done> message)
    {
        try
        {
            var requests = networks.Select(n => registry.GetNetworkActor(n).Request(message, NetworkTimeout)).ToList();
            var replies = await Task.WhenAll(requests);
            return replies.All(r => r.Refusal is null);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return false;
        }
    }

    private static RegistryRefused Refuse(string code, string text) => new(new Refusal(code, text));
}
