using System.Globalization;
using IpvlanActors.Tests.Native;

// Runs the tests whose names contain any of the arguments, or all tests if there are none. tests/run parses the last
// line of output. The stress test can crash, so it runs in a child process started with "look-ups SECONDS".
if (args is ["look-ups", var seconds])
{
    var wrong = await LookupStressTest.Run(TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture)));
    Console.Out.WriteLine($"{wrong} incorrect lookup results");
    return wrong == 0 ? 0 : 1;
}

(string Name, Func<Task> Run)[] tests =
[
    (
        nameof(RuntimeTests.Build_fails_when_the_runtime_library_is_not_recognised),
        RuntimeTests.Build_fails_when_the_runtime_library_is_not_recognised
    ),
    (
        nameof(RuntimeTests.Build_patches_the_runtime_library_only_when_it_has_the_bug),
        RuntimeTests.Build_patches_the_runtime_library_only_when_it_has_the_bug
    ),
    (
        nameof(RuntimeTests.Shipped_programs_contain_the_patched_runtime),
        RuntimeTests.Shipped_programs_contain_the_patched_runtime
    ),
    (nameof(SizeTests.Daemon_has_not_grown), SizeTests.Daemon_has_not_grown),
    (
        nameof(RuntimeTests.Dictionary_lookups_are_correct_during_garbage_collection),
        RuntimeTests.Dictionary_lookups_are_correct_during_garbage_collection
    ),
];
var failures = new List<string>();
var selected = tests
    .Where(t => args.Length == 0 || args.Any(a => t.Name.Contains(a, StringComparison.OrdinalIgnoreCase)))
    .ToList();
foreach (var (name, run) in selected)
{
    try
    {
        await run();
    }
    catch (TestFailedException wrong)
    {
        failures.Add(name);
        Console.Out.WriteLine($"FAILED {name}\n  {wrong.Message}\nfailed: {name}: {wrong.Message.Split('\n')[0]}");
    }
}

Console.Out.WriteLine($"{selected.Count - failures.Count} passed, {failures.Count} failed, 0 skipped");
return failures.Count > 0 || selected.Count == 0 ? 1 : 0;
