using System.Diagnostics;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using Xunit;
using Xunit.Abstractions;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

/// <summary>Replaces 100 of 150 hosts a day, and measures the registry's state, which compaction keeps.</summary>
[Trait("run", "full")]
public sealed class AutoscalingTests(ITestOutputHelper output)
{
    private const int Hosts = 150;
    private const int PerDay = 100;

    [Fact]
    public void Only_the_records_of_removed_hosts_grow_in_three_years()
    {
        var (state, sizes) = (RegistryDecider.Initial, new List<(int Replacements, int Bytes)>());
        for (var n = 1; n <= 3 * 365 * PerDay; n++)
        {
            state = Replace(n).Aggregate(state, RegistryDecider.Evolve);
            if (n is not (20_000 or 3 * 365 * PerDay))
                continue;
            var baseline = new RegistryBaseline(At(), state);
            var (bytes, started) = (JournalEvents.Write(baseline), Stopwatch.GetTimestamp());
            JournalEvents.Read(JournalEvents.Manifest(baseline), bytes);
            output.WriteLine($"{n} replacements: {bytes.Length} bytes, read in {Stopwatch.GetElapsedTime(started)}");
            sizes.Add((n, bytes.Length));
        }

        int[] perHost = [state.Hosts.Count, state.Machines.Count, state.Instances.Count, state.Enrolment.Claims.Count];
        Assert.All(perHost, count => Assert.Equal(Hosts, count));
        Assert.InRange(state.Enrolment.Tokens.Count, 1, 31 * PerDay);
        Assert.InRange((sizes[1].Bytes - sizes[0].Bytes) / (sizes[1].Replacements - sizes[0].Replacements), 1, 120);
    }

    private static IEnumerable<RegistryEvent> Replace(int n)
    {
        var (now, hash) = (At(n * 86_400.0 / PerDay), $"{n:x12}".PadRight(64, '0'));
        yield return new JoinTokenCreated(now, hash, now.At.AddHours(1), "");
        yield return new HostEnrolled(now, $"node-{n}", hash, EnrolmentState.GetTokenId(hash));
        yield return new HostRegistered(now, GetId(n), $"node-{n}", 1) { Machine = hash };
        if (n > Hosts)
            yield return new HostForgotten(now, GetId(n - Hosts));

        static HostId GetId(int n) => HostId.Parse($"{n:x32}");
    }
}
