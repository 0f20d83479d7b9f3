using System.ComponentModel;
using System.Diagnostics;

namespace IpvlanActors.Ctl.Node;

/// <summary>Runs local helper programs such as <c>birdc</c> or <c>machinectl</c>.</summary>
internal static class ExternalProgramRunner
{
    /// <returns>The program's output, or null if it is not installed or fails.</returns>
    public static async Task<string?> Run(string program, IReadOnlyList<string> arguments)
    {
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
            )!;
            var errors = process.StandardError.ReadToEndAsync();
            var output = await process.StandardOutput.ReadToEndAsync();
            await errors;
            await process.WaitForExitAsync();
            return process.ExitCode == 0 ? output : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
