using System.Net.Sockets;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Verifies that nothing is lost or leaked when the node is down or crashes during a request.</summary>
public sealed class NodeDownTests : IAsyncLifetime
{
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    /// <summary>After a failure, containerd would report the node as NotReady, which evicts its pods.</summary>
    [Fact]
    public async Task STATUS_succeeds_with_a_warning_when_the_node_is_down()
    {
        await _cni.KillNode();
        Assert.Contains("unreachable at", await _cni.GetStatusWarnings(_cni.Conf()), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task STATUS_succeeds_before_the_kubelet_times_out_when_the_node_hangs()
    {
        await _cni.KillNode();
        using var hung = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        hung.Bind(new UnixDomainSocketEndPoint(_cni.Socket));
        hung.Listen();
        Assert.Contains("timed out after 10 s", await _cni.GetStatusWarnings(_cni.Conf()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ADD")]
    [InlineData("CHECK")]
    [InlineData("GC")]
    public async Task Plugin_returns_a_retryable_error_when_the_node_is_down(string command)
    {
        _cni.Host.Container("c1");
        await _cni.KillNode();
        var conf = _cni.Conf(
            keys:
            [
                ("cni.dev/valid-attachments", new System.Text.Json.Nodes.JsonArray()),
                ("prevResult", CniNode.ParseObject("{}")),
            ]
        );
        var error = (await _cni.Run(command, conf, command is "ADD" or "CHECK" ? "c1" : "")).Error();
        Assert.Equal(11, error.Code);
        Assert.Contains($"unreachable at {_cni.Socket} (no such file)", error.Text, StringComparison.Ordinal);
        Assert.Contains("Start it", error.Text, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_cni.PendingRemovalsDirectory));
    }

    [Fact]
    public async Task Endpoint_is_released_at_startup_if_its_container_exited_while_the_node_was_down()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.KillNode();
        _cni.Host.EndContainer("c1");
        await _cni.StartNode();
        await Eventually.True(() => _cni.Node.View.Endpoints.IsEmpty, "the endpoint is released");
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task DEL_succeeds_while_the_node_is_down_and_the_endpoint_is_removed_at_the_next_startup()
    {
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(_cni.Conf(), "c2");
        await _cni.Node.WaitUntilConsistent();
        var before = _cni.Host.Kernel.ToString();
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.KillNode();

        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(), "c1"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(), "c1"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(), "c9"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(keys: ("name", "unknown")), "c1"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(keys: ("network", "no/name@all")), "c1"));
        Assert.Equal(4, Directory.GetFiles(_cni.PendingRemovalsDirectory).Length);

        await _cni.StartNode();
        Assert.Equal("cni.eth0.c2", Assert.Single(_cni.Node.View.Endpoints).Value.Name);
        Assert.Empty(Directory.GetFiles(_cni.PendingRemovalsDirectory));
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
        Assert.Equal("10.1.0.3/16", (string)(await _cni.AddOrThrow(_cni.Conf(), "c1"))["ips"]![0]!["address"]!);
    }

    [Fact]
    public async Task DEL_leaves_no_pending_removal_when_its_retry_reaches_the_node()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var proxy = DropFirstConnection($"{_cni.Socket}.late", _cni.Socket);
        Assert.Equal(
            new CniRunResult(0, ""),
            await _cni.Delete(_cni.Conf(keys: ("socket", $"{_cni.Socket}.late")), "c1")
        );
        await proxy;
        Assert.Empty(_cni.Node.View.Endpoints);
        Assert.Empty(Directory.GetFiles($"{_cni.Socket}.late.removed"));
    }

    [Theory]
    [InlineData("endpoint-join.allocated")]
    [InlineData("endpoint-join.journaled")]
    [InlineData("endpoint-join.plugged")]
    public async Task Node_crash_during_ADD_leaks_nothing_even_if_the_runtime_never_retries(string point)
    {
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(_cni.Conf(), "c2");
        await _cni.Node.WaitUntilConsistent();
        var before = _cni.Host.Kernel.ToString();
        _cni.Node.CrashAt(point);

        var adding = _cni.Add(_cni.Conf(), "c1");
        await _cni.Node.WaitForCrash();
        await _cni.KillNode();
        Assert.True((await adding).Error().Code == 11, (await adding).Out);

        await _cni.StartNode();
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal("cni.eth0.c2", Assert.Single(_cni.Node.View.Endpoints).Value.Name);
        Assert.Equal(before, _cni.Host.Kernel.ToString());
    }

    [Fact]
    public async Task An_ADD_whose_plugin_was_killed_is_undone()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.Delete(_cni.Conf(), "c1");
        using var killed = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        using var joining = new ManualResetEventSlim();
        using var resume = new ManualResetEventSlim();
        _cni.Node.KernelGate.BeforeApply = ops =>
        {
            if (!ops.Any(o => o is PlugSlave))
                return;
            joining.Set();
            resume.Wait(TimeSpan.FromMinutes(1));
        };
        const string Body =
            """{"network":"pods","netns":"/run/netns/c1","name":"cni.eth0.c1","ip":null,"ip6":null,"ifName":"eth0","mustBeNew":true}""";
        var request = RequestObserver.WaitForRequest(_cni.Api);
        await killed.ConnectAsync(new UnixDomainSocketEndPoint(_cni.Socket));
        await killed.SendAsync(
            System.Text.Encoding.ASCII.GetBytes(
                "POST /v1/endpoints HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: "
                    + $"{Body.Length}\r\n\r\n{Body}"
            )
        );
        await Eventually.True(() => joining.IsSet, "the join reaches the kernel");
        await Eventually.True(() => _cni.Node.View.Endpoints.Count == 1, "the endpoint is created");
        var aborted = await request;
        killed.Close();
        await Eventually.True(() => aborted.IsCancellationRequested, "the node detects the disconnect");
        resume.Set();
        await Eventually.True(() => _cni.Node.View.Endpoints.IsEmpty, "the abandoned endpoint is removed");
        await _cni.Node.WaitUntilConsistent();
    }

    /// <summary>Closes the first connection immediately and proxies the second to the node.</summary>
    private static async Task DropFirstConnection(string path, string upstreamPath)
    {
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        (await listener.AcceptAsync()).Dispose();
        using var caller = new NetworkStream(await listener.AcceptAsync(), ownsSocket: true);
        var node = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await node.ConnectAsync(new UnixDomainSocketEndPoint(upstreamPath));
        using var upstream = new NetworkStream(node, ownsSocket: true);
        var requestCopy = caller.CopyToAsync(upstream);
        await upstream.CopyToAsync(caller);
        caller.Close();
        await requestCopy.ContinueWith(static _ => { }, TaskScheduler.Default);
    }
}
