using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using IpvlanActors.Daemon;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class TraceTests : IAsyncLifetime
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(20);
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public async Task DisposeAsync() => await _host.DisposeAsync();

    [Fact]
    public async Task Connecting_a_container_produces_one_trace_from_the_API_to_the_kernel()
    {
        await _node.Create("web", "10.1.0.0/24", ("parent", "eth0"));
        var command = TestNode.BuildJoin("web", _host.Container("c1"));

        var spans = await RunTraced(command);

        Assert.All(spans.Values, s => Assert.Equal(spans["door"].TraceId, s.TraceId));
        Assert.Equal(
            [
                "JoinEndpointCommand < door",
                "allocate addresses < JoinEndpointCommand",
                "journal the join < JoinEndpointCommand",
                "kernel < plug the link",
                "plug the link < JoinEndpointCommand",
            ],
            spans
                .Values.Where(s => s.DisplayName != "door")
                .Select(s => $"{s.DisplayName} < {spans.Values.Single(p => p.SpanId == s.ParentSpanId).DisplayName}")
                .Order(StringComparer.Ordinal)
        );
        Assert.Equal("done", spans["JoinEndpointCommand"].GetTagItem(Instruments.OutcomeTag));
    }

    /// <summary>OpenTelemetry exemplars need the active trace to link a histogram bucket to a slow command.</summary>
    [Fact]
    public async Task Command_duration_is_recorded_within_its_trace()
    {
        var measured = new ConcurrentQueue<ActivityTraceId?>();
        using var meter = new MeterListener { InstrumentPublished = static (i, l) => Listen(i, l) };
        meter.SetMeasurementEventCallback<double>((_, _, _, _) => measured.Enqueue(Activity.Current?.TraceId));
        meter.Start();
        var spans = await RunTraced(TestNode.BuildJoin("nowhere", _host.Container("c1")));
        Assert.Contains(spans["door"].TraceId, measured);

        static void Listen(Instrument instrument, MeterListener listener)
        {
            if (instrument is { Name: "ipvland.command.duration", Meter.Name: Instruments.MeterName })
                listener.EnableMeasurementEvents(instrument);
        }
    }

    [Fact]
    public async Task Trace_of_a_refused_command_records_the_refusal_code()
    {
        var spans = await RunTraced(TestNode.BuildJoin("nowhere", _host.Container("c1")));
        Assert.Equal("network-unknown", spans["JoinEndpointCommand"].GetTagItem(Instruments.OutcomeTag));
        Assert.DoesNotContain("kernel", spans.Keys);
    }

    /// <summary>Runs a command and returns the spans of its trace, which excludes those of concurrent tests.</summary>
    private async Task<Dictionary<string, Activity>> RunTraced(NodeCommand<EndpointReply> command)
    {
        var ended = new ConcurrentQueue<Activity>();
        using var apiSource = new ActivitySource("test door");
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is Spans.SourceName or "test door",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        ActivityTraceId trace;
        using (var request = apiSource.StartActivity("door")!)
        {
            trace = request.TraceId;
            await new Node(_node.System, _node.Context, _node.Commands, 1).Ask(command, CommandTimeout);
        }

        await Eventually.True(
            () => ended.Any(s => s.TraceId == trace && s.DisplayName == command.GetType().Name),
            "the command's span ends"
        );
        return ended.Where(s => s.TraceId == trace).ToDictionary(s => s.DisplayName);
    }
}
