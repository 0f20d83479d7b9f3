using System.ComponentModel;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Runs a firewall program in the calling thread's network namespace.</summary>
internal static class SystemProgram
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>Searches PATH, then the directories that PATH often lacks.</summary>
    public static string? Find(string name) =>
        $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin"
            .Split(':')
            .Where(Path.IsPathRooted)
            .Select(directory => Path.Combine(directory, name))
            .FirstOrDefault(File.Exists);

    /// <param name="operation">The description of the command in error messages.</param>
    /// <returns>The program's output, or a fault with the first line of its errors.</returns>
    [SuppressMessage("Usage", "VSTHRD002", Justification = "The caller must stay on the thread of its namespace.")]
    public static (string Output, KernelFault? Fault) Run(string program, string operation, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["LC_ALL"] = "C" },
        };
        try
        {
            using var process = Process.Start(start)!;
            var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            if (!Task.WaitAll([output, errors], Timeout))
            {
                process.Kill();
                return ("", Errno.Fault(Errno.ETIMEDOUT, operation));
            }

            process.WaitForExit();
            return process.ExitCode == 0
                ? (output.Result, null)
                : ("", new(FaultClass.Invalid, 0, $"{operation}: {errors.Result.Trim().Split('\n')[0]}"));
        }
        catch (Win32Exception e)
        {
            return ("", new(FaultClass.Invalid, e.NativeErrorCode, $"{operation}: {e.Message}"));
        }
    }
}
