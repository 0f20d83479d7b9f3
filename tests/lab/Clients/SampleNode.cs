using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Clients;

/// <summary>One process of the sample service, which tests/sample/run has built. Disposal kills it.</summary>
internal sealed partial class SampleNode : IAsyncDisposable
{
    public static readonly string Programs = Path.Combine(Machine.Repository, "out", "sample");

    private readonly ConcurrentQueue<string> _output = new();
    private readonly Process _process;

    public SampleNode(string profile, params string[] settings)
    {
        string[] arguments =
        [
            $"{Programs}/tenants/Tenants.Service.dll",
            "--urls=http://127.0.0.1:0",
            $"--Ipvlan:Profile={profile}",
            $"--Ipvlan:Timeout={Machine.ScaleTimeout(60)}",
            .. settings,
        ];
        _process = Process.Start(
            new ProcessStartInfo("dotnet", arguments)
            {
                WorkingDirectory = Programs,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        _process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public HttpClient Http { get; } =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Machine.ScaleTimeout(130) };

    /// <summary>The port of the node's own Akka remoting.</summary>
    public string NodePort => RemotingPort().Match(Output).Value;

    public string Output => string.Join('\n', _output);

    public Task WaitUntilListening() =>
        Eventually.Holds(
            () =>
            {
                Assert.True(ListeningAddress().IsMatch(Output), $"The sample has not started:\n{Output}");
                Http.BaseAddress = new(ListeningAddress().Match(Output).Value);
                return Task.CompletedTask;
            },
            60
        );

    /// <summary>Waits until the node is a full member of another node's cluster.</summary>
    public async Task WaitUntilUp()
    {
        await WaitUntilListening();
        await Eventually.IsTrue(() => Output.Contains("[Start -> Younger]", StringComparison.Ordinal), "not Up", 60);
    }

    public async Task Kill()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Kill();
        _process.Dispose();
        Http.Dispose();
    }

    [GeneratedRegex(@"http://127\.0\.0\.1:[1-9]\d*")]
    private static partial Regex ListeningAddress();

    [GeneratedRegex(@"(?<=akka\.tcp://tenants@127\.0\.0\.1:)[1-9]\d*")]
    private static partial Regex RemotingPort();
}
