using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Tests.Lab.Cluster.Checking;

/// <summary>
/// Checks that invalid input is reported and changes nothing (I9), that an incompatible configuration is rejected and
/// reported (I10), and that every acknowledged command is in a journal.
/// </summary>
internal static class Refusals
{
    public static IEnumerable<Violation> Check(Evidence evidence) =>
        [
            .. evidence.Provocations.SelectMany(Refused),
            .. evidence.Mismatches.SelectMany(Loud),
            .. evidence
                .Acknowledged.Where(a => !IsKept(a, evidence))
                .Select(a => new Violation(
                    "acknowledged",
                    $"{a.Host} acknowledged {a.What} {a.Id} at {Checker.Time(a.At)}, but no journal contains it"
                )),
            .. evidence.Disagreements.Select(d => new Violation("agreement", d)),
        ];

    private static IEnumerable<Violation> Refused(Provocation bogus)
    {
        var what = $"{bogus.What} on {bogus.Host}";
        if (bogus.Events.After != bogus.Events.Before)
            yield return new("I9", $"{what} was journaled: {bogus.Events.After - bogus.Events.Before} events");
        if (bogus.Kernel.After != bogus.Kernel.Before)
            yield return new("I9", $"{what} changed the kernel from\n{bogus.Kernel.Before}\nto\n{bogus.Kernel.After}");
        if (bogus.Told.Length == 0)
            yield return new("I9", $"{what} was not reported");
    }

    private static IEnumerable<Violation> Loud(Mismatch mismatch)
    {
        if (mismatch.Works)
            yield return new("I10", $"{mismatch.Host} joined the cluster despite a mismatch: {mismatch.What}");
        if (mismatch.Told.Length == 0)
            yield return new("I10", $"{mismatch.Host} did not report a mismatch: {mismatch.What}");
    }

    private static bool IsKept(Acknowledgement promise, Evidence evidence)
    {
        var id =
            promise.What == Promise.NetworkCreated
                ? PersistenceIds.Network(NetworkId.Parse(promise.Id))
                : PersistenceIds.Endpoint(EndpointId.Parse(promise.Id));
        return evidence
            .Hosts.SelectMany(h => h.Journal)
            .Any(e =>
                e.PersistenceId == id
                && (promise.What, e.Event)
                    is
                        (Promise.NetworkCreated, NetworkCreated)
                        or
                        (Promise.EndpointJoined, EndpointJoined)
                        or
                        (Promise.EndpointRemoved, EndpointRemoved)
            );
    }
}
