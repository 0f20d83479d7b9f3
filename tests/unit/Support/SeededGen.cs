using CsCheck;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>Makes property tests repeatable. CsCheck's own seed fixes only the first iteration.</summary>
internal static class SeededGen
{
    /// <summary>
    /// Returns a generator that yields the same values in every run. Set IPVLAND_SEED for other values. To reproduce a
    /// failure, use the same IPVLAND_SEED and ignore the seed that CsCheck prints.
    /// </summary>
    public static Gen<T> Seeded<T>(this Gen<T> source)
    {
        Check.Threads = 1; // the values come from one sequence, and test classes already run in parallel
        var seed = uint.TryParse(Environment.GetEnvironmentVariable("IPVLAND_SEED"), out var value) ? value : 0;
        return new Sequence<T>(source, new PCG(1, seed));
    }

    private sealed class Sequence<T>(Gen<T> source, PCG random) : Gen<T>
    {
        public override T Generate(PCG pcg, Size? min, out Size size) => source.Generate(random, min, out size);
    }
}
