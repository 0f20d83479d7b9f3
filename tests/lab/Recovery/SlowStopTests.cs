using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// The node drains in-flight requests before it exits. This can take seconds, for example when dockerd hangs.
/// </summary>
public class SlowStopTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Shutdown_waits_for_an_in_flight_request_and_exits_with_code_0()
    {
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(20));
        using var completed = await BeginRequest(timeout.Token);
        using var stalled = await BeginRequest(timeout.Token);

        var stopping = Stopwatch.StartNew();
        var stop = Host.Daemon.Stop();
        await Eventually.IsTrue(() => !File.Exists(Host.Daemon.Socket), "The API is still listening.", 10, Host);
        await completed.BaseStream.WriteAsync("?"u8.ToArray());

        Assert.Equal("HTTP/1.1 400 Bad Request", await completed.ReadLineAsync(timeout.Token));
        // By default, System.CommandLine exits with code 143 two seconds after SIGTERM. The stalled request delays
        // shutdown for longer, to verify that this does not happen.
        Assert.Equal(0, await stop);
        Assert.True(stopping.Elapsed > TimeSpan.FromSeconds(2), $"Exited after {stopping.Elapsed.TotalSeconds:0.0} s");
        await Host.Daemon.Start();
    }

    /// <summary>Sends a request without its one-byte body and waits until the handler starts reading it.</summary>
    private async Task<StreamReader> BeginRequest(CancellationToken timeout)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(Host.Daemon.Socket), timeout);
        var response = new StreamReader(new NetworkStream(socket, ownsSocket: true));
        const string Head =
            "POST /v1/networks HTTP/1.1\r\nHost: node\r\nContent-Type: application/json\r\n"
            + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n";
        await socket.SendAsync(Encoding.ASCII.GetBytes(Head), timeout);
        Assert.Equal("HTTP/1.1 100 Continue", await response.ReadLineAsync(timeout));
        Assert.Equal("", await response.ReadLineAsync(timeout));
        return response;
    }
}
