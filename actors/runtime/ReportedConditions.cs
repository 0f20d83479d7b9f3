using System.Collections.Immutable;

namespace IpvlanActors.Runtime;

/// <summary>Holds conditions that cannot be derived from other read models, such as a full disk. Thread-safe.</summary>
public sealed class ReportedConditions
{
    private readonly Latest<ImmutableSortedDictionary<string, ImmutableArray<HealthCondition>>> _bySource = new(
        ImmutableSortedDictionary.Create<string, ImmutableArray<HealthCondition>>(StringComparer.Ordinal)
    );

    public IEnumerable<HealthCondition> All => _bySource.Current.Values.SelectMany(c => c);

    public ImmutableArray<HealthCondition> Get(string source) => _bySource.Current.GetValueOrDefault(source, []);

    /// <summary>Replaces the conditions of one source. An empty list clears them.</summary>
    public void Set(string source, ImmutableArray<HealthCondition> conditions) =>
        _bySource.Update(all => conditions.IsEmpty ? all.Remove(source) : all.SetItem(source, conditions));
}
