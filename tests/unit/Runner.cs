using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: SupportedOSPlatform("linux")]

namespace IpvlanActors.Tests;

/// <summary>
/// Runs this assembly's xunit tests in one process: <c>dotnet X.dll [part of a test name]...</c>. The standard test
/// hosts take three times as long to start on the slow lab kernel. Prints each failure and skip reason, then a one-line
/// summary per failure, and finally <c>N passed, N failed, N skipped</c>. Exits with 0 if at least one test passed and
/// none failed. If the first arguments are <c>--shared DIR</c>, several runners (one per lab kernel) share the work:
/// each test class runs in the first runner to claim it, and running no tests is not an error.
/// </summary>
internal static class Runner
{
    public static int Main(string[] args)
    {
        var assembly = Assembly.GetExecutingAssembly();
        using var framework = new XunitTestFramework(new ResultSink());
        using var found = new DiscoverySink();
        using var discoverer = framework.GetDiscoverer(Reflector.Wrap(assembly));
        discoverer.Find(includeSourceInformation: false, found, new Options());
        found.Done.WaitOne();

        var (shared, names) = args is ["--shared", var folder, .. var rest] ? (folder, rest) : (null, args);
        var selected = found.Cases.Where(c =>
            names.Length == 0
                ? !IsExplicitOnly(c)
                : names.Any(a => c.DisplayName.Contains(a, StringComparison.OrdinalIgnoreCase))
        );
        using var results = new ResultSink();
        using var executor = framework.GetExecutor(assembly.GetName());
        foreach (var part in shared is null ? [selected] : ClaimTestClasses(selected, shared))
        {
            executor.RunTests(part, results, new Options());
            results.Done.WaitOne();
            results.Done.Reset();
        }

        foreach (var failure in results.Failures)
            Console.Out.WriteLine($"failed: {failure}");
        Console.Out.WriteLine($"{results.Passed} passed, {results.Failed} failed, {results.Skipped} skipped");
        return results.Failed > 0 || (results.Passed == 0 && shared is null) ? 1 : 0;
    }

    /// <summary>
    /// Identifies slow tests, marked <c>[Trait("run", "by name")]</c>, which run only when selected by name.
    /// </summary>
    private static bool IsExplicitOnly(ITestCase test) => HasRunTrait(test, "by name");

    private static bool HasRunTrait(ITestCase test, string value) =>
        test.Traits.TryGetValue("run", out var values) && values.Contains(value);

    /// <summary>
    /// Lazily claims the test classes that no other runner has claimed. Slow classes, marked <c>[Trait("run",
    /// "first")]</c>, come first and the rest follow by descending size, so that the runners finish at about the same
    /// time.
    /// </summary>
    private static IEnumerable<IEnumerable<ITestCase>> ClaimTestClasses(IEnumerable<ITestCase> cases, string folder) =>
        cases
            .GroupBy(c => c.TestMethod.TestClass.Class.Name)
            .OrderByDescending(g => g.Any(c => HasRunTrait(c, "first")))
            .ThenByDescending(g => g.Count())
            .ThenBy(g => g.Key, StringComparer.Ordinal)
            .Where(g => MakeDirectory(Path.Combine(folder, g.Key), 0x1C0) == 0);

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

    private sealed class ResultSink : LongLivedMarshalByRefObject, IMessageSink, IDisposable
    {
        private readonly Lock _lock = new();

        public int Passed { get; private set; }

        public int Failed { get; private set; }

        public int Skipped { get; private set; }

        /// <summary>
        /// One line per failure, in order of occurrence, because the first failure often causes the others.
        /// </summary>
        public List<string> Failures { get; } = [];

        public ManualResetEvent Done { get; } = new(false);

        public bool OnMessage(IMessageSinkMessage message)
        {
            lock (_lock)
                RecordResult(message);
            return true;
        }

        public void Dispose() => Done.Dispose();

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
                case ITestAssemblyFinished:
                    Done.Set();
                    break;
            }
        }

        private void Fail(string test, IFailureInformation failure)
        {
            Failed++;
            var lines = failure.Messages.FirstOrDefault()?.Split('\n') ?? [];
            Failures.Add($"{test}: {string.Join(" | ", lines.Select(l => l.Trim()).Where(l => l.Length > 0))}");
        }
    }
}
