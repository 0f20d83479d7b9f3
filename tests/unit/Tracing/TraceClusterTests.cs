using System.Collections.Concurrent;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Tracing;
using IpvlanActors.Tests.Unit.Clients;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Tracing;

[Trait("run", "ci")]
public sealed class TraceClusterTests : ClientClusterTestBase
{
    [Fact]
    public async Task Trace_probes_between_two_captures_and_requires_write_access_to_the_source_network()
    {
        var calls = new ConcurrentQueue<string>();
        foreach (var host in Hosts)
            new TraceCollector(host.Node.Context, new Inspector(host.Node.Context.HostName, calls)).Register();
        await CreateWebNetwork();
        await Join("h2", "c2");
        await Join("h3", "c3", "10.1.7.7");
        await Eventually.True(() => Hosts[0].ReadModels.Directory.Current.Count == 2, "h1 knows both endpoints");

        Assert.Equal(RefusalCodes.Forbidden, (await TraceAs(new("ci") { Networks = ["other"] })).Refusal?.Code);
        Assert.Equal(RefusalCodes.Forbidden, (await TraceAs(new("ci") { Role = CallerRole.Reader })).Refusal?.Code);
        Assert.Equal(
            RefusalCodes.RequestInvalid,
            (await AssertRefused(() => Client.On("h1").Trace("c2", "c3", 0))).Code
        );
        Assert.Empty(calls);

        var trace = await Client.On("h1").Trace("c2", "c3", port: 80);

        Assert.Equal(["h3 capture", "h2 capture", "h2 probe 10.1.7.7:80", "h2 close", "h3 close"], calls);
        Assert.Equal(("broken", "port"), (trace.Outcome, trace.FirstBroken?.Name));
        Assert.Equal(
            ("h2", "h3", "web", "10.1.7.7"),
            (trace.From.Host, trace.To.Host, trace.To.Network, trace.To.Address)
        );
        Assert.Null((await TraceAs(new("ci") { Networks = ["we*"] })).Refusal);

        Assert.Equal("h3", (await Client.On("h1").Trace("web/c2", "web/c3")).To.Host);
        var outside = await AssertRefused(() => Client.On("h1").Trace("other/c2", "c3"));
        Assert.Equal(RefusalCodes.EndpointUnknown, outside.Code);

        // The directory does not list a new endpoint yet.
        await Join("h2", "c4");
        Assert.Equal("h2", (await Client.On("h2").Trace("c4", "c3")).From.Host);
    }

    [Fact]
    public async Task Captures_that_are_never_collected_are_limited_and_expire()
    {
        var (calls, clock) = (new ConcurrentQueue<string>(), new FakeTimeProvider());
        var node = Hosts[1].Node.Context with { Clock = clock };
        new TraceCollector(node, new Inspector("h2", calls)).Register();
        await CreateWebNetwork();
        var endpoint = EndpointId.Parse((await Join("h2", "c2", "10.1.7.7")).Id);
        var end = new TracedEndpoint(endpoint, Ip.Parse("10.1.7.7"), Ip.Parse("10.1.7.8"));

        for (ushort id = 0; id <= TraceCollector.MaxWatches; id++)
        {
            var query = new TraceTargetQuery(end, id, IsAfterProbe: false);
            Assert.Null((await node.Queries.Ask(node.Host, query, TimeSpan.FromSeconds(30))).Refusal);
        }

        Assert.DoesNotContain("h2 close", calls);
        clock.Advance(TraceCollector.WatchTimeout);

        Assert.Equal(TraceCollector.MaxWatches, calls.Count(c => c == "h2 capture"));
        Assert.Equal(TraceCollector.MaxWatches, calls.Count(c => c == "h2 close"));
    }

    private Task<Result<TraceReport>> TraceAs(Principal principal) =>
        Hosts[0].Node.Ask(principal, new TraceCommand("c2", "c3"), TimeSpan.FromSeconds(30));

    /// <summary>Reports a working path with a closed port, and records the calls that have side effects.</summary>
    private sealed class Inspector(string host, ConcurrentQueue<string> calls) : IPathInspector, IProbeCapture
    {
        private int _echoes;

        public EndState Inspect(InspectedEndpoint endpoint, EndState known) =>
            TraceSamples.Source with
            {
                Probe = null,
            };

        public EchoCounters ReadCounters(InspectedEndpoint endpoint) => new(_echoes += 3, _echoes);

        public ProbeResult Probe(InspectedEndpoint endpoint, ProbePlan plan)
        {
            calls.Enqueue($"{host} probe {endpoint.Peer}:{plan.Port}");
            return TraceSamples.Answered with { Port = PortState.Refused };
        }

        public bool PingFromHost(InspectedEndpoint endpoint) => throw new InvalidOperationException();

        public IProbeCapture StartCapture(InspectedEndpoint endpoint, ushort echoId)
        {
            calls.Enqueue($"{host} capture");
            return this;
        }

        public Sightings Read() => Sightings.RequestOut | Sightings.RequestIn;

        public string FindDrop() => "";

        public void Dispose() => calls.Enqueue($"{host} close");
    }
}
