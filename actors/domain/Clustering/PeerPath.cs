namespace IpvlanActors.Domain.Clustering;

/// <summary>
/// Decides whether the connection to one peer takes a detour through a member. It does if the peer's kernel has stopped
/// acknowledging it, a member has reached the peer since then, and a new direct connection fails too. A peer that is
/// dead or merely slow therefore causes no extra connections. All times are local elapsed times.
/// </summary>
public sealed record PeerPath
{
    /// <summary>Longer than the recovery from a few lost packets.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromSeconds(1);

    /// <summary>How long a detour is kept without a confirmation, or while it carries no data.</summary>
    public static readonly TimeSpan DetourTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Covers one heartbeat interval between a member and the peer.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxQuestionInterval = TimeSpan.FromSeconds(4);

    public static PeerPath Direct { get; } = new();

    /// <summary>The address of the member that forwards the connection, or null if it is direct.</summary>
    public string? Via { get; private init; }

    /// <summary>Whether a direct connection attempt is in progress.</summary>
    public bool IsProbing { get; init; }

    /// <summary>Whether the state holds nothing that affects a later decision.</summary>
    public bool IsSettled => Via is null && StalledSince is null && !IsProbing;

    private TimeSpan? StalledSince { get; init; }

    private TimeSpan ConfirmedAt { get; init; }

    private TimeSpan AskAt { get; init; }

    private TimeSpan ProbeAt { get; init; }

    /// <param name="isStalled">Whether the current connection, direct or not, fails to open or to carry data.</param>
    public PeerPath Observe(bool isStalled, TimeSpan now)
    {
        var next = this with { StalledSince = isStalled ? StalledSince ?? now : null };
        return Via is not null && (now - ConfirmedAt >= DetourTimeout || now - next.StalledSince >= DetourTimeout)
            ? next with
            {
                Via = null,
                StalledSince = now - StallTime,
            }
            : next;
    }

    public bool IsQuestionDue(TimeSpan now) => Via is not null || (now - StalledSince >= StallTime && now >= AskAt);

    /// <summary>Delays the next question in proportion to the stall, because the peer is probably dead.</summary>
    public PeerPath OnAsked(TimeSpan now) =>
        this with
        {
            AskAt = now + Min((now - (StalledSince ?? now)) / 8, MaxQuestionInterval),
        };

    /// <summary>Returns how recently a member must have reached the peer, to prove that it is alive.</summary>
    public TimeSpan GetSilence(TimeSpan now) =>
        Via is null && StalledSince is { } since ? Min(now - since, MaxSilence) : MaxSilence;

    /// <summary>Records that a member reaches the peer.</summary>
    public PeerPath OnConfirmed(string member, TimeSpan now) => member == Via ? this with { ConfirmedAt = now } : this;

    public bool NeedsDetour(TimeSpan now) => Via is null && !IsProbing && now - StalledSince >= StallTime;

    public bool IsProbeDue(TimeSpan now) => Via is not null && !IsProbing && now >= ProbeAt;

    /// <param name="isOpen">Whether a new direct connection carried full-sized packets both ways.</param>
    /// <param name="member">The member whose confirmation caused the probe, or null if it was periodic.</param>
    /// <returns>The next state, and whether to replace the current connection.</returns>
    public (PeerPath Next, bool Reconnects) OnProbed(bool isOpen, string? member, TimeSpan now)
    {
        var next = this with { IsProbing = false, ProbeAt = now + ProbeInterval };
        if (Via is null ? member is null || StalledSince is null : !isOpen)
            return (next, false);
        return (next with { Via = isOpen ? null : member, StalledSince = null, ConfirmedAt = now }, true);
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
