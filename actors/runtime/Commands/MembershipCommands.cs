using System.Diagnostics;
using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Removes a dead host. Other hosts may claim its blocks after a cooldown. Refused while the host is reachable.
/// </summary>
/// <param name="Host">A name or an ID.</param>
public sealed record ForgetHostCommand(string Host) : AdminCommand<HostReply>(CommandQueue.None)
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan StopInterval = TimeSpan.FromMilliseconds(200);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("host", Host));

    public override async Task<Result<HostReply>> Handle(CommandContext context)
    {
        var (host, notFound) = ReferenceResolver.ResolveHost(Host, context.Models);
        if (notFound is not null)
            return notFound;
        var (name, stopwatch) = (KnownMembers.GetName(host, context.Models), Stopwatch.StartNew());
        while (true)
        {
            var refusal = (await context.AskRegistry(new ForgetHostRequest(context.Now(), host))).Refusal;
            if (refusal is null)
                return new HostReply(host, name);
            if (
                refusal.Code != RefusalCodes.HostAlive
                || !IsStopping(host, context.Models)
                || stopwatch.Elapsed > StopTimeout
            )
            {
                return refusal;
            }

            await Task.Delay(StopInterval);
        }
    }

    /// <summary>
    /// Returns whether the host is leaving the cluster or has left, as seen locally. The registry may still consider it
    /// a member for a few seconds.
    /// </summary>
    private static bool IsStopping(HostId host, ReadModels models) =>
        models
            .Cluster.Current.Members.Where(m => m.Host == host)
            .All(m => m.Status is nameof(MemberStatus.Leaving) or nameof(MemberStatus.Exiting));
}

/// <summary>
/// Releases this node's resources and leaves the cluster until the next start. Refused while the node has endpoints.
/// </summary>
public sealed record LeaveClusterCommand() : AdminCommand<HostReply>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    /// <summary>Detaches all networks first, so that this host owns nothing when the registry removes it.</summary>
    public override async Task<Result<HostReply>> Handle(CommandContext context)
    {
        if (await LeaveVoters(context) is { } needed)
            return needed;
        var members = context.Models.Cluster.Current.Members;
        if (
            context.Node.View.Current.Host.Voters is var voters && !voters.IsEmpty
                ? voters is [var only] && only == context.Node.Host && context.Node.View.Current.Endpoints.IsEmpty
                : members.Any(m => m is { IsSelf: true, CanRunRegistry: true })
                    && !members.Any(m => m is { IsSelf: false, CanRunRegistry: true })
        )
        {
            var missing = KnownMembers.GetMissingNames(context.Models);
            var advice =
                members.Any(m => m is { IsSelf: false, Reachable: true })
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

        if (await context.DetachAll() is { Refused: { } refused })
        {
            context.Services.Registry.Tell(new CancelLeave());
            return refused;
        }

        var refusal = (await context.AskRegistry(new LeaveClusterRequest(context.Now()))).Refusal;
        context.Node.CrashPoint("cluster-leave.forgotten");
        if (refusal is not null)
        {
            return new Refused(
                refusal with
                {
                    Text = $"{refusal.Text} This host has already detached its networks and allocates no addresses.",
                }
            );
        }

        context.Services.Registry.Tell(new EndMembership());
        return new HostReply(context.Node.Host, context.Node.HostName);
    }

    /// <summary>Waits until the other voters no longer count on this host. It then stays ineligible.</summary>
    private static async Task<Refusal?> LeaveVoters(CommandContext context)
    {
        var (node, models) = (context.Node, context.Models);
        var hasPeers = models.Catalogue.Current.Hosts.Keys.Any(h => h != node.Host && !models.IsHostStale(h));
        if (!hasPeers || !node.View.Current.Endpoints.IsEmpty || node.View.Current.Host.Voters.IsEmpty)
            return null; // The later checks refuse what they must.
        return (await context.Services.Registry.Request(new GiveUpSeat(), 2 * GiveUpSeat.Timeout)).Refusal;
    }
}

/// <summary>Re-forms the cluster on this node without waiting for the other hosts to be found.</summary>
public sealed record FormClusterCommand() : AdminCommand<HostReply>(CommandQueue.None)
{
    private static readonly TimeSpan FormTimeout = TimeSpan.FromSeconds(50);

    /// <summary>Whether the daemon itself sends this, because every other Kubernetes Node was deleted.</summary>
    public bool IsLastNode { get; init; }

    public override Refusal? CheckLimits() => null;

    public override async Task<Result<HostReply>> Handle(CommandContext context) =>
        await context.Services.Registry.Ask<bool>(
            new FormMembership(IsLastNode ? "every other Node was deleted" : "requested by an operator"),
            FormTimeout
        )
            ? new HostReply(context.Node.Host, context.Node.HostName)
            : new Refusal(
                RefusalCodes.HostAlive,
                "cannot re-form the cluster: this host is already a member, or its cluster connection is still "
                    + "starting. Check 'ipvlanctl cluster status'."
            );
}

/// <summary>
/// Stores the cluster's hosts as of this host's last registration, so that a power loss cannot undo a join or bring
/// back the host that it replaced. They are otherwise stored within a few seconds.
/// </summary>
public sealed record StoreMembershipCommand() : AdminCommand<Done>(CommandQueue.None)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public override Refusal? CheckLimits() => null;

    public override async Task<Result<Done>> Handle(CommandContext context)
    {
        var (models, services) = (context.Models, context.Services);
        long? version = null;
        if (!await models.WaitUntil(HasCatalogue, Timeout))
        {
            return new Refusal(
                RefusalCodes.OutcomeUnknown,
                "this host has registered, but has not received the current list of hosts yet. It is safe to retry."
            );
        }

        // The catalogue goes first, so that no stored host list is newer than it.
        return (await services.Catalogue.Request(new CatalogueCacheActor.Flush(IncludesHosts: true), Timeout)).Refused
            ?? await services.Host.Request(new StoreMembers(models.Catalogue.Current), Timeout);

        // The catalogue can arrive first. The last registration is then still the one with the previous cluster.
        bool HasCatalogue()
        {
            var (accepted, compared) = (models.Accepted.Current, models.Compared.Current);
            version ??= compared.Includes(accepted.Cluster, 0) ? accepted.Version : null;
            return compared.Version >= version;
        }
    }
}

public sealed record HostReply(HostId Host, string Name);
