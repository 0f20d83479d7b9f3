using System.Globalization;
using IpvlanActors.Tests.Native;

// Runs the tests whose names contain any of the arguments, or all tests if there are none. tests/run parses the last
// line of output. The stress test can crash, so it runs in a child process started with "look-ups SECONDS".
if (args is ["look-ups", var seconds])
{
    var wrong = await LookUps.Run(TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture)));
    Console.Out.WriteLine($"{wrong} wrong answers");
    return wrong == 0 ? 0 : 1;
}

(string Name, Func<Task> Run)[] tests =
[
    (
        nameof(RuntimeTests.The_build_stops_at_a_runtime_that_it_does_not_know),
        RuntimeTests.The_build_stops_at_a_runtime_that_it_does_not_know
    ),
    (
        nameof(RuntimeTests.A_runtime_without_the_fault_is_linked_as_it_is),
        RuntimeTests.A_runtime_without_the_fault_is_linked_as_it_is
    ),
    (
        nameof(RuntimeTests.Programs_that_are_shipped_have_the_corrected_runtime),
        RuntimeTests.Programs_that_are_shipped_have_the_corrected_runtime
    ),
    (
        nameof(RuntimeTests.Look_ups_are_right_while_garbage_is_collected),
        RuntimeTests.Look_ups_are_right_while_garbage_is_collected
    ),
];
var failures = new List<string>();
var wanted = tests
    .Where(t => args.Length == 0 || args.Any(a => t.Name.Contains(a, StringComparison.OrdinalIgnoreCase)))
    .ToList();
foreach (var (name, run) in wanted)
{
    try
    {
        await run();
    }
    catch (WrongException wrong)
    {
        failures.Add(name);
        Console.Out.WriteLine($"FAILED {name}\n  {wrong.Message}\nfailed: {name}: {wrong.Message.Split('\n')[0]}");
    }
}

Console.Out.WriteLine($"{wanted.Count - failures.Count} passed, {failures.Count} failed, 0 skipped");
return failures.Count > 0 || wanted.Count == 0 ? 1 : 0;
