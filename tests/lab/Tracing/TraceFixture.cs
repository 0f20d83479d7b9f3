using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Lab.TwoRacks;
using Xunit;

namespace IpvlanActors.Tests.Lab.Tracing;

/// <summary>
/// Two racks with one network of each kind, shared by all trace tests. A container is named after its network and
/// the number of its host, such as <c>wide3</c>. The gateway of <c>flat</c> does not exist.
/// </summary>
public sealed class TraceFixture : IAsyncLifetime
{
    private readonly Dictionary<string, (Netns Namespace, EndpointDetail Endpoint)> _containers = [];

    public TwoRackFixture Racks { get; } = new();

    public Netns GetNamespace(string container) => _containers[container].Namespace;

    public string GetAddress(string container, bool isV6 = false) =>
        _containers[container].Endpoint.Addresses[isV6 ? 1 : 0].Split('/')[0];

    public async Task InitializeAsync()
    {
        await Racks.InitializeAsync();
        if (Machine.SkipReason is not null)
            return;
        var (h1, h2, h3) = (Racks.H1, Racks.H2, Racks.H3);
        await h1.CreateNetwork(TunnelTests.NetworkArguments);
        await h1.CreateNetwork("--subnet=10.30.0.0/24 --gateway=10.30.0.254 -o parent=eth0.30 flat");
        await h1.CreateNetwork("--subnet=10.62.0.0/16 -o parent=eth0.62 -o ipvlan_mode=l3s tagged");
        await h1.CreateNetwork("--subnet=10.70.0.0/24 --internal closed");
        (LabHost Host, string Network, string Name)[] containers =
        [
            (h1, "wide", "wide1"),
            (h2, "wide", "wide2"),
            (h3, "wide", "wide3"),
            (h1, "flat", "flat1"),
            (h1, "flat", "sibling1"),
            (h2, "flat", "flat2"),
            (h2, "flat", "leaver2"),
            (h1, "tagged", "tagged1"),
            (h2, "tagged", "tagged2"),
            (h1, "closed", "closed1"),
        ];
        foreach (var (host, network, name) in containers)
        {
            await Eventually.Holds(() => host.Ctl.ReadyNetwork(network), seconds: 20, host);
            var netns = (await host.NewContainer()).Namespace;
            var request = $$"""{"network":"{{network}}","netns":"{{netns.Path}}","name":"{{name}}"}""";
            var body = await Post(host, "v1/endpoints", request);
            _containers[name] = (netns, JsonSerializer.Deserialize(body, ContractJson.Default.EndpointDetail)!);
        }
    }

    public Task DisposeAsync() => Racks.DisposeAsync();

    /// <summary>Runs a trace through the API of h1, or of the given host.</summary>
    public async Task<TraceReply> Trace(string from, string to, int? port = null, LabHost? host = null)
    {
        var request = JsonSerializer.Serialize(new TraceRequest(from, to, port), ContractJson.Default.TraceRequest);
        var body = await Post(host ?? Racks.H1, "v1/trace", request);
        return JsonSerializer.Deserialize(body, ContractJson.Default.TraceReply)!;
    }

    /// <summary>Waits until no step of a trace is broken or unverified, and returns that trace.</summary>
    public async Task<TraceReply> WaitUntilHealthy(string from, string to, LabHost? host = null)
    {
        TraceReply? trace = null;
        await Eventually.Holds(
            async () =>
            {
                trace = await Trace(from, to, host: host);
                Assert.True(
                    trace.Outcome == "reachable" && trace.Steps.All(s => s.Status is "ok" or "skipped"),
                    Describe(trace)
                );
            },
            seconds: 20,
            Racks.H1
        );
        return trace!;
    }

    /// <summary>Asserts the first broken step, and that its text and fix together match a pattern.</summary>
    public static TraceStepDetail AssertBroken(TraceReply trace, string step, string pattern)
    {
        Assert.True((trace.Outcome, trace.FirstBroken) == ("broken", step), Describe(trace));
        var broken = trace.Steps.Single(s => s.Name == step);
        Assert.True(Regex.IsMatch($"{broken.Text} {broken.Fix}", pattern), Describe(trace));
        return broken;
    }

    public static string Describe(TraceReply trace) =>
        string.Join('\n', trace.Steps.Select(s => $"{s.Name} {s.Status}: {s.Text} {s.Fix}").Prepend(trace.Outcome));

    public static async Task<byte[]> Post(LabHost host, string path, string json)
    {
        using var node = new NodeClient(host.Daemon.Socket, Machine.ScaleTimeout(30));
        var response = await node.Send(HttpMethod.Post, path, Encoding.UTF8.GetBytes(json), default);
        return response switch
        {
            NodeCallSuccess success => success.Body,
            NodeCallError(var reasons) => throw new LabException($"POST {path}: {string.Join(' ', reasons)}"),
            _ => throw new LabException($"POST {path}: {response}\n{host.Daemon.LogTail()}"),
        };
    }
}
