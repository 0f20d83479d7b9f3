using System.Collections.Immutable;

namespace IpvlanActors.Tests.Native;

/// <summary>
/// Stresses lookups in immutable sorted collections on one more thread than there are processors, under constant
/// garbage collection. An unpatched runtime returns wrong results or crashes within seconds.
/// </summary>
internal static class LookupStressTest
{
    private const int NameCount = 2_000;

    public static async Task<int> Run(TimeSpan duration)
    {
        using var stop = new CancellationTokenSource(duration);
        var collector = new Thread(() => Collect(stop.Token));
        collector.Start();
        var workers = Enumerable
            .Range(0, Environment.ProcessorCount + 1)
            .Select(n => Task.Run(() => RunLookups(n, stop.Token)));
        var errors = (await Task.WhenAll(workers)).Sum();
        collector.Join();
        return errors;
    }

    private static void Collect(CancellationToken stop)
    {
        while (!stop.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(1)))
            GC.Collect(0, GCCollectionMode.Forced);
    }

    /// <summary>Performs lookups until cancelled and returns the number of wrong results.</summary>
    private static int RunLookups(int seed, CancellationToken stop)
    {
        var random = new Random(seed);
        var errors = 0;
        while (!stop.IsCancellationRequested)
        {
            var owners = ImmutableSortedDictionary<Name, Owner>.Empty;
            for (var n = 0; n < NameCount; n++)
            {
                var name = new Name(random.Next());
                owners = owners.SetItem(name, new Owner(name));
                foreach (var (key, owner) in owners.Take(20))
                    errors += IsLookupCorrect(owners, key, owner) ? 0 : 1;
            }
        }

        return errors;
    }

    private static bool IsLookupCorrect(ImmutableSortedDictionary<Name, Owner> owners, Name name, Owner owner)
    {
        try
        {
            return owners.TryGetValue(name, out var found) && ReferenceEquals(found, owner) && found.Name == name;
        }
        catch (NullReferenceException)
        {
            return false;
        }
    }

    private readonly record struct Name(int Number) : IComparable<Name>
    {
        public int CompareTo(Name other) => Number.CompareTo(other.Number);
    }

    private sealed record Owner(Name Name);
}
