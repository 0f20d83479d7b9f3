using System.Diagnostics;
using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Handles operator commands that remove hosts from the cluster or re-form it.</summary>
/// <param name="cluster">This host's connection to the cluster.</param>
internal sealed class ClusterHandler(NodeContext node, CommandBackend backend, IActorRef cluster)
{
    private static readonly TimeSpan FormTimeout = TimeSpan.FromSeconds(50);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan StopInterval = TimeSpan.FromMilliseconds(200);

    public async Task<Result<HostReply>> Handle(ForgetHostCommand command)
    {
        var (host, notFound) = ReferenceResolver.ResolveHost(command.Host, node.ReadModels);
        if (notFound is not null)
            return notFound;
        var (name, stopwatch) = (KnownMembers.GetName(host, node.ReadModels), Stopwatch.StartNew());
        while (true)
        {
            var refusal = (
                await backend.AskRegistry(new ForgetHostRequest(node.Now(Principal.Current.Name), host))
            ).Refusal;
            if (refusal is null)
                return new HostReply(host, name);
            if (refusal.Code != RefusalCodes.HostAlive || !IsStopping(host) || stopwatch.Elapsed > StopTimeout)
                return refusal;
            await Task.Delay(StopInterval);
        }
    }

    /// <summary>
    /// Returns whether the host is leaving the cluster or has left, as seen locally. The registry may still consider it
    /// a member for a few seconds.
    /// </summary>
    private bool IsStopping(HostId host) =>
        node
            .ReadModels.Cluster.Current.Members.Where(m => m.Host == host)
            .All(m => m.Status is nameof(MemberStatus.Leaving) or nameof(MemberStatus.Exiting));

    /// <summary>Detaches all networks first, so that this host owns nothing when the registry removes it.</summary>
    public async Task<Result<HostReply>> LeaveCluster()
    {
        if (IsOnlyRegistryHost())
        {
            var missing = KnownMembers.GetMissingNames(node.ReadModels);
            var advice =
                node.ReadModels.Cluster.Current.Members.Any(m => m is { IsSelf: false, Reachable: true })
                    ? "Move the registry by running 'ipvlanctl cluster promote' on another host."
                : missing.IsEmpty ? "There is no other host, so there is no cluster to leave."
                : $"Start the other hosts ({string.Join(", ", missing)}), or run 'ipvlanctl cluster forget' for each.";
            return new Refusal(
                RefusalCodes.RegistryHere,
                "this host cannot leave the cluster: it is the only host that can run the registry, which is "
                    + $"required to create networks and assign address blocks. {advice} To take this host offline "
                    + "temporarily, stop ipvland instead."
            );
        }

        if (await backend.DetachAll() is { Refused: { } refused })
            return refused;
        var refusal = (await backend.AskRegistry(new LeaveClusterRequest(node.Now(Principal.Current.Name)))).Refusal;
        node.CrashPoint("cluster-leave.forgotten");
        if (refusal is not null)
        {
            return new Refused(
                refusal with
                {
                    Text = $"{refusal.Text} This host has already detached its networks and allocates no addresses.",
                }
            );
        }

        cluster.Tell(new EndMembership());
        return new HostReply(node.Host, node.HostName);
    }

    public async Task<Result<HostReply>> FormCluster() =>
        await cluster.Ask<bool>(new FormMembership(), FormTimeout)
            ? new HostReply(node.Host, node.HostName)
            : new Refusal(
                RefusalCodes.HostAlive,
                "cannot re-form the cluster: this host is already a member, or its cluster connection is still "
                    + "starting. Check 'ipvlanctl cluster status'."
            );

    private bool IsOnlyRegistryHost()
    {
        var members = node.ReadModels.Cluster.Current.Members;
        return members.Any(m => m is { IsSelf: true, CanRunRegistry: true })
            && !members.Any(m => m is { IsSelf: false, CanRunRegistry: true });
    }
}
