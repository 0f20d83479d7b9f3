using System.Collections.Immutable;
using System.Globalization;

namespace IpvlanActors.Tests.Lab.Cluster.Checking;

/// <summary>
/// Checks the recorded evidence of a run against the invariants. This is a pure function, so each rule can be unit
/// tested with a violating run and a valid one.
/// </summary>
public static class Checker
{
    public static ImmutableArray<Violation> Check(Evidence evidence)
    {
        var claims = Claims.Of(evidence.Hosts);
        return
        [
            .. Addresses.Check(evidence),
            .. claims.Check(evidence.Hosts),
            .. Routes.Check(evidence, claims),
            .. evidence.Rounds.Where(r => r.Settled).SelectMany(r => Rest.Check(r, evidence.Hosts, claims)),
            .. KernelRules.Check(evidence, claims),
            .. Refusals.Check(evidence),
        ];
    }

    internal static string Time(DateTimeOffset at) =>
        at == DateTimeOffset.MaxValue ? "the end" : at.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
}
