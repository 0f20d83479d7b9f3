using System.Reflection;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Runs the SQLite journal's conformance suite against the PostgreSQL registry journal.</summary>
[Collection(PostgresCollection.Name)]
public sealed class ConformanceTests(TestPostgres postgres)
{
    public static TheoryData<string> OfJournals => Rules(typeof(JournalSpec));

    public static TheoryData<string> OfSnapshotStores => Rules(typeof(SnapshotStoreSpec));

    [PostgresTheory]
    [MemberData(nameof(OfJournals))]
    public Task Journal_passes_the_conformance_test(string rule) => Check(new Journals(postgres.Plugin), rule);

    /// <summary>The registry writes within a term.</summary>
    [PostgresTheory]
    [MemberData(nameof(OfJournals))]
    public async Task Journal_passes_the_conformance_test_within_a_term(string rule)
    {
        var plugin = new PostgresPlugin(postgres.Database(), "h1");
        await plugin.InitializeAsync();
        var journals = new Journals(plugin);
        await journals.BeginTerm();
        await Check(journals, rule);
        await plugin.DisposeAsync();
    }

    [PostgresTheory]
    [MemberData(nameof(OfSnapshotStores))]
    public Task Snapshot_store_passes_the_conformance_test(string rule) => Check(new Snapshots(postgres.Plugin), rule);

    /// <summary>Lists each conformance test as its method name and case index.</summary>
    private static TheoryData<string> Rules(Type spec) =>
        [
            .. spec.GetMethods()
                .Where(m => m.GetCustomAttribute<FactAttribute>() is not null)
                .SelectMany(m => Cases(m).Select((_, at) => $"{m.Name} {at}")),
        ];

    private static IEnumerable<object[]> Cases(MethodInfo rule) =>
        rule.GetCustomAttributes<DataAttribute>().SelectMany(d => d.GetData(rule)).DefaultIfEmpty([]);

    private static async Task Check(PluginSpec spec, string rule)
    {
        var words = rule.Split(' ');
        var method = spec.GetType().GetMethod(words[0])!;
        await (Task)
            method.Invoke(
                spec,
                Cases(method).ElementAt(int.Parse(words[1], System.Globalization.CultureInfo.InvariantCulture))
            )!;
    }

    private sealed class Journals(Plugin plugin) : JournalSpec(plugin)
    {
        public Task BeginTerm() => Replayed(PostgresPlugin.Leader);
    }

    private sealed class Snapshots(Plugin plugin) : SnapshotStoreSpec(plugin);
}
