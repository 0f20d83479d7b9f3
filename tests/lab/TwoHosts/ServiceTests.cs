using System.Collections.Concurrent;
using System.Diagnostics;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>Tests a service on a third machine that uses only the client package and a certificate.</summary>
public sealed class ServiceTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-certs-").FullName;
    private readonly List<LabHost> _hosts = [];
    private readonly ConcurrentQueue<string> _output = new();
    private Underlay? _underlay;
    private Process? _service;

    public async Task InitializeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        _underlay = await Underlay.Create(
            ("h1", ["10.0.0.1/24"]),
            ("h2", ["10.0.0.2/24"]),
            ("service", ["10.0.0.3/24"])
        );
        (
            await Shell.Run(
                Path.Combine(Machine.BinDirectory, "ipvland"),
                ["certs", "--out", _folder, "h1", "h2", "service"]
            )
        ).EnsureSuccess();
        for (var i = 1; i <= 2; i++)
        {
            var config = DaemonConfig.InCluster($"h{i}", $"10.0.0.{i}", "10.0.0.1", "10.0.0.2") with
            {
                Security = TlsConfig($"h{i}"),
            };
            _hosts.Add(LabHost.On(_underlay.Hosts[i - 1], config));
            await _hosts[^1].Daemon.Start();
        }

        await Eventually.Holds(AssertClusterFormed, seconds: 30, [.. _hosts]);
    }

    public async Task DisposeAsync()
    {
        if (_service is { HasExited: false })
            _service.Kill();
        _service?.Dispose();
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [LabFact]
    public async Task Service_joins_containers_on_chosen_hosts_and_misses_no_events_on_failover()
    {
        StartService();
        await WaitForOutput("follows 2 hosts");
        await SendCommand("create 10.1.0.0/16", "created service_net");
        foreach (var (host, name) in _hosts.Zip(["one", "two"]))
        {
            var container = await host.NewContainer();
            await SendCommand(
                $"join {host.Daemon.Config.Host} {container.Namespace.Path} {name}",
                $"joined {name} 10.1."
            );
            Assert.Contains(
                "inet 10.1.",
                (await container.Namespace.Run("ip", "addr", "show", "eth0")).EnsureSuccess().Out,
                StringComparison.Ordinal
            );
            await WaitForOutput($"{host.Daemon.Config.Host} has {name} joined");
        }

        await SendCommand("contact", "talks to h");
        var killed = _output.Contains("talks to h1") ? 0 : 1;
        var (failed, survivor) = (_hosts[killed], _hosts[1 - killed]);
        await failed.Daemon.Kill();
        var third = await survivor.NewContainer();
        await SendCommand($"join {survivor.Daemon.Config.Host} {third.Namespace.Path} three", "joined three 10.1.");
        await WaitForOutput(
            $"{survivor.Daemon.Config.Host} has "
                + $"{(killed == 0 ? "three joined, two joined" : "one joined, three joined")}"
        );
        await SendCommand("contact", $"talks to {survivor.Daemon.Config.Host}");

        await failed.Daemon.Start();
        var lineCount = _output.Count;
        await SendCommand($"remove {failed.Daemon.Config.Host} {(killed == 0 ? "one" : "two")}", "removed");
        await WaitForOutput($"{failed.Daemon.Config.Host} has nothing", lineCount);
        // Removal is the endpoint's fourth event, after created, joined and left.
        await WaitForOutput($"{failed.Daemon.Config.Host} event 4 EndpointRemoved of ");
        await Eventually.Holds(
            () =>
                Task.Run(() =>
                    Assert.Contains(_output, s => s.Contains(" AddressReleased of ", StringComparison.Ordinal))
                ),
            seconds: 60,
            [.. _hosts]
        );
        Assert.DoesNotContain(_output, s =>
            s.Contains("another journal", StringComparison.Ordinal) || s.StartsWith("failed", StringComparison.Ordinal)
        );
        var events = _output.Where(s => s.Contains(" event ", StringComparison.Ordinal)).ToList();
        Assert.Equal(events.Distinct(), events);
        Assert.Equal(12, events.Count); // Includes address allocations and releases.
    }

    private async Task AssertClusterFormed()
    {
        foreach (var host in _hosts)
            Assert.Equal(2, (await host.Ctl.Cluster()).Members.Count(m => m is { Status: "Up", Reachable: true }));
    }

    private void StartService()
    {
        string[] command =
        [
            "dotnet",
            Path.Combine(AppContext.BaseDirectory, "IpvlanActors.Tests.Service.dll"),
            _folder,
            "service",
            "10.0.0.1:4053",
            "10.0.0.2:4053",
        ];
        var start = new ProcessStartInfo("nsenter", [$"--net={_underlay!.Hosts[2].Path}", .. command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _service = new() { StartInfo = start };
        _service.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "ended");
        _service.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        _service.Start();
        _service.BeginOutputReadLine();
        _service.BeginErrorReadLine();
    }

    private async Task SendCommand(string line, string expectedReply)
    {
        var before = _output.Count;
        await _service!.StandardInput.WriteLineAsync(line);
        await _service.StandardInput.FlushAsync();
        await WaitForOutput(expectedReply, before);
    }

    private Task WaitForOutput(string prefix, int skipLines = 0) =>
        Eventually.Holds(
            () =>
            {
                var lines = _output.ToArray();
                Assert.True(
                    lines.Skip(skipLines).Any(s => s.StartsWith(prefix, StringComparison.Ordinal)),
                    $"The service printed no line starting with '{prefix}'. Output:\n{string.Join('\n', lines)}"
                );
                return Task.CompletedTask;
            },
            seconds: 60,
            [.. _hosts]
        );

    private string TlsConfig(string host) =>
        $$"""
            tls {
              ca = "{{_folder}}/ca.pem"
              certificate = "{{_folder}}/{{host}}.pem"
              key = "{{_folder}}/{{host}}.key"
            }
            """;
}
