using System.Diagnostics;
using System.Net.Sockets;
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
        using var caller = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await caller.ConnectAsync(new UnixDomainSocketEndPoint(Host.Daemon.Socket));
        await caller.SendAsync("POST /v1/networks HTTP/1.1\r\nHost: node\r\nContent-Length: 9\r\n\r\n{"u8.ToArray());
        await Task.Delay(Machine.ScaleTimeout(0.5));

        var stopping = Stopwatch.StartNew();
        var code = await Host.Daemon.Stop();

        Assert.True(stopping.Elapsed > TimeSpan.FromSeconds(2), $"Exited after {stopping.Elapsed.TotalSeconds:0.0} s");
        Assert.Equal(0, code); // By default, System.CommandLine exits with 143 after two seconds.
        await Host.Daemon.Start();
    }
}
