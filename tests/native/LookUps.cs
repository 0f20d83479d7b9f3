using System.Collections.Immutable;

namespace IpvlanActors.Tests.Native;

/// <summary>
/// Stresses lookups in immutable sorted collections on one more thread than there are processors, under constant
/// garbage collection. An unpatched runtime returns wrong results or crashes within seconds.
/// </summary>
internal static class LookUps
{
    private const int Names = 2_000;

    public static async Task<int> Run(TimeSpan time)
    {
        using var over = new CancellationTokenSource(time);
        var collector = new Thread(() => Collect(over.Token));
        collector.Start();
        var workers = Enumerable
            .Range(0, Environment.ProcessorCount + 1)
            .Select(n => Task.Run(() => Work(n, over.Token)));
        var wrong = (await Task.WhenAll(workers)).Sum();
        collector.Join();
        return wrong;
    }

    private static void Collect(CancellationToken over)
    {
        while (!over.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(1)))
            GC.Collect(0, GCCollectionMode.Forced);
    }

    /// <summary>Performs lookups until cancelled and returns the number of wrong results.</summary>
    private static int Work(int seed, CancellationToken over)
    {
        var random = new Random(seed);
        var wrong = 0;
        while (!over.IsCancellationRequested)
        {
            var known = ImmutableSortedDictionary<Name, Owner>.Empty;
            for (var n = 0; n < Names; n++)
            {
                var name = new Name(random.Next());
                known = known.SetItem(name, new Owner(name));
                foreach (var (key, owner) in known.Take(20))
                    wrong += Holds(known, key, owner) ? 0 : 1;
            }
        }

        return wrong;
    }

    private static bool Holds(ImmutableSortedDictionary<Name, Owner> known, Name name, Owner owner)
    {
        try
        {
            return known.TryGetValue(name, out var found) && ReferenceEquals(found, owner) && found.Name == name;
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
