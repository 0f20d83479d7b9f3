using System.Diagnostics;

namespace IpvlanActors.Tests.Native;

/// <summary>
/// Tests the patched runtime that native programs are linked with. host/CorrectRuntime.cs describes the bug in the
/// stock runtime. Run from the repository root after host/build.
/// </summary>
internal static class RuntimeTests
{
    private const string Library = "libRuntime.WorkstationGC.a";

    private static readonly string[] ShippedPrograms = ["out/bin/ipvland", "out/bin/ipvlanctl", "out/bin/cni/ipvland"];

    private static readonly byte[] Faulty = Convert.FromHexString("4C3B33723A4C3B75A04489F87215EB15");

    private static readonly byte[] Patched = Convert.FromHexString("4C3B33763A4C3B75A04489F87215EB15");

    /// <summary>With an unpatched runtime, the child process usually crashes within two seconds.</summary>
    public static async Task Dictionary_lookups_are_correct_during_garbage_collection()
    {
        var (code, output) = await Run(Environment.ProcessPath!, "look-ups", "10");
        Check(code == 0, $"the lookup stress test exited with code {code}: {output}");
    }

    public static async Task Shipped_programs_contain_the_patched_runtime()
    {
        foreach (var program in ShippedPrograms)
        {
            Check(File.Exists(program), $"{program} not found. Run 'host/build'.");
            var bytes = await File.ReadAllBytesAsync(program);
            var (faulty, patched) = (Count(bytes, Faulty), Count(bytes, Patched));
            Check(
                (faulty, patched) == (0, 1),
                $"{program} contains {faulty} faulty and {patched} patched comparisons, expected 0 and 1"
            );
        }
    }

    public static async Task Build_fails_when_the_runtime_library_is_not_recognised()
    {
        byte[][] unknown =
        [
            [1, 2, 3],
            [.. Faulty, 0, .. Faulty],
            [.. Faulty, .. Patched],
        ];
        foreach (var bytes in unknown)
        {
            var (code, output) = await Link(bytes);
            Check(
                code != 0
                    && output.Contains(
                        $"/{Library} must contain exactly one match of either the faulty comparison 4C-3B-33-72",
                        StringComparison.Ordinal
                    ),
                $"expected an error about the unrecognised runtime, got exit code {code}: {output}"
            );
        }
    }

    public static async Task Build_patches_the_runtime_library_only_when_it_has_the_bug()
    {
        var (code, output) = await Link([1, 2, 3, .. Patched]);
        Check(
            code == 0 && output.Contains($"/sdk/{Library}", StringComparison.Ordinal),
            $"the build failed or linked the wrong library, exit code {code}: {output}"
        );
        (code, output) = await Link([1, 2, 3, .. Faulty]);
        Check(
            code == 0 && output.Contains($"/obj/{Library}", StringComparison.Ordinal),
            $"the build failed or linked the wrong library, exit code {code}: {output}"
        );
    }

    /// <summary>
    /// Runs MSBuild with a fake runtime library and returns its exit code and the linker arguments it prints.
    /// </summary>
    private static async Task<(int Code, string Said)> Link(byte[] runtime)
    {
        var folder = Directory.CreateTempSubdirectory("runtime");
        try
        {
            await File.WriteAllBytesAsync($"{folder.CreateSubdirectory("sdk")}/{Library}", runtime);
            return await Run(
                "dotnet",
                "msbuild",
                "tests/native",
                "-t:ResolveFrameworkReferences;SetupOSSpecificProps",
                "-getItem:LinkerArg",
                "-p:Configuration=Release;RuntimeIdentifier=linux-x64",
                $"-p:IlcSdkPath={folder}/sdk/",
                $"-p:NativeIntermediateOutputPath={folder}/obj/"
            );
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<(int Code, string Said)> Run(string program, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
        )!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return (process.ExitCode, await output + await errors);
    }

    private static int Count(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> pattern)
    {
        var count = 0;
        for (int at; (at = bytes.IndexOf(pattern)) >= 0; count++)
            bytes = bytes[(at + pattern.Length)..];
        return count;
    }

    private static void Check(bool condition, string message)
    {
        if (!condition)
            throw new TestFailedException(message);
    }
}
