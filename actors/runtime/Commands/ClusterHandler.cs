using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Handles operator commands that remove hosts from the cluster or re-form it.</summary>
/// <param name="cluster">This host's connection to the cluster.</param>
internal sealed class ClusterHandler(NodeContext node, CommandBackend backend, IActorRef cluster)
{
    private static readonly TimeSpan FormTimeout = TimeSpan.FromSeconds(50);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan StopInterval = TimeSpan.FromMilliseconds(200);

    public async Task<object> Handle(ForgetHostCommand command)
    {
        var (host, unknown) = References.Host(command.Host, node.ReadModels);
        if (unknown is not null)
            return new Refused(unknown);
        var (name, asked) = (KnownMembers.NameOf(host, node.ReadModels), Stopwatch.StartNew());
        while (true)
        {
            var (_, refusal) = await backend.AskRegistry<HostGone>(
                new ForgetHostRequest(node.Now(Asker.Current.Name), host)
            );
            if (refusal is null)
                return new HostReply(host, name);
            if (refusal.Code != RefusalCodes.HostAlive || !IsStopping(host) || asked.Elapsed > StopTimeout)
                return new Refused(refusal);
            await Task.Delay(StopInterval);
        }
    }

    /// <summary>A stopped host remains a member for a few seconds, here or on the registry host.</summary>
    private bool IsStopping(HostId host) =>
        node
            .ReadModels.Cluster.Current.Members.Where(m => m.Host == host)
            .All(m => m.Status is nameof(MemberStatus.Leaving) or nameof(MemberStatus.Exiting));

    /// <summary>Detaches all networks first, so that this host owns nothing when the registry removes it.</summary>
    public async Task<object> LeaveCluster()
    {
        if (IsOnlyRegistryHost())
        {
            return new Refused(
                new Refusal(
                    RefusalCodes.RegistryHere,
                    "the registry runs on this host, and on no other could it: without it "
                        + "nobody can create a network or claim addresses, so this host cannot leave. To stop it for a "
                        + "while, stop ipvland. To move the registry, run 'ipvlanctl cluster promote' on another host."
                )
            );
        }

        if (await backend.AskNetworks(LeaveAll.Instance) is Refused refused)
            return refused;
        var (_, refusal) = await backend.AskRegistry<HostGone>(new LeaveClusterRequest(node.Now(Asker.Current.Name)));
        node.CrashPoint("cluster-leave.forgotten");
        if (refusal is not null)
        {
            return new Refused(
                refusal with
                {
                    Text = $"{refusal.Text} Until then this host gives out no addresses, and has no networks any more.",
                }
            );
        }

        cluster.Tell(EndMembership.Instance);
        return new HostReply(node.Host, node.HostName);
    }

    public async Task<object> FormCluster() =>
        await cluster.Ask<bool>(FormMembership.Instance, FormTimeout)
            ? new HostReply(node.Host, node.HostName)
            : new Refused(
                new Refusal(
                    RefusalCodes.HostAlive,
                    "this host does not look for its cluster: it is a member, or its connection to "
                        + "the others is just starting; ipvlanctl cluster status shows which."
                )
            );

    private bool IsOnlyRegistryHost()
    {
        var members = node.ReadModels.Cluster.Current.Members;
        return members.Any(m => m is { IsSelf: true, MayRegistry: true })
            && !members.Any(m => m is { IsSelf: false, MayRegistry: true });
    }
}
