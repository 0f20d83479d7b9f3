using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Api;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Tests overload: rejected requests have no effect, and every caller gets a response.</summary>
[Trait("run", "ci")]
public sealed class BusyTests : IAsyncLifetime
{
    private HttpNode _node = null!;

    public async Task InitializeAsync() => _node = await HttpNode.Start();

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    /// <summary>Blocks the kernel so that all commands queue up.</summary>
    [Fact]
    public async Task Excess_commands_are_rejected_immediately_and_cancelled_ones_are_not_run()
    {
        const int MaxConcurrent = 250,
            MaxQueued = 1000,
            Excess = 50;
        using var kernel = new ManualResetEventSlim();
        using var cancellation = new CancellationTokenSource();
        using var rejections = new RejectionCounter("commands about networks");
        _node.Node.KernelGate.BeforeObserve = kernel.Wait;
        var refused = new ConcurrentQueue<string>();
        var requests = Enumerable
            .Range(0, MaxConcurrent + MaxQueued + Excess)
            .Select(n => Create($"n{n}", $"10.{9 + (n / 250)}.{n % 250}.0/24", refused, cancellation.Token))
            .ToList();
        await Eventually.True(() => refused.Count >= Excess, "requests beyond the queue limit are rejected");

        await cancellation.CancelAsync();
        await Task.WhenAll(requests);
        await Eventually.True(() => rejections.Count >= MaxQueued + Excess, "the queue is empty");
        kernel.Set();
        await Eventually.True(() => _node.Node.View.Networks.Count == MaxConcurrent, "the in-flight commands complete");
        await _node.Node.WaitUntilConsistent();
        Assert.Equal(MaxConcurrent, _node.Node.View.Networks.Count);
        Assert.DoesNotContain(_node.Node.View.Networks.Values, n => refused.Contains(n.Spec!.Name));
    }

    [Fact]
    public async Task Streamed_lists_are_identical_to_buffered_serialization()
    {
        for (var n = 0; n < 40; n++)
            await _node.Node.Create($"net{n}", $"10.{n + 1}.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        for (var n = 0; n < 40; n++)
            await _node.Node.Join($"net{n}", _node.Host.Container($"c{n}"));
        await Eventually.True(
            () => _node.Node.Context.ReadModels.OwnRoutes.Count() == 40,
            "this host advertises a route for each of its networks"
        );
        await AssertCompleteList("v1/networks", ContractJson.Default.IReadOnlyListNetworkSummary, 40);
        await AssertCompleteList("v1/networks?limit=7", ContractJson.Default.IReadOnlyListNetworkSummary, 7);
        await AssertCompleteList("v1/endpoints", ContractJson.Default.IReadOnlyListEndpointSummary, 40);
        await AssertCompleteList("v1/endpoints?network=net3", ContractJson.Default.IReadOnlyListEndpointSummary, 1);
        await AssertCompleteList("v1/routes", ContractJson.Default.IReadOnlyListRouteDetail, 40);
    }

    [Fact]
    public async Task List_requests_do_not_block_other_queries_or_commands()
    {
        var held = new TaskCompletionSource();
        var limits = new QueryLimits(
            async context =>
            {
                if (context.GetEndpoint()!.DisplayName == "list")
                    await held.Task.WaitAsync(TimeSpan.FromMinutes(1));
            },
            new FakeTimeProvider()
        );
        var lists = Enumerable
            .Range(0, 600)
            .Select(_ => Invoke(limits, "list", typeof(IReadOnlyList<NetworkSummary>)))
            .ToList();
        await Eventually.True(() => lists.Count(l => l.IsCompleted) == 600 - 508, "8 requests run and 500 are queued");
        Assert.Equal(StatusCodes.Status200OK, await Invoke(limits, "look", typeof(NodeStatus)));
        Assert.Equal(StatusCodes.Status200OK, await Invoke(limits, "command", null, HttpMethods.Post));
        held.SetResult();
        Assert.Equal(508, (await Task.WhenAll(lists)).Count(s => s == StatusCodes.Status200OK));
    }

    /// <summary>
    /// Connecting to a Unix socket with a full backlog fails instead of waiting, which many clients report as a reset.
    /// </summary>
    [Fact]
    public void Listen_backlog_is_large_enough_for_connection_bursts() =>
        Assert.Equal(4096, _node.App.Services.GetRequiredService<IOptions<SocketTransportOptions>>().Value.Backlog);

    [Fact]
    public async Task Connection_over_the_limit_receives_503()
    {
        var path = Path.Combine(Path.GetTempPath(), $"few-{Guid.NewGuid():N}.sock");
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.ConfigureKestrel(k =>
            k.ListenUnixSocket(path, o => ConnectionLimit.Apply(o, maxConnections: 2))
        );
        await using var app = builder.Build();
        app.Run(context => context.Response.WriteAsync("served"));
        await app.StartAsync();
        using (var first = await SendRequest(path))
        using (var second = await SendRequest(path))
        {
            Assert.Contains("served", await Read(first), StringComparison.Ordinal);
            Assert.Contains("served", await Read(second), StringComparison.Ordinal);
            using var third = await SendRequest(path);
            var response = await Read(third);
            Assert.StartsWith("HTTP/1.1 503 Service Unavailable\r\nRetry-After: ", response, StringComparison.Ordinal);
            var problem = JsonSerializer.Deserialize(response.Split("\r\n\r\n")[1], ContractJson.Default.Problem)!;
            Assert.Equal((503, "busy"), (problem.Status, problem.Reasons[0].Code));
            Assert.Equal("", await Read(third));
        }

        await Eventually.True(
            async () =>
            {
                using var next = await SendRequest(path);
                return (await Read(next)).Contains("served", StringComparison.Ordinal);
            },
            "a new connection is accepted"
        );
    }

    private async Task Create(
        string name,
        string subnet,
        ConcurrentQueue<string> refused,
        CancellationToken cancellationToken
    )
    {
        var body = $$$"""{"name":"{{{name}}}","subnets":["{{{subnet}}}"],"options":{"parent":"eth0"}}""";
        try
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await _node.Http.PostAsync("v1/networks", content, cancellationToken);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
            Assert.InRange(response.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 1, 5);
            var problem = await response.Content.ReadAsStringAsync(cancellationToken);
            Assert.Equal("busy", JsonSerializer.Deserialize(problem, ContractJson.Default.Problem)!.Reasons[0].Code);
            refused.Enqueue(name);
        }
        catch (OperationCanceledException)
        {
            // The test cancelled the request.
        }
    }

    private async Task AssertCompleteList<T>(string path, JsonTypeInfo<IReadOnlyList<T>> type, int count)
    {
        using var response = await _node.Http.GetAsync(path);
        Assert.Equal("application/json; charset=utf-8", response.Content.Headers.ContentType!.ToString());
        var text = await response.Content.ReadAsStringAsync();
        var list = JsonSerializer.Deserialize(text, type)!;
        Assert.Equal(count, list.Count);
        Assert.Equal(JsonSerializer.Serialize(list, type), text);
    }

    private static async Task<int> Invoke(QueryLimits limits, string name, Type? reply, string? method = null)
    {
        await using var services = new ServiceCollection().AddLogging().BuildServiceProvider();
        var context = new DefaultHttpContext
        {
            RequestServices = services,
            Request = { Method = method ?? HttpMethods.Get },
        };
        context.SetEndpoint(new(null, new(new Operation(name, reply)), name));
        await limits.InvokeAsync(context);
        return context.Response.StatusCode;
    }

    private static async Task<Socket> SendRequest(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(path));
        await socket.SendAsync("GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray());
        return socket;
    }

    private static async Task<string> Read(Socket socket)
    {
        var buffer = new byte[4096];
        return Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer));
    }

    /// <summary>Counts rejected requests as reported by the metrics.</summary>
    private sealed class RejectionCounter : IDisposable
    {
        private readonly MeterListener _listener = new();
        private int _count;

        public RejectionCounter(string kind)
        {
            _listener.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Name == "ipvland.busy.refusals")
                    listener.EnableMeasurementEvents(instrument);
            };
            _listener.SetMeasurementEventCallback<long>(
                (_, _, tags, _) =>
                {
                    foreach (var tag in tags)
                    {
                        if (tag.Key == Instruments.RequestKindTag && tag.Value is string which && which == kind)
                            Interlocked.Increment(ref _count);
                    }
                }
            );
            _listener.Start();
        }

        public int Count => Volatile.Read(ref _count);

        public void Dispose() => _listener.Dispose();
    }
}
