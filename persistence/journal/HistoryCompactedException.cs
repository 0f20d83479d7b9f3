namespace IpvlanActors.Journal;

/// <summary>Thrown when a past state is requested whose events have been compacted.</summary>
public sealed class HistoryCompactedException : Exception
{
    internal HistoryCompactedException(string persistenceId, long requested, long first)
        : base(
            $"cannot replay {persistenceId} to event {requested}: its events before {first} were compacted. "
                + $"Specify {first} or later, or read an older backup."
        ) { }
}
