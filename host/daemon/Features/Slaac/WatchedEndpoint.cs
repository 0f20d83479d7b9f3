using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Daemon.Features.Slaac;

/// <summary>The state that <see cref="SlaacWatcher"/> keeps for one join of an endpoint.</summary>
internal sealed class WatchedEndpoint(EndpointState state, TimeSpan since)
{
    public EndpointState State { get; set; } = state;

    public TimeSpan Since => since;

    public SetupStage Stage { get; set; } =
        state.Slaac is not null ? SetupStage.Done
        : state.IsHandedOver ? SetupStage.NeedsSettings
        : SetupStage.NeedsAddress;

    /// <summary>When the link was first seen to be ready in the current stage, or null if it has not been.</summary>
    public TimeSpan? ReadySince { get; set; }

    /// <summary>The link as it was last found, or null if it never was.</summary>
    public SlaacLink? Link { get; set; }

    public TimeSpan LastRead { get; set; }

    public WriteBudget Budget { get; } = new();

    /// <summary>The most recent warning, which is not repeated.</summary>
    public string? Warning { get; set; }
}

internal enum SetupStage
{
    /// <summary>Docker is moving the link, which resets its IPv6 settings.</summary>
    NeedsSettings,

    /// <summary>The link has its settings, but no IPv6 address has been seen yet.</summary>
    NeedsAddress,

    /// <summary>The link got no address, so its settings have been applied again.</summary>
    Retried,
    Done,
}

/// <summary>A token bucket for one endpoint's journal writes, which its container and the LAN can trigger.</summary>
internal sealed class WriteBudget
{
    public const int Burst = 10;

    public static readonly TimeSpan RefillInterval = TimeSpan.FromMinutes(5);

    /// <summary>The time at which the bucket is full again.</summary>
    private TimeSpan _full;

    /// <summary>The earliest time of the next write.</summary>
    public TimeSpan NextWrite => _full - (RefillInterval * (Burst - 1));

    public void Spend(TimeSpan now) => _full = (_full > now ? _full : now) + RefillInterval;
}
