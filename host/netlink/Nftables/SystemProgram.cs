using System.ComponentModel;
using System.Diagnostics;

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
            var result = Process.RunAndCaptureText(start, Timeout);
            return result.ExitStatus.ExitCode == 0
                ? (result.StandardOutput, null)
                : ("", new(FaultClass.Invalid, 0, $"{operation}: {result.StandardError.Trim().Split('\n')[0]}"));
        }
        catch (TimeoutException)
        {
            return ("", Errno.Fault(Errno.ETIMEDOUT, operation));
        }
        catch (Win32Exception e)
        {
            return ("", new(FaultClass.Invalid, e.NativeErrorCode, $"{operation}: {e.Message}"));
        }
    }
}
