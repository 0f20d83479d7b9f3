using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// The time (in milliseconds), host and principal of a change. Every command carries a stamp, and its events store it.
/// </summary>
public readonly record struct Stamp
{
    /// <summary>The principal of changes that ipvland initiates.</summary>
    public const string Node = "ipvland";

    /// <summary>The principal of events from versions that did not record one.</summary>
    public const string Unknown = "unknown";

    public Stamp(DateTimeOffset at, HostId host)
    {
        At = DateTimeOffset.FromUnixTimeMilliseconds(at.ToUnixTimeMilliseconds());
        Host = host;
    }

    public DateTimeOffset At { get; }

    public HostId Host { get; }

    /// <summary>
    /// The user, token, certificate or container runtime, or <see cref="Node"/>. Empty means <see cref="Unknown"/>.
    /// </summary>
    public string Asker
    {
        get => field ?? "";
        init => field = value.Length > 0 ? value : null;
    }

    /// <summary>A random number that all attempts of a registry request share, or 0 if there is none.</summary>
    [JsonIgnore]
    public ulong RequestId { get; init; }

    public bool IsAttemptOf(Stamp request) => RequestId != 0 && RequestId == request.RequestId;
}

/// <summary>A range of time that includes both ends. A null end is unbounded.</summary>
public readonly record struct TimeRange(DateTimeOffset? Since, DateTimeOffset? Until)
{
    public bool IsBounded => Since is not null || Until is not null;

    /// <summary>The reason why the range is invalid, or null if it is valid.</summary>
    public string? Error =>
        Since > Until
            ? $"since ({TimeArgument.Format(Since.Value)}) is later than until ({TimeArgument.Format(Until.Value)}). "
                + "Swap the two times"
            : null;

    public bool Contains(DateTimeOffset time) => !(time < Since) && !(time > Until);
}
