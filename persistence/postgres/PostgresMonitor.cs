using Akka.Actor;
using Akka.Actor.Setup;
using IpvlanActors.Postgres.Storage;

namespace IpvlanActors.Postgres;

/// <summary>The database's health as observed by the journal.</summary>
/// <param name="Name">The database and server names, without credentials.</param>
/// <param name="UnavailableSince">The start of the outage, or null if the database is available.</param>
/// <param name="Reason">The cause of the outage.</param>
public sealed record DatabaseStatus(string Name, DateTimeOffset? UnavailableSince, string Reason)
{
    /// <summary>The number of failed writes.</summary>
    public long Failures { get; init; }

    /// <summary>A recommended action for the database administrator, or empty.</summary>
    public string Advice { get; init; } = "";

    public override string ToString() =>
        UnavailableSince is { } since
            ? FormattableString.Invariant(
                $"{Name} has been unavailable since {since.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC ({Reason})"
            )
            : Name;
}

/// <summary>
/// An actor system setup that receives database health notifications. Reuse one instance across a process's successive
/// actor systems, because it also tracks what the previous one committed.
/// </summary>
/// <param name="onStatusChanged">Called when the database's status changes.</param>
/// <param name="onCommitsLost">
/// Called when committed writes are missing, after a restore or a failover to a lagging replica.
/// </param>
public sealed class PostgresMonitor(Action<DatabaseStatus> onStatusChanged, Action<string> onCommitsLost) : Setup
{
    /// <summary>Called when another host has taken the term. The actor system can then never write again.</summary>
    public Action<string> OnSuperseded { get; init; } = static _ => { };

    /// <summary>Returns the actor system's monitor, or a no-op monitor if it has none.</summary>
    internal static PostgresMonitor Get(ActorSystem system) =>
        system.Settings.Setup.Get<PostgresMonitor>() is { HasValue: true } setup ? setup.Value : NoOp;

    /// <summary>
    /// Creates a no-op monitor. Instances cannot be shared, because each tracks one writer's commits.
    /// </summary>
    internal static PostgresMonitor NoOp => new(static _ => { }, static _ => { });

    /// <summary>
    /// The leadership term and commit count that this process last wrote, used to detect lost commits.
    /// </summary>
    internal Term? Term { get; set; }

    internal void OnStatusChanged(DatabaseStatus status) => onStatusChanged(status);

    internal void OnCommitsLost(string details) => onCommitsLost(details);
}
