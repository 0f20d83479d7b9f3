using System.Diagnostics;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// A long-running <c>ip -batch</c> process. In the lab kernel, starting <c>ip</c> takes hundreds of times longer than
/// running a command. The process exits on the first error and is restarted on next use. Do not use it to modify links
/// by name: it caches interface indexes, which go stale when a name is reused.
/// </summary>
/// <param name="space">The namespace name, or null for the namespace of the test process.</param>
internal sealed class IpProcess(string? space) : IAsyncDisposable
{
    /// <summary>A sentinel command whose one-line output shows that all earlier commands have completed.</summary>
    private const string Done = "link show dev lo";

    private readonly SemaphoreSlim _turn = new(1);
    private Process? _process;

    /// <summary>Runs commands that change state and print nothing.</summary>
    public Task Do(params string[] lines) => Ask([.. lines, Done], answers: 1);

    /// <summary>Runs queries and returns the JSON output of each.</summary>
    public Task<IReadOnlyList<string>> Show(params string[] lines) => Ask(lines, lines.Length);

    /// <summary>Stops the process, which would otherwise keep its namespace alive.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await End();
        _turn.Dispose();
    }

    private async Task<IReadOnlyList<string>> Ask(string[] lines, int answers)
    {
        await _turn.WaitAsync();
        try
        {
            _process ??= Start();
            await _process.StandardInput.WriteAsync(string.Join('\n', lines) + "\n");
            var said = new List<string>();
            while (said.Count < answers)
            {
                said.Add(
                    await _process.StandardOutput.ReadLineAsync().WaitAsync(Machine.Patience(20))
                        ?? throw new EndOfStreamException()
                );
            }

            return said;
        }
        catch (Exception failure) when (failure is IOException or TimeoutException)
        {
            var why = failure is TimeoutException ? "timed out" : await _process!.StandardError.ReadToEndAsync();
            await End();
            throw new LabException(
                $"ip {(space is null ? "" : $"-n {space} ")}{string.Join("; ", lines)}: {why.Trim()}",
                failure
            );
        }
        finally
        {
            _turn.Release();
        }
    }

    private Process Start() =>
        Process.Start(
            new ProcessStartInfo("ip", [.. space is null ? [] : (string[])["-n", space], "-j", "-d", "-batch", "-"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;

    private async Task End()
    {
        _process!.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
    }
}
