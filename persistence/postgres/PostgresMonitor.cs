using Akka.Actor;
using Akka.Actor.Setup;
using IpvlanActors.Postgres.Storage;

namespace IpvlanActors.Postgres;

/// <summary>The database's health as observed by the journal.</summary>
/// <param name="Name">The database and server names, without credentials.</param>
/// <param name="AwaySince">The start of the outage, or null if the database is available.</param>
/// <param name="Why">The cause of the outage.</param>
public sealed record DatabaseStatus(string Name, DateTimeOffset? AwaySince, string Why)
{
    /// <summary>The number of failed writes.</summary>
    public long Failures { get; init; }

    /// <summary>A recommended action for the database administrator, or empty.</summary>
    public string Advice { get; init; } = "";

    public override string ToString() =>
        AwaySince is { } since
            ? FormattableString.Invariant(
                $"{Name} has been unavailable since {since.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC ({Why})"
            )
            : Name;
}

/// <summary>
/// An actor system setup that receives database health notifications. Reuse one instance across a process's successive
/// actor systems, because it also tracks what the previous one committed.
/// </summary>
/// <param name="changed">Called when the database's status changes.</param>
/// <param name="lost">
/// Called when committed writes are missing, after a restore or a failover to a lagging replica.
/// </param>
public sealed class PostgresMonitor(Action<DatabaseStatus> changed, Action<string> lost) : Setup
{
    /// <summary>Returns the actor system's monitor, or a no-op monitor if it has none.</summary>
    internal static PostgresMonitor Of(ActorSystem system) =>
        system.Settings.Setup.Get<PostgresMonitor>() is { HasValue: true } given ? given.Value : Nobody;

    /// <summary>Creates a no-op monitor. Instances cannot be shared, because each tracks a term.</summary>
    internal static PostgresMonitor Nobody => new(static _ => { }, static _ => { });

    /// <summary>The term as last written by this process.</summary>
    internal Term? Term { get; set; }

    internal void Changed(DatabaseStatus status) => changed(status);

    internal void Lost(string what) => lost(what);
}
