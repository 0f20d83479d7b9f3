using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>A container of one host pings a container of another, five times a second, until it is stopped.</summary>
internal sealed partial class BackgroundPing : IAsyncDisposable
{
    private readonly string _description;
    private readonly Process _process;
    private readonly SortedSet<int> _replies = [];
    private readonly Lock _lock = new();

    private BackgroundPing(string description, Netns from, string address)
    {
        _description = description;
        _process = new()
        {
            StartInfo = new("nsenter", [$"--net={from.Path}", "ping", "-n", "-i", "0.2", address])
            {
                RedirectStandardOutput = true,
            },
        };
        _process.OutputDataReceived += (_, line) => OnOutputLine(line.Data ?? "");
        _process.Start();
        _process.BeginOutputReadLine();
    }

    /// <summary>
    /// Starts pinging between the first pair of containers with connectivity, or returns null if there is none.
    /// </summary>
    public static async Task<BackgroundPing?> StartBetween(ClusterMachine site, IEnumerable<ClusterMachine> others)
    {
        foreach (var container in site.Host.Containers)
        {
            foreach (var (other, peer) in others.SelectMany(s => s.Host.Containers.Select(c => (s, c))))
            {
                if (GetAddress(await peer.Snapshot()) is { } address && await container.Namespace.PingOnce(address))
                {
                    return new(
                        $"ping from {container.Name} on {site.Name} to {address} on {other.Name}",
                        container.Namespace,
                        address
                    );
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Waits for five more replies, stops pinging and returns the lost sequence numbers.
    /// </summary>
    public async Task<IReadOnlyList<int>> Stop()
    {
        var last = GetLastReply() + 5;
        var waited = Stopwatch.StartNew();
        while (GetLastReply() < last && waited.Elapsed < Machine.ScaleTimeout(5))
            await Task.Delay(100);
        await DisposeAsync();
        lock (_lock)
            return [.. Enumerable.Range(1, Math.Max(last, _replies.Max)).Except(_replies)];
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
            _process.Kill();
        await _process.WaitForExitAsync();
    }

    public override string ToString() => _description;

    private int GetLastReply()
    {
        lock (_lock)
            return _replies.Max;
    }

    private void OnOutputLine(string line)
    {
        if (Sequence().Match(line) is { Success: true } match)
        {
            lock (_lock)
                _replies.Add(int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));
        }
    }

    private static string? GetAddress(NetnsSnapshot view) =>
        view.Find("eth0") is { GlobalAddresses: [var first, ..] } ? first.Split('/')[0] : null;

    [GeneratedRegex(@"bytes from .*icmp_seq=(\d+)")]
    private static partial Regex Sequence();
}
