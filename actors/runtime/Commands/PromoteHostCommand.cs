using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Connection;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Moves the registry to this host.</summary>
public sealed record PromoteHostCommand() : AdminCommand<PromotedReply>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    public override Task<Result<PromotedReply>> Handle(CommandContext context) =>
        new PromoteHandler(context.Node, context.Services.Registry).Handle();
}

/// <param name="WaitingFor">Absent hosts that must return or be removed before the registry accepts changes.</param>
public sealed record PromotedReply(string Host, ImmutableArray<string> WaitingFor);

/// <summary>
/// Moves the cluster's registry to this host. Returns once the registry is ready, or is blocked by an unreachable host.
/// </summary>
internal sealed class PromoteHandler(NodeContext node, IActorRef cluster)
{
    /// <summary>Shorter than the timeout of ipvlanctl.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(55);

    /// <summary>How long a host may take to join the cluster before it counts as absent.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly Refusal Superseded = new(
        RefusalCodes.HostAlive,
        "another host took the registry over at the same time. Check 'ipvlanctl cluster status', and retry if the "
            + "registry should run here."
    );

    private bool IsSuperseded => Cluster.Members.Any(m => m is { IsSelf: true, CanRunRegistry: false });

    private ClusterReadModel Cluster => node.ReadModels.Cluster.Current;

    private RegistrationReadModel Registration => node.ReadModels.Registration.Current;

    /// <summary>
    /// The names of unreachable hosts. Omits this host, whose old identity is listed if it lost its data directory.
    /// </summary>
    private ImmutableArray<string> Missing =>
        KnownMembers.GetMissingNames(node.ReadModels).RemoveAll(n => n == node.HostName);

    public async Task<Result<PromotedReply>> Handle()
    {
        var clock = Stopwatch.StartNew();
        await WaitUntil(
            () => Cluster.Members.Any(m => m.IsSelf && (!m.CanRunRegistry || m.Status == "Up")),
            JoinTimeout
        );
        var isPlanned = Cluster.Registry is not null && !Cluster.IsRegistryHere;
        RegistrationReadModel? stale = null;
        if (!Cluster.IsRegistryHere)
        {
            if (
                await cluster.Request(new StartPromotion(node.Now(Principal.Current.Name)), Timeout) is
                { Refusal: { } refusal }
            )
            {
                return refusal;
            }
            await WaitUntil(() => Cluster.IsRegistryHere || IsSuperseded, Timeout);
            stale = Registration; // the previous registry's last reply
        }

        // In a planned move, the registry's previous host briefly leaves the cluster. Give it time to rejoin.
        var rejoinedBy = clock.Elapsed + (isPlanned ? JoinTimeout : TimeSpan.Zero);
        var isSettled = await WaitUntil(() => IsSettled() || IsSuperseded, Timeout);
        if (IsSuperseded)
            return Superseded;
        return isSettled ? new PromotedReply(node.HostName, Registration.Refusal is null ? [] : Missing) : TimedOut();

        bool IsSettled() =>
            Cluster.IsRegistryHere
            && !ReferenceEquals(Registration, stale)
            && (
                Registration is { Refusal: null, IsPending: false }
                || (
                    Registration.Refusal is { Code: RefusalCodes.NotReady }
                    && clock.Elapsed >= rejoinedBy
                    && !Missing.IsEmpty
                )
            );

        async Task<bool> WaitUntil(Func<bool> condition, TimeSpan deadline)
        {
            while (!condition())
            {
                if (clock.Elapsed >= deadline)
                    return false;
                await Task.Delay(PollInterval);
            }

            return true;
        }
    }

    private Refusal TimedOut()
    {
        var cause = Cluster is { IsRegistryHere: false, Registry: { } other }
            ? $"it runs at {other}."
            : Cluster.Problem ?? Registration.Refusal?.Text ?? "it has not started.";
        return new(
            RefusalCodes.OutcomeUnknown,
            $"the registry is not ready on this host after {Timeout.TotalSeconds:0} s: {cause} The move may "
                + "still complete. Check 'ipvlanctl cluster status'; it is safe to retry."
        );
    }
}
