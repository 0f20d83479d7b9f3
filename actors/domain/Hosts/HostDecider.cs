using System.Diagnostics;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Domain.Hosts;

/// <summary>The local host's persistent state.</summary>
/// <param name="Journal">Identifies the journal's file and machine. Empty if never recorded.</param>
/// <param name="MustConfirm">
/// Whether the journal was copied, moved or restored. It may then be stale, so the host allocates no addresses until
/// the registry confirms what it owns.
/// </param>
public sealed record HostState(
    HostId? Id,
    long Incarnation,
    string BootId,
    string Journal = "",
    bool MustConfirm = false
)
{
    /// <summary>The last known cluster, or null if no membership is recorded.</summary>
    public ClusterMemory? Cluster { get; init; }

    /// <summary>This host has shared a cluster with another host at some time.</summary>
    public bool HasHadPeers { get; init; }

    [JsonIgnore]
    public RegistryMode Mode { get; init; } = new RegistryMode.Configured();

    /// <summary>Shows <see cref="Mode"/> in the state's JSON form. Decisions use the mode.</summary>
    public bool IsReplaced => Mode is RegistryMode.Replaced or RegistryMode.HandedOver;

    /// <summary>The operator's decision that moved the registry to or from this host, or null if none.</summary>
    public Promotion? Promotion =>
        (Mode as RegistryMode.Promoted)?.Promotion ?? (Mode as RegistryMode.HandedOver)?.Promotion;

    /// <inheritdoc cref="IsReplaced"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasHadVoters => Mode is RegistryMode.Replicated or RegistryMode.Dissolved;

    /// <summary>The hosts that replicate the registry. Empty if there are none, or a promotion replaces them.</summary>
    [JsonIgnore]
    public ImmutableArray<HostId> Voters => Promotion is null && Cluster is { } known ? known.Voters : [];

    public HostState WithMembers(ImmutableArray<KnownMember> members) =>
        Cluster is null ? this : this with { Cluster = Cluster with { Members = members } };
}

/// <summary>A command for the local host.</summary>
public abstract record HostCommand
{
    private protected HostCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>Records a daemon start. The stamp carries the host ID, which is new if the journal is empty.</summary>
/// <param name="Journal">Identifies the journal's file and machine. Empty if unknown.</param>
public sealed record StartHost(Stamp Stamp, string BootId, string Journal = "") : HostCommand(Stamp);

/// <summary>
/// Records that the registry has accepted this host, and that the local journal has been checked against the registry's
/// state.
/// </summary>
/// <param name="Incarnation">A daemon start count above that of any other process with this host ID.</param>
public sealed record ConfirmHost(Stamp Stamp, long Incarnation) : HostCommand(Stamp);

/// <summary>Records the cluster's ID, its members and the registry's leadership term.</summary>
/// <param name="Id">The cluster ID, or the default value to keep the current one.</param>
public sealed record RememberCluster(Stamp Stamp, Guid Id, long Term, ImmutableArray<KnownMember> Members)
    : HostCommand(Stamp)
{
    /// <inheritdoc cref="ClusterMemory.Voters"/>
    public ImmutableArray<HostId> Voters { get; init; } = [];
}

/// <summary>Disables the local registry after a takeover by another host, or enables it again.</summary>
public sealed record AllowRegistry(Stamp Stamp, bool IsAllowed) : HostCommand(Stamp);

/// <summary>Records that the registry moved to or from this host.</summary>
public sealed record RecordPromotion(Stamp Stamp, Promotion Promotion) : HostCommand(Stamp);

public sealed class HostDecider : IDecider<HostCommand, HostEvent, HostState>
{
    /// <summary>A longer list of hosts is stored in place when it changes, so that the journal does not grow.</summary>
    public const int MaxJournaledMembers = 7;

    private HostDecider() { }

    public static HostState Initial { get; } = new(null, 0, "");

    public static Decision<HostEvent> Decide(HostCommand command, HostState state) =>
        (command, state) switch
        {
            (StartHost c, { Id: null }) => Outcome.Accept<HostEvent>(
                new HostBorn(c.Stamp, c.Stamp.Host),
                new HostStarted(c.Stamp, 1, c.BootId, c.Journal)
            ),
            (StartHost c, _) => Outcome.Accept<HostEvent>(
                new HostStarted(c.Stamp, state.Incarnation + 1, c.BootId, c.Journal)
            ),
            (ConfirmHost c, _) when !state.MustConfirm && c.Incarnation <= state.Incarnation =>
                Outcome.Accept<HostEvent>(),
            (ConfirmHost c, _) => Outcome.Accept<HostEvent>(
                new HostConfirmed(c.Stamp, Math.Max(c.Incarnation, state.Incarnation))
            ),
            (RememberCluster c, _) => Remember(c, state),
            (RecordPromotion c, _) when c.Promotion == state.Promotion => Outcome.Accept<HostEvent>(),
            (RecordPromotion c, _) => Outcome.Accept<HostEvent>(new RegistryPromoted(c.Stamp, c.Promotion)),
            (AllowRegistry { IsAllowed: true }, { Mode: RegistryMode.Configured })
            or (AllowRegistry { IsAllowed: false }, { Mode: RegistryMode.Replaced }) => Outcome.Accept<HostEvent>(),
            (AllowRegistry c, _) => Outcome.Accept<HostEvent>(new RegistryAllowed(c.Stamp, c.IsAllowed)),
            _ => throw new UnreachableException($"Unhandled command {command.GetType().Name}."),
        };

    public static HostState Evolve(HostState state, HostEvent @event) =>
        @event switch
        {
            HostBorn e => state with { Id = e.Id },
            HostStarted e => state with
            {
                Incarnation = e.Incarnation,
                BootId = e.BootId,
                Journal = e.Journal.Length > 0 ? e.Journal : state.Journal,
                MustConfirm =
                    state.MustConfirm
                    || (state.Journal.Length > 0 && e.Journal.Length > 0 && e.Journal != state.Journal),
            },
            HostConfirmed e => state with
            {
                Incarnation = Math.Max(state.Incarnation, e.Incarnation),
                MustConfirm = false,
            },
            ClusterRemembered e => state with
            {
                Mode = RegistryMode.Evolve(state, e),
                Cluster = e.Cluster,
                HasHadPeers = state.HasHadPeers || e.Cluster.Members.Length > 1,
            },
            RegistryAllowed e => state with
            {
                Mode = RegistryMode.Evolve(state, e),
                Cluster = e.IsAllowed && state.Cluster is { } cluster ? cluster with { Voters = [] } : state.Cluster,
                MustConfirm = state.MustConfirm || !e.IsAllowed,
            },

            // Raising the term marks any older registry journal on this host as stale. The promoted host stores the new
            // term minus one, because its registry increments it on startup.
            RegistryPromoted { Promotion: var (host, term) } e => state with
            {
                Mode = RegistryMode.Evolve(state, e),
                Cluster = state.Cluster?.AdvanceToTerm(host == state.Id ? term - 1 : term, []),
            },
            _ => state,
        };

    /// <summary>Returns whether a command changes at most the list of hosts of a large cluster.</summary>
    public static bool NeedsNoEvent(RememberCluster command, HostState state) =>
        state.Cluster is { Members: { Length: > MaxJournaledMembers } journaled }
        && command.Members.Length > MaxJournaledMembers
        && Remember(command with { Members = journaled }, state)
            is Decision<HostEvent>.Accepted { Events.IsEmpty: true };

    private static Decision<HostEvent> Remember(RememberCluster command, HostState state)
    {
        var known = state.Cluster ?? ClusterMemory.Empty;
        var isSame = command.Id == default || command.Id == known.Id;
        var cluster = isSame ? known : new(command.Id, command.Term, []);
        var updated = cluster.AdvanceToTerm(command.Term, command.Voters) with { Members = command.Members };
        var remembered = new ClusterRemembered(command.Stamp, updated);

        // A promotion can be journaled just after the voters that have overtaken it.
        var endsPromotion = !command.Voters.IsEmpty && Evolve(state, remembered).Promotion != state.Promotion;
        return updated.Equals(known) && !endsPromotion
            ? Outcome.Accept<HostEvent>()
            : Outcome.Accept<HostEvent>(remembered);
    }
}
