using System.ComponentModel;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Runs nft(8) in the calling thread's network namespace.</summary>
public static class NftProgram
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <param name="operation">The description of the command in error messages.</param>
    /// <returns>The program's output, or a fault.</returns>
    [SuppressMessage("Usage", "VSTHRD002", Justification = "The caller must stay on the thread of its namespace.")]
    public static (string Output, KernelFault? Fault) Run(string operation, string[] arguments, string input = "")
    {
        if (Find() is not { } program)
            return ("", Unsupported($"{operation}: the nft program was not found", "Install the nftables package."));
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["LC_ALL"] = "C" },
        };
        try
        {
            using var process = Process.Start(start)!;
            var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            if (!Task.WaitAll([Write(process.StandardInput, input), output, errors], Timeout))
            {
                process.Kill();
                return ("", Errno.Fault(Errno.ETIMEDOUT, operation));
            }

            process.WaitForExit();
            return process.ExitCode == 0 ? (output.Result, null) : ("", ToFault(operation, errors.Result));
        }
        catch (Win32Exception e)
        {
            return ("", new(FaultClass.Invalid, e.NativeErrorCode, $"{operation}: {e.Message}"));
        }
    }

    /// <summary>Searches PATH, then the directories that PATH often lacks.</summary>
    private static string? Find() =>
        $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin"
            .Split(':')
            .Where(Path.IsPathRooted)
            .Select(directory => Path.Combine(directory, "nft"))
            .FirstOrDefault(File.Exists);

    private static async Task Write(StreamWriter stdin, string input)
    {
        try
        {
            await using (stdin)
                await stdin.WriteAsync(input);
        }
        catch (IOException)
        {
            // nft exited without reading its input, and its own error explains why.
        }
    }

    /// <summary>Converts nft's first error. The kernel reports a missing expression or chain type as ENOENT.</summary>
    private static KernelFault ToFault(string operation, string errors)
    {
        var error = errors.Trim().Split('\n')[0];
        return
            error.Contains("not supported", StringComparison.OrdinalIgnoreCase)
            || error.Contains("No such file or directory", StringComparison.Ordinal)
            ? Unsupported(
                $"{operation}: {error}",
                "Use a kernel with the modules nf_tables, nft_chain_nat, nft_nat, nft_masq, nft_ct and nft_fib_inet."
            )
            : new(FaultClass.Invalid, 0, $"{operation}: {error}");
    }

    private static KernelFault Unsupported(string text, string fix) =>
        new(FaultClass.Unsupported, Errno.EOPNOTSUPP, $"{text}. nat=on requires nftables") { SuggestedFix = fix };
}
