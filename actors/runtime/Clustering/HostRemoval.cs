using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Removes hosts that leave or that an operator forgets. The removal is journaled first, then each network reclaims the
/// host's blocks. An interrupted removal resumes after a restart. Runs inside <see cref="RegistryActor"/>.
/// </summary>
internal sealed class HostRemoval(IRegistry registry, NodeContext node, IHostDirectory hosts, RegistryRecovery recovery)
{
    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromSeconds(20);

    public void Forget(ForgetHostRequest request, IActorRef asker)
    {
        var host = request.Host;
        if (!registry.Decided.Hosts.ContainsKey(host) && !registry.Decided.Forgotten.Contains(host))
        {
            asker.Tell(
                Refuse(
                    RefusalCodes.HostUnknown,
                    $"host {host} not found in the registry. Run 'ipvlanctl cluster status' to list the hosts."
                )
            );
        }
        else if (hosts.Find(host) is null)
        {
            ForgetLost(request.Stamp, host, asker);
        }
        else if (hosts.DownLost(host)) // the host moved to another address and keeps its blocks
        {
            asker.Tell(new HostGone(host));
        }
        else
        {
            asker.Tell(
                Refuse(
                    RefusalCodes.HostAlive,
                    $"cannot forget host {host} because it is a reachable cluster member. Run "
                        + "'ipvlanctl cluster leave' on that host, or stop it first."
                )
            );
        }
    }

    public void GiveUp(Stamp stamp, HostId host, IActorRef asker) =>
        registry.Decide(new ForgetHost(stamp, host), Written.Then(asker, () =>
            {
                node.CrashPoint("host-forget.journaled");
                registry.Log.Warning(
                    "removed host {Host} from the cluster at the request of host {Asker}. Releasing its address blocks",
                    host,
                    stamp.Host
                );
                if (stamp.Host != host)
                    hosts.DownLost(host);
                registry.Publish();
                recovery.Reevaluate(() => TakeAll(stamp, host).PipeTo(asker, registry.Self));
            }));

    /// <summary>Resumes interrupted removals.</summary>
    public void Finish()
    {
        foreach (var host in registry.State.Forgotten)
        {
            foreach (var network in registry.Networks.OwnedBy(host))
                registry.Network(network).Tell(new TakeFrom(node.Now(), host));
        }
    }

    /// <summary>
    /// Forgets a lost host. If only its data directory was lost, its containers still run under a new host ID.
    /// </summary>
    private void ForgetLost(Stamp stamp, HostId host, IActorRef asker)
    {
        if (registry.Decided.Heirs(host).Where(h => hosts.Find(h) is not null).ToList() is not [var heir])
        {
            GiveUp(stamp, host, asker);
            return;
        }

        recovery.DeclareLost(host);
        recovery.MergeReportOf(heir, () =>
            asker.Tell(registry.State.Hosts.ContainsKey(host) ? recovery.Refuse() : new HostGone(host))
        );
    }

    private async Task<IClusterMessage> TakeAll(Stamp stamp, HostId host) =>
        await AskAll(registry.Networks.Ids, new TakeFrom(stamp, host))
            ? new HostGone(host)
            : Refuse(
                RefusalCodes.NotReady,
                $"host {host} was removed from the cluster, but some of its address blocks have not been released yet. "
                    + "Retry the command."
            );

    /// <returns>Whether every network confirmed.</returns>
    private async Task<bool> AskAll(IEnumerable<NetworkId> networks, object message)
    {
        try
        {
            var asked = networks.Select(n => registry.Network(n).Ask<object>(message, NetworkTimeout)).ToList();
            var answers = await Task.WhenAll(asked);
            return answers.All(a => a is Done);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return false;
        }
    }

    private static RegistryRefused Refuse(string code, string text) => new(new Refusal(code, text));
}
