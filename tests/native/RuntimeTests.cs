using System.Diagnostics;

namespace IpvlanActors.Tests.Native;

/// <summary>
/// Tests the patched runtime that native programs are linked with. host/CorrectRuntime.cs describes the bug in the
/// stock runtime. Run from the repository root after host/build.
/// </summary>
internal static class RuntimeTests
{
    private const string Library = "libRuntime.WorkstationGC.a";

    private static readonly string[] Shipped = ["out/bin/ipvland", "out/bin/ipvlanctl", "out/bin/cni/ipvland"];

    private static readonly byte[] Faulty = Convert.FromHexString("483B5DA07230483B5DA84489F0720DEB0D");

    private static readonly byte[] Right = Convert.FromHexString("483B5DA07630483B5DA84489F0720DEB0D");

    /// <summary>With an unpatched runtime, the child process usually crashes within two seconds.</summary>
    public static async Task Look_ups_are_right_while_garbage_is_collected()
    {
        var (code, said) = await Run(Environment.ProcessPath!, "look-ups", "10");
        Check(code == 0, $"the process that looked names up ended with {code}: {said}");
    }

    public static async Task Programs_that_are_shipped_have_the_corrected_runtime()
    {
        foreach (var program in Shipped)
        {
            Check(File.Exists(program), $"there is no {program}: host/build makes it");
            var bytes = await File.ReadAllBytesAsync(program);
            var (faulty, right) = (Count(bytes, Faulty), Count(bytes, Right));
            Check(
                (faulty, right) == (0, 1),
                $"{program} has the faulty comparison {faulty} times and the right one {right} times"
            );
        }
    }

    public static async Task The_build_stops_at_a_runtime_that_it_does_not_know()
    {
        byte[][] unknown =
        [
            [1, 2, 3],
            [.. Faulty, 0, .. Faulty],
            [.. Faulty, .. Right],
        ];
        foreach (var bytes in unknown)
        {
            var (code, said) = await Link(bytes);
            Check(
                code != 0
                    && said.Contains($"/{Library}: the faulty comparison 48-3B-5D-A0-72", StringComparison.Ordinal),
                $"a build with an unknown runtime ended with {code}: {said}"
            );
        }
    }

    public static async Task A_runtime_without_the_fault_is_linked_as_it_is()
    {
        var (code, said) = await Link([1, 2, 3, .. Right]);
        Check(
            code == 0 && said.Contains($"/sdk/{Library}", StringComparison.Ordinal),
            $"the build ended with {code}: {said}"
        );
        (code, said) = await Link([1, 2, 3, .. Faulty]);
        Check(
            code == 0 && said.Contains($"/obj/{Library}", StringComparison.Ordinal),
            $"the build ended with {code}: {said}"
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

    private static void Check(bool holds, string otherwise)
    {
        if (!holds)
            throw new WrongException(otherwise);
    }
}
