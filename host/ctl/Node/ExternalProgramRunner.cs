using System.ComponentModel;
using System.Diagnostics;

namespace IpvlanActors.Ctl.Node;

/// <summary>Runs local helper programs such as <c>birdc</c> or <c>machinectl</c>.</summary>
internal static class ExternalProgramRunner
{
    /// <summary>A program that reads a hung disk must not keep the others from being reported.</summary>
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(60);

    /// <returns>The program's output, or null if it is not installed or fails.</returns>
    public static async Task<string?> Run(string program, IReadOnlyList<string> arguments) =>
        await Execute(program, arguments, CancellationToken.None) is (0, var output, _) ? output : null;

    /// <returns>The program's output, errors and exit code, or null if it is not installed.</returns>
    public static async Task<string?> Capture(string program, IReadOnlyList<string> arguments)
    {
        using var timeout = new CancellationTokenSource(CaptureTimeout);
        try
        {
            return await Execute(program, arguments, timeout.Token) is var (code, output, errors)
                ? $"{output}{errors}{(code == 0 ? "" : $"(exit code {code})\n")}"
                : null;
        }
        catch (OperationCanceledException)
        {
            return $"(no result within {CaptureTimeout.TotalSeconds} s)\n";
        }
    }

    private static async Task<(int Code, string Output, string Errors)?> Execute(
        string program,
        IReadOnlyList<string> arguments,
        CancellationToken cancel
    )
    {
        try
        {
            var result = await Process.RunAndCaptureTextAsync(
                new ProcessStartInfo(program, arguments)
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                },
                cancel
            );
            return (result.ExitStatus.ExitCode, result.StandardOutput, result.StandardError);
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
