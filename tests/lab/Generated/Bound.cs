namespace IpvlanActors.Tests.Lab.Generated;

/// <summary>
/// How long a property may take to hold: a figure of the manual, times a factor for a lab in which all hosts share
/// two busy CPUs. Figures that are mostly the daemon's own timers need the smallest factors.
/// </summary>
/// <param name="Seconds">The manual's figure.</param>
internal sealed record Bound(string Name, double Seconds, double LabFactor)
{
    /// <summary>cluster.md: commands are retried for 15 s, within which the registry fails over.</summary>
    public static Bound Failover { get; } = new(nameof(Failover), 15, 3) { GrowsOnSlowDisks = true };

    /// <summary>Like <see cref="Failover"/>, for a request. A host must not hide an outage by replying late.</summary>
    public static Bound Outage { get; } = Failover with { Name = nameof(Outage), IncludesLastAttempt = true };

    /// <summary>
    /// networks.md: a change reaches every host within 10 s. discovery.md has the same figure for a host's failure.
    /// </summary>
    public static Bound Change { get; } = new(nameof(Change), 10, 3) { GrowsOnSlowDisks = true };

    /// <summary>service-addresses.md: an address moves, or a second holder gives way, within 2 s.</summary>
    public static Bound Takeover { get; } = new(nameof(Takeover), 2, 15) { GrowsOnSlowDisks = true };

    /// <summary>cluster.md: all hosts agree within 30 s of the end of a split with a promotion.</summary>
    public static Bound Reunion { get; } = new(nameof(Reunion), 30, 1.5);

    /// <summary>monitoring.md and policy.md: a host tests a slow disk and its tables again within 30 s.</summary>
    public static Bound Review { get; } = new(nameof(Review), 30, 1.5);

    /// <summary>cluster.md and names.md: a hung daemon or a deleted namespace is noticed within 60 s.</summary>
    public static Bound Detection { get; } = new(nameof(Detection), 60, 1.5);

    /// <summary>cluster.md: a voter is replaced after 60 s, and its successor must then copy the journal.</summary>
    public static Bound Replacement { get; } = new(nameof(Replacement), 60, 2.25);

    public TimeSpan Limit => TimeSpan.FromSeconds(Seconds * LabFactor);

    /// <summary>Whether the limit doubles while a disk is slow, for which the manual has no figure.</summary>
    public bool GrowsOnSlowDisks { get; private init; }

    /// <summary>Whether an attempt that succeeds after the limit is a violation.</summary>
    public bool IncludesLastAttempt { get; private init; }
}
