using System.Diagnostics;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// A long-running <c>ip -batch</c> process. Under User-Mode Linux, starting <c>ip</c> takes hundreds of times longer
/// than running a command. The process exits on the first error and is restarted on next use. Do not use it to modify
/// links by name: it caches interface indexes, which go stale when a name is reused.
/// </summary>
/// <param name="netns">The namespace name, or null for the namespace of the test process.</param>
internal sealed class IpProcess(string? netns) : IAsyncDisposable
{
    /// <summary>A sentinel command whose one-line output shows that all earlier commands have completed.</summary>
    private const string Sentinel = "link show dev lo";

    private readonly SemaphoreSlim _lock = new(1);
    private Process? _process;

    /// <summary>Runs commands that change state and print nothing.</summary>
    public Task Run(params string[] lines) => Send([.. lines, Sentinel], outputLines: 1);

    /// <summary>Runs queries and returns the JSON output of each.</summary>
    public Task<IReadOnlyList<string>> Show(params string[] lines) => Send(lines, lines.Length);

    /// <summary>Stops the process, which would otherwise keep its namespace alive.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await Stop();
        _lock.Dispose();
    }

    private async Task<IReadOnlyList<string>> Send(string[] lines, int outputLines)
    {
        await _lock.WaitAsync();
        try
        {
            _process ??= Start();
            await _process.StandardInput.WriteAsync(string.Join('\n', lines) + "\n");
            var output = new List<string>();
            while (output.Count < outputLines)
            {
                output.Add(
                    await _process.StandardOutput.ReadLineAsync().WaitAsync(Machine.ScaleTimeout(20))
                        ?? throw new EndOfStreamException()
                );
            }

            return output;
        }
        catch (Exception failure) when (failure is IOException or TimeoutException)
        {
            var reason = failure is TimeoutException ? "timed out" : await _process!.StandardError.ReadToEndAsync();
            await Stop();
            throw new LabException(
                $"ip {(netns is null ? "" : $"-n {netns} ")}{string.Join("; ", lines)}: {reason.Trim()}",
                failure
            );
        }
        finally
        {
            _lock.Release();
        }
    }

    private Process Start() =>
        Process.Start(
            new ProcessStartInfo("ip", [.. netns is null ? [] : (string[])["-n", netns], "-j", "-d", "-batch", "-"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;

    private async Task Stop()
    {
        _process!.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
    }
}
