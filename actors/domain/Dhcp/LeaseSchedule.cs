namespace IpvlanActors.Domain.Dhcp;

/// <summary>The states of an existing lease (RFC 2131, section 4.4).</summary>
public enum LeasePhase
{
    Bound,
    Renewing,
    Rebinding,
    Expired,
}

/// <summary>Determines when a lease is renewed and when it ends.</summary>
public static class LeaseSchedule
{
    private static readonly TimeSpan MinRetry = TimeSpan.FromSeconds(60);

    public static LeasePhase GetPhase(LeaseTerm term, DateTimeOffset now) =>
        now >= term.ExpiresAt ? LeasePhase.Expired
        : now >= term.RebindAt ? LeasePhase.Rebinding
        : now >= term.RenewAt ? LeasePhase.Renewing
        : LeasePhase.Bound;

    /// <summary>Returns the lease's state in the APIs: its phase in lowercase, or <c>lost</c>.</summary>
    public static string Describe(Lease lease, DateTimeOffset now) =>
        lease.Loss is null ? GetPhase(lease.Term, now).ToString().ToLowerInvariant() : "lost";

    /// <summary>
    /// Returns whether the address must be given up. A lease that expired while the daemon was stopped gets one attempt
    /// first, because its container has been using the address anyway and the server usually still grants it.
    /// </summary>
    /// <param name="failedAt">When the last unanswered attempt began, or null if there was none.</param>
    public static bool HasEnded(LeaseTerm term, DateTimeOffset? failedAt, DateTimeOffset now) =>
        failedAt is not null && now >= term.ExpiresAt;

    /// <summary>
    /// Returns when the next attempt is due: at T1, and then after half of the time left in the phase. RFC 2131 sets a
    /// minimum of 60 s, which is reduced for short leases so that they get retries at all.
    /// </summary>
    public static DateTimeOffset GetNextAttempt(LeaseTerm term, DateTimeOffset? failedAt)
    {
        if (failedAt is not { } last)
            return term.RenewAt;
        var end = last < term.RebindAt ? term.RebindAt : term.ExpiresAt;
        var minimum = Math.Min(MinRetry.Ticks, (term.ExpiresAt - term.RenewAt).Ticks / 8);
        var next = last.AddTicks(Math.Max((end - last).Ticks / 2, minimum));
        return next < end ? next : end;
    }

    /// <summary>
    /// Returns the pause after failed attempts to get a new lease. It doubles up to 16 s while no server responds. It
    /// grows further if one does, because a declined offer makes the server withhold that address.
    /// </summary>
    public static TimeSpan GetBackoff(int failures, bool isUnanswered) =>
        TimeSpan.FromSeconds(1 << Math.Clamp(failures - 1, 0, isUnanswered ? 4 : 8));
}
