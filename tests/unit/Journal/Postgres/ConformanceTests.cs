using System.Reflection;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Runs the SQLite journal's conformance suite against the PostgreSQL registry journal.</summary>
[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class ConformanceTests(TestPostgres postgres)
{
    public static TheoryData<string> JournalCases => ListCases(typeof(JournalSpec));

    public static TheoryData<string> SnapshotStoreCases => ListCases(typeof(SnapshotStoreSpec));

    [PostgresTheory]
    [MemberData(nameof(JournalCases))]
    public Task Journal_passes_the_conformance_test(string testCase) =>
        RunCase(new PostgresJournalSpec(postgres.Plugin), testCase);

    /// <summary>Starts a leadership term (exclusive write access) before writing, as the registry does.</summary>
    [PostgresTheory]
    [MemberData(nameof(JournalCases))]
    public async Task Journal_passes_the_conformance_test_within_a_leadership_term(string testCase)
    {
        var plugin = new PostgresPlugin(postgres.CreateDatabase(), "h1");
        await plugin.InitializeAsync();
        var journals = new PostgresJournalSpec(plugin);
        await journals.BeginTerm();
        await RunCase(journals, testCase);
        await plugin.DisposeAsync();
    }

    [PostgresTheory]
    [MemberData(nameof(SnapshotStoreCases))]
    public Task Snapshot_store_passes_the_conformance_test(string testCase) =>
        RunCase(new PostgresSnapshotStoreSpec(postgres.Plugin), testCase);

    /// <summary>Lists each conformance test as its method name and case index.</summary>
    private static TheoryData<string> ListCases(Type spec) =>
        [
            .. spec.GetMethods()
                .Where(m => m.GetCustomAttribute<FactAttribute>() is not null)
                .SelectMany(m => Cases(m).Select((_, index) => $"{m.Name} {index}")),
        ];

    private static IEnumerable<object[]> Cases(MethodInfo testCase) =>
        testCase.GetCustomAttributes<DataAttribute>().SelectMany(d => d.GetData(testCase)).DefaultIfEmpty([]);

    private static async Task RunCase(PluginSpec spec, string testCase)
    {
        var parts = testCase.Split(' ');
        var method = spec.GetType().GetMethod(parts[0])!;
        await (Task)
            method.Invoke(
                spec,
                Cases(method).ElementAt(int.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture))
            )!;
    }

    private sealed class PostgresJournalSpec(Plugin plugin) : JournalSpec(plugin)
    {
        public Task BeginTerm() => ReplayEvents(PostgresPlugin.Leader);
    }

    private sealed class PostgresSnapshotStoreSpec(Plugin plugin) : SnapshotStoreSpec(plugin);
}
