using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Pings an address every 10 ms until disposed, and records the sequence numbers of the replies.</summary>
internal sealed partial class PingLoop : IDisposable
{
    private readonly ConcurrentBag<int> _replies = [];
    private readonly ConcurrentQueue<string> _errors = [];
    private readonly Process _process;

    public PingLoop(string netnsPath, string address)
    {
        _process = Process.Start(
            new ProcessStartInfo("nsenter", [$"--net={netnsPath}", "ping", "-n", "-i", "0.01", address])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        _process.OutputDataReceived += (_, line) =>
        {
            if (Reply().Match(line.Data ?? "") is { Success: true } match)
                _replies.Add(int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));
        };
        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is { } error)
                _errors.Enqueue(error);
        };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Describes the requests that could not be sent, and those that a later reply has overtaken.</summary>
    public IEnumerable<string> Lost =>
        Enumerable.Range(1, _replies.Max()).Except(_replies).Select(n => $"no reply to request {n}").Concat(_errors);

    /// <summary>Waits for ten more replies.</summary>
    public Task WaitForReplies()
    {
        var target = _replies.Count + 10;
        return Eventually.IsTrue(() => _replies.Count >= target, "ping receives no replies", 10);
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    [GeneratedRegex(@"bytes from .* icmp_seq=(\d+)")]
    private static partial Regex Reply();
}
