using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>Tests container ingress and egress rate limits by measuring TCP throughput.</summary>
[Collection("kernel")]
public sealed class BandwidthTests : IDisposable
{
    private const int Port = 5001;
    private const long Mega = 1_000_000;

    /// <summary>Allows 250,000 bytes in the first second. Unlimited throughput is about 100 times higher.</summary>
    private static readonly RateLimit LowLimit = new(Mega, Mega);
    private static readonly Bandwidth BidirectionalLimits = new(LowLimit, LowLimit);
    private static readonly TimeSpan MeasurementDuration = TimeSpan.FromSeconds(1);
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelTheory(Needs.Ipvlan)]
    [Trait("run", "full")]
    [InlineData(IpvlanMode.L2)]
    [InlineData(IpvlanMode.L3)]
    [InlineData(IpvlanMode.L3S)]
    public void Limits_apply_between_containers_on_the_same_host(IpvlanMode mode)
    {
        var (web, db) = (Plug('b', "10.1.0.2/16", mode, BidirectionalLimits), Plug('c', "10.1.0.3/16", mode, null));
        var third = Plug('d', "10.1.0.4/16", mode, null);
        var unlimited = MeasureBytes(db, third, "10.1.0.4");
        AssertThrottled(MeasureBytes(db, web, "10.1.0.2"), unlimited);
        AssertThrottled(MeasureBytes(web, db, "10.1.0.3"), unlimited);
    }

    [KernelTheory(Needs.Ipvlan)]
    [InlineData(IpvlanMode.L2)]
    [InlineData(IpvlanMode.L3)]
    public void Limits_apply_to_external_traffic(IpvlanMode mode)
    {
        var (web, db) = (Plug('b', "10.1.0.2/16", mode, BidirectionalLimits), Plug('c', "10.1.0.3/16", mode, null));
        var machine = _host.AddSandbox("machine");
        _host.Ip($"link set peer0 netns {KernelText.GetNamespaceName(machine)}");
        _host.Ip("link set peer0 up", machine);
        _host.Ip("addr add 10.0.0.2/24 dev peer0", machine);
        _host.Ip($"route add 10.1.0.0/16 dev peer0 {(mode == IpvlanMode.L2 ? "" : "via 10.0.0.1")}", machine);
        if (mode == IpvlanMode.L2)
        {
            _host.Ip("route add 10.0.0.0/24 dev eth0", web);
            _host.Ip("route add 10.0.0.0/24 dev eth0", db);
        }

        var unlimited = MeasureBytes(machine, db, "10.1.0.3");
        AssertThrottled(MeasureBytes(machine, web, "10.1.0.2"), unlimited);
        AssertThrottled(MeasureBytes(web, machine, "10.0.0.2"), unlimited);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_restores_rate_limits_and_keeps_the_tc_filters_of_other_programs()
    {
        var web = _host.AddSandbox("web");
        var limits = new Bandwidth(new(100 * Mega, 10 * Mega), new(40_000 * Mega, 4000 * Mega));
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16") with { Spec = new() { Bandwidth = limits } };
        _host.ApplyChecked(new PlugSlave(slave));
        Assert.True(limits.IsEnforcedBy(ObserveLimits(web)), $"{ObserveLimits(web)}");
        Assert.Contains("rate 40Gbit", Tc("qdisc show dev eth0 root", web), StringComparison.Ordinal);
        Assert.Contains("rate 100Mbit", Tc("filter show dev eth0 ingress", web), StringComparison.Ordinal);

        Tc("filter add dev eth0 ingress pref 9 matchall action pass", web);
        foreach (
            var command in (string[])
                [
                    "qdisc del dev eth0 root",
                    "qdisc replace dev eth0 root pfifo limit 7",
                    "qdisc change dev eth0 root handle d5: tbf rate 7mbit burst 1mbit latency 50ms",
                    "filter del dev eth0 ingress pref 213",
                ]
        )
        {
            Tc(command, web);
            Assert.False(limits.IsEnforcedBy(ObserveLimits(web)), command);
            _host.ApplyChecked(new RepairSlave(slave));
            Assert.True(limits.IsEnforcedBy(ObserveLimits(web)), command);
        }

        Assert.Contains("pref 9 ", Tc("filter show dev eth0 ingress", web), StringComparison.Ordinal);
        var before = Tc("qdisc show", web) + Tc("filter show dev eth0 ingress", web);
        _host.ApplyChecked(new RepairSlave(slave));
        Assert.Equal(before, Tc("qdisc show", web) + Tc("filter show dev eth0 ingress", web));

        Tc("qdisc del dev eth0 ingress", web);
        _host.ApplyChecked(new RepairSlave(slave));
        Assert.True(limits.IsEnforcedBy(ObserveLimits(web)));

        _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, web));
        Assert.Equal("", Tc("qdisc show", web).Replace("qdisc noqueue 0: dev lo root refcnt 2", "").Trim());
        Assert.DoesNotContain("police", Tc("actions list action police", web), StringComparison.Ordinal);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Rate_limits_set_by_other_programs_are_kept_when_no_limit_is_configured()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        _host.ApplyChecked(new PlugSlave(slave));
        Tc("qdisc add dev eth0 root tbf rate 7mbit burst 1mbit latency 50ms", web);
        Tc("qdisc add dev eth0 ingress", web);
        Tc("filter add dev eth0 ingress pref 7 matchall action police rate 7mbit burst 1mbit", web);
        var before = Tc("qdisc show", web) + Tc("filter show dev eth0 ingress", web);
        _host.Ip("link set eth0 down", web);
        _host.ApplyChecked(new RepairSlave(slave));
        Assert.Null(ObserveLimits(web));
        Assert.Equal(before, Tc("qdisc show", web) + Tc("filter show dev eth0 ingress", web));
    }

    private Sandbox Plug(char endpoint, string address, IpvlanMode mode, Bandwidth? limits)
    {
        var sandbox = _host.AddSandbox(endpoint.ToString());
        var slave = KernelHost.Slave(endpoint, sandbox, address) with
        {
            Type = new LinkType.Ipvlan(mode, IpvlanFlag.Bridge),
            Spec = new() { Bandwidth = limits },
        };
        _host.ApplyChecked(new PlugSlave(mode == IpvlanMode.L2 ? slave with { Routes = [] } : slave));
        return sandbox;
    }

    private Bandwidth? ObserveLimits(Sandbox sandbox) =>
        Assert.Single(_host.Kernel.Observe([sandbox]).Sandboxes.Single().Slaves).Bandwidth;

    private static void AssertThrottled(long limited, long unlimited) =>
        Assert.True(limited > 0 && limited * 10 < unlimited, $"Got {limited} bytes with a limit, {unlimited} without");

    /// <summary>Returns the number of bytes a TCP connection transfers in <see cref="MeasurementDuration"/>.</summary>
    private static long MeasureBytes(Sandbox from, Sandbox to, string address)
    {
        var endpoint = new IPEndPoint(IPAddress.Parse(address), Port);
        using var listener = KernelHost.RunInNamespace(to.Path, () =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(endpoint);
            socket.Listen();
            return socket;
        });
        using var sender = KernelHost.RunInNamespace(from.Path, () =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Connect(endpoint);
            return socket;
        });
        using var receiver = listener.Accept();
        receiver.ReceiveTimeout = (int)MeasurementDuration.TotalMilliseconds;
        var sendThread = new Thread(() => SendUntilClosed(sender));
        sendThread.Start();
        var (buffer, count, clock) = (new byte[1 << 20], 0L, Stopwatch.StartNew());
        while (clock.Elapsed < MeasurementDuration)
            count += receiver.Receive(buffer);
        receiver.Close(0); // Resets the connection, which stops the sender.
        sender.Close(0);
        sendThread.Join();
        return count;
    }

    private static void SendUntilClosed(Socket socket)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (true)
                socket.Send(buffer);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The measurement has ended and the sockets are closed.
        }
    }

    private static string Tc(string arguments, Sandbox sandbox)
    {
        using var process = Process.Start(
            new ProcessStartInfo("tc", $"-n {KernelText.GetNamespaceName(sandbox)} {arguments}")
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        var (output, error) = (process.StandardOutput.ReadToEnd(), process.StandardError.ReadToEnd());
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"tc {arguments}: {error}");
        return output;
    }
}
