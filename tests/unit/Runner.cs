using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: SupportedOSPlatform("linux")]

namespace IpvlanActors.Tests;

/// <summary>
/// Runs this assembly's xunit tests in one process, because the standard test hosts take three times as long to start
/// under User-Mode Linux. Usage: <c>dotnet X.dll [OPTION...] [part of a test name]...</c>.
/// Prints failures and skip reasons, then <c>N passed, N failed, N skipped</c>. Exits with 0 if at least one test
/// passed and none failed. The options and the <c>run</c> trait are described in tests/README.md.
/// </summary>
internal static class Runner
{
    private static readonly Assembly TestAssembly = Assembly.GetExecutingAssembly();

    /// <summary>The limit for one test that is not marked as slow.</summary>
    private static readonly TimeSpan TestTimeout = TimeSpan.FromMinutes(10);

    public static int Main(string[] args)
    {
        if (Arguments.Parse(args) is not { } arguments)
        {
            Console.Error.WriteLine(
                "Invalid option. Usage: [--ci|--slow|--full] [--parallel N] [--shared DIR] [--without NAME] [NAME...]"
            );
            return 2;
        }

        // A web host that a test has started cancels these signals.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => Environment.Exit(130));
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => Environment.Exit(143));
        using var framework = new XunitTestFramework(new NullMessageSink());
        using var found = new DiscoverySink();
        using var discoverer = framework.GetDiscoverer(Reflector.Wrap(TestAssembly));
        discoverer.Find(includeSourceInformation: false, found, new Options());
        found.Done.WaitOne();
        foreach (var name in arguments.FindUnmatchedNames(found.Cases))
            Console.Out.WriteLine($"warning: no test's name contains '{name}'");

        var selected = found.Cases.Where(arguments.Selects).ToLookup(MustRunAlone);
        var results = new TestResults();
        using var executor = framework.GetExecutor(TestAssembly.GetName());
        Run(executor, selected[false], arguments, results);
        Run(executor, selected[true], arguments with { Parallelism = 1 }, results);

        foreach (var failure in results.Failures)
            Console.Out.WriteLine($"failed: {failure}");
        Console.Out.WriteLine($"{results.Passed} passed, {results.Failed} failed, {results.Skipped} skipped");
        return results.Failed > 0 || (results.Passed == 0 && arguments.SharedDirectory is null) ? 1 : 0;
    }

    /// <summary>
    /// Runs one batch per collection, or per class when several serial runners share the work. Batches marked
    /// <c>first</c> start first and the rest follow by descending size, so that all workers finish at about the same
    /// time. xunit's own scheduler does not guarantee a start order.
    /// </summary>
    private static void Run(
        ITestFrameworkExecutor executor,
        IEnumerable<ITestCase> tests,
        Arguments arguments,
        TestResults results
    )
    {
        var batchByClass = arguments is { SharedDirectory: not null, Parallelism: 1 };
        var batches = new ConcurrentQueue<IGrouping<string, ITestCase>>(
            tests
                .GroupBy(t => batchByClass ? t.TestMethod.TestClass.Class.Name : CollectionOf(t).DisplayName)
                .OrderByDescending(g => g.Any(t => HasRunTrait(t, "first")))
                .ThenByDescending(g => g.Count())
                .ThenBy(g => g.Key, StringComparer.Ordinal)
        );
        var workers = Enumerable.Range(0, arguments.Parallelism).Select(_ => new Thread(RunBatches)).ToList();
        workers.ForEach(w => w.Start());
        workers.ForEach(w => w.Join());

        void RunBatches()
        {
            while (batches.TryDequeue(out var batch))
            {
                if (arguments.SharedDirectory is { } shared && !TryClaim(shared, batch.Key))
                    continue;
                using var sink = new BatchSink(results);
                executor.RunTests(batch, sink, new Options());
                while (!sink.Done.WaitOne(TimeSpan.FromSeconds(1)))
                {
                    if (sink.Overdue is not { } test)
                        continue;
                    Console.Out.WriteLine(
                        $"failed: {test}: it has not finished after {TestTimeout.TotalMinutes} minutes"
                    );
                    Environment.Exit(1);
                }
            }
        }
    }

    private static ITestCollection CollectionOf(ITestCase test) => test.TestMethod.TestClass.TestCollection;

    private static bool MustRunAlone(ITestCase test) =>
        CollectionOf(test).CollectionDefinition?.ToRuntimeType().GetCustomAttribute<CollectionDefinitionAttribute>()
            is { DisableParallelization: true };

    private static bool HasRunTrait(ITestCase test, string value) =>
        test.Traits.TryGetValue("run", out var values) && values.Contains(value);

    private static bool TryClaim(string directory, string batch) =>
        MakeDirectory(Path.Combine(directory, batch), 0x1C0) == 0;

    /// <summary>
    /// Calls mkdir(2), which succeeds for exactly one caller, even across kernels that share a file system.
    /// </summary>
    [DllImport(
        "libc",
        EntryPoint = "mkdir",
        CharSet = CharSet.Ansi,
        BestFitMapping = false,
        ThrowOnUnmappableChar = true
    )]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int MakeDirectory(string path, uint mode);

    /// <summary>The groups into which the <c>run</c> trait divides the tests.</summary>
    [Flags]
    private enum Groups
    {
        ByName = 0,
        Unmarked = 1,
        Ci = 2,
        Slow = 4,
        All = Unmarked | Ci | Slow,
    }

    private static Groups GetGroup(ITestCase test) =>
        HasRunTrait(test, "by name") ? Groups.ByName
        : HasRunTrait(test, "full") ? Groups.Slow
        : HasRunTrait(test, "ci") ? Groups.Ci
        : Groups.Unmarked;

    private sealed record Arguments(string[] Names, int Parallelism, string? SharedDirectory = null)
    {
        private Groups Groups { get; init; } = Groups.Unmarked;

        private string[] ExcludedNames { get; init; } = [];

        /// <summary>Parses the command line, or returns null if an option is invalid.</summary>
        public static Arguments? Parse(string[] args) =>
            args switch
            {
                [] => new Arguments([], DefaultParallelism()),
                ["--full", .. var rest] when Parse(rest) is { } parsed => parsed with { Groups = Groups.All },
                ["--slow", .. var rest] when Parse(rest) is { } parsed => parsed with { Groups = Groups.Slow },
                ["--ci", .. var rest] when Parse(rest) is { } parsed => parsed with { Groups = Groups.Ci },
                ["--parallel", var text, .. var rest]
                    when int.TryParse(text, out var count) && count > 0 && Parse(rest) is { } parsed => parsed with
                {
                    Parallelism = count,
                },
                ["--shared", var path, .. var rest] when Parse(rest) is { } parsed => parsed with
                {
                    SharedDirectory = Path.GetFullPath(path),
                },
                ["--without", var name, .. var rest] when Parse(rest) is { } parsed => parsed with
                {
                    ExcludedNames = [name, .. parsed.ExcludedNames],
                },
                ["--parallel" or "--shared" or "--without", ..] => null,
                [var name, .. var rest] when Parse(rest) is { } parsed => parsed with
                {
                    Names = [name, .. parsed.Names],
                },
                _ => null,
            };

        public bool Selects(ITestCase test) =>
            !MatchesAny(test, ExcludedNames)
            && (Names.Length > 0 ? MatchesAny(test, Names) : (Groups & GetGroup(test)) != 0);

        public IEnumerable<string> FindUnmatchedNames(IEnumerable<ITestCase> tests) =>
            Names.Where(name => !tests.Any(test => MatchesAny(test, [name])));

        private static bool MatchesAny(ITestCase test, string[] names) =>
            names.Any(name => test.DisplayName.Contains(name, StringComparison.OrdinalIgnoreCase));

        private static int DefaultParallelism() =>
            TestAssembly.GetCustomAttribute<CollectionBehaviorAttribute>() switch
            {
                { DisableTestParallelization: true } => 1,
                { MaxParallelThreads: > 0 and var count } => count,
                _ => Environment.ProcessorCount,
            };
    }

    private sealed class Options
        : LongLivedMarshalByRefObject,
            ITestFrameworkDiscoveryOptions,
            ITestFrameworkExecutionOptions
    {
        private readonly Dictionary<string, object?> _values = [];

        public TValue GetValue<TValue>(string name) =>
            _values.TryGetValue(name, out var value) ? (TValue)value! : default!;

        public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
    }

    private sealed class DiscoverySink : LongLivedMarshalByRefObject, IMessageSink, IDisposable
    {
        public List<ITestCase> Cases { get; } = [];

        public ManualResetEvent Done { get; } = new(false);

        public bool OnMessage(IMessageSinkMessage message)
        {
            if (message is ITestCaseDiscoveryMessage found)
                Cases.Add(found.TestCase);
            if (message is IDiscoveryCompleteMessage)
                Done.Set();
            return true;
        }

        public void Dispose() => Done.Dispose();
    }

    private sealed class BatchSink(TestResults results) : LongLivedMarshalByRefObject, IMessageSink, IDisposable
    {
        private volatile Tuple<ITestCase, long>? _running;

        public ManualResetEvent Done { get; } = new(false);

        /// <summary>The name of the last started test if it has exceeded <see cref="TestTimeout"/>, or null.</summary>
        public string? Overdue =>
            _running is var (test, startedAt)
            && TimeProvider.System.GetElapsedTime(startedAt) > TestTimeout
            && GetGroup(test) is Groups.Unmarked or Groups.Ci
                ? test.DisplayName
                : null;

        public bool OnMessage(IMessageSinkMessage message)
        {
            if (message is ITestStarting starting)
                _running = new(starting.TestCase, TimeProvider.System.GetTimestamp());
            results.Add(message);
            if (message is ITestAssemblyFinished)
                Done.Set();
            return true;
        }

        public void Dispose() => Done.Dispose();
    }

    private sealed class TestResults
    {
        private readonly Lock _lock = new();

        public int Passed { get; private set; }

        public int Failed { get; private set; }

        public int Skipped { get; private set; }

        /// <summary>
        /// One line per failure, in order of occurrence, because the first failure often causes the others.
        /// </summary>
        public List<string> Failures { get; } = [];

        public void Add(IMessageSinkMessage message)
        {
            lock (_lock)
                RecordResult(message);
        }

        private void RecordResult(IMessageSinkMessage message)
        {
            switch (message)
            {
                case ITestPassed passed:
                    Passed++;
                    if (passed.ExecutionTime >= 2)
                        Console.Out.WriteLine($"  ({passed.ExecutionTime:0.0} s) {passed.Test.DisplayName}");
                    break;
                case ITestSkipped skipped:
                    Skipped++;
                    Console.Out.WriteLine($"SKIPPED {skipped.Test.DisplayName}: {skipped.Reason}");
                    break;
                case IFailureInformation failure and not ITestFailed:
                    Fail("outside a test", failure);
                    Console.Out.WriteLine(
                        "FAILED outside a test: "
                            + $"{string.Join("; ", failure.Messages)}\n{string.Join("\n", failure.StackTraces)}"
                    );
                    break;
                case ITestFailed failed:
                    Fail(failed.Test.DisplayName, failed);
                    Console.Out.WriteLine(
                        $"FAILED {failed.Test.DisplayName} ({failed.ExecutionTime:0.0} s)\n  "
                            + $"{string.Join("\n  ", failed.Messages)}\n{string.Join("\n", failed.StackTraces)}\n"
                            + failed.Output
                    );
                    break;
                case ITestCollectionFinished { ExecutionTime: >= 3 } finished:
                    Console.Out.WriteLine(
                        $"  {finished.TestCollection.DisplayName}: {finished.ExecutionTime:0} s in total"
                    );
                    break;
            }
        }

        private void Fail(string test, IFailureInformation failure)
        {
            Failed++;
            var lines = failure.Messages.FirstOrDefault()?.Split('\n') ?? [];
            Failures.Add($"{test}: {string.Join("\t| ", lines.Select(l => l.Trim()).Where(l => l.Length > 0))}");
        }
    }
}
