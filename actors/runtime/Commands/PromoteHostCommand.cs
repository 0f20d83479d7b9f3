using System.Diagnostics;
using IpvlanActors.Domain.Clustering;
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

    /// <summary>How long reachable voters may take to elect a leader. Some of them may have lost their seats.</summary>
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly Refusal Superseded = new(
        RefusalCodes.HostAlive,
        "another host took the registry over at the same time. Check 'ipvlanctl cluster status', and retry if the "
            + "registry should run here."
    );

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    private bool IsSuperseded => Cluster.Members.Any(m => m is { IsSelf: true, CanRunRegistry: false });

    private ClusterReadModel Cluster => node.ReadModels.Cluster.Current;

    private RegistrationReadModel Registration => node.ReadModels.Registration.Current;

    /// <summary>
    /// The names of unreachable hosts. Omits this host, whose old identity is listed if it lost its data directory.
    /// </summary>
    private ImmutableArray<string> Missing =>
        KnownMembers.GetMissingNames(node.ReadModels).RemoveAll(n => n == node.HostName);

    private ImmutableArray<HostId> Voters => node.View.Current.Host.Voters;

    public async Task<Result<PromotedReply>> Handle()
    {
        await WaitUntil(
            () => Cluster.Members.Any(m => m.IsSelf && (!m.CanRunRegistry || m.Status == "Up")),
            JoinTimeout
        );
        if (!Voters.IsEmpty && await AskVoters(expectsRejoin: false) is { } result)
            return result;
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
        var rejoinedBy = _clock.Elapsed + (isPlanned ? JoinTimeout : TimeSpan.Zero);
        var isSettled = await WaitUntil(() => IsSettled() || IsSuperseded, Timeout);
        if (IsSuperseded)
        {
            // The previous registry may have become the only voter just before it left to rejoin without its role.
            await WaitUntil(() => !Cluster.HasVoters || !Voters.IsEmpty, Timeout);
            return (Voters.IsEmpty ? null : await AskVoters(expectsRejoin: true)) ?? Superseded;
        }

        return isSettled ? new PromotedReply(node.HostName, Registration.Refusal is null ? [] : Missing) : TimedOut();

        bool IsSettled() =>
            Cluster.IsRegistryHere
            && !ReferenceEquals(Registration, stale)
            && (
                Registration is { Refusal: null, IsPending: false }
                || (
                    Registration.Refusal is { Code: RefusalCodes.NotReady }
                    && _clock.Elapsed >= rejoinedBy
                    && !Missing.IsEmpty
                )
            );
    }

    /// <summary>Has the leader hand over, which needs no recovery.</summary>
    /// <param name="expectsRejoin">Whether to wait for a leader even while most voters are absent.</param>
    /// <returns>Null if the voters have no leader, so that the promotion must be forced.</returns>
    private async Task<Result<PromotedReply>?> AskVoters(bool expectsRejoin)
    {
        node.ReadModels.VoterIntent = VoterIntent.Lead;
        try
        {
            var lastLeaderAt = _clock.Elapsed;
            await WaitUntil(() => Cluster.IsRegistryHere || IsLeaderless(), Timeout);
            return Cluster.IsRegistryHere ? new PromotedReply(node.HostName, [])
                : IsLeaderless() ? default(Result<PromotedReply>?)
                : TimedOut();

            bool IsLeaderless()
            {
                lastLeaderAt = Cluster.Registry is null ? lastLeaderAt : _clock.Elapsed;
                var mayElect = expectsRejoin || 2 * Voters.Count(v => !node.ReadModels.IsHostStale(v)) > Voters.Length;
                return Cluster.Registry is null && (!mayElect || _clock.Elapsed - lastLeaderAt >= ElectionTimeout);
            }
        }
        finally
        {
            node.ReadModels.VoterIntent = VoterIntent.None;
        }
    }

    private async Task<bool> WaitUntil(Func<bool> condition, TimeSpan deadline)
    {
        while (!condition())
        {
            if (_clock.Elapsed >= deadline)
                return false;
            await Task.Delay(PollInterval);
        }

        return true;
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
