using System.Diagnostics;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>The exit code and output of a command.</summary>
public sealed record ShellResult(string Command, int ExitCode, string Out, string Err)
{
    /// <summary>Returns this result, or throws if the command failed.</summary>
    public ShellResult EnsureSuccess() => ExitCode == 0 ? this : throw new LabException(ToString());

    public override string ToString() =>
        $"'{Command}' exited with code {ExitCode}: {Err.Trim()}{(Out.Length == 0 ? "" : $"\n{Out.Trim()}")}";
}

/// <summary>Thrown when a step that a test relies on fails, either in the lab or in the product.</summary>
public sealed class LabException : Exception
{
    public LabException(string message)
        : base(message) { }

    public LabException(string message, Exception inner)
        : base(message, inner) { }
}

internal static class Shell
{
    /// <summary>
    /// Runs a program to completion. Each process costs 30-200 ms in User-Mode Linux, so batch commands where possible.
    /// </summary>
    public static async Task<ShellResult> Run(
        string program,
        IReadOnlyList<string> args,
        string? input = null,
        double seconds = 20
    )
    {
        var command = $"{Path.GetFileName(program)} {string.Join(' ', args)}";
        var start = new ProcessStartInfo(program, args)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        if (input is not null)
            await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        try
        {
            await process.WaitForExitAsync().WaitAsync(Machine.ScaleTimeout(seconds));
        }
        catch (TimeoutException)
        {
            process.Kill();
            throw new LabException($"'{command}' timed out after {Machine.ScaleTimeout(seconds).TotalSeconds} s");
        }

        return new(command, process.ExitCode, await output, await errors);
    }
}
