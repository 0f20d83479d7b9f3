using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// Runs <c>ipvlanctl</c> against one daemon. Polled queries call the API directly instead, because starting a process
/// is slow under User-Mode Linux, where the tests run.
/// </summary>
public sealed class Ctl(DaemonProcess daemon)
{
    public const int Success = 0;
    public const int Refused = 1;
    public const int Unreachable = 3;
    public const int NotInForce = 4;

    /// <summary>The daemon's own version, unless only its daemon was built.</summary>
    public string Program =>
        new[] { daemon.Programs, Machine.BinDirectory }.Select(d => Path.Combine(d, "ipvlanctl")).First(File.Exists);

    /// <summary>Runs a command line, splitting it at spaces.</summary>
    public Task<ShellResult> Run(string line) =>
        Shell.Run(Program, ["--socket", daemon.Socket, .. SplitArguments(line)], seconds: 65);

    /// <summary>Runs a command line and returns its stdout. Throws if it fails.</summary>
    public async Task<string> RunChecked(string line)
    {
        var result = await Run(line);
        return result.ExitCode is Success or NotInForce // Tests wait for a change's effect themselves.
            ? result.Out.Trim()
            : throw new LabException($"{result}\n{daemon.LogTail()}");
    }

    public Task<NodeStatus> Status() => Read<NodeStatus>("v1/status");

    public Task<DoctorReport> Doctor() => Read<DoctorReport>("v1/doctor", seconds: 40);

    public Task<ClusterStatus> Cluster() => Read<ClusterStatus>("v1/cluster");

    public Task<IReadOnlyList<NetworkSummary>> Networks() => Read<IReadOnlyList<NetworkSummary>>("v1/networks");

    public Task<NetworkDetail> Network(string name) => Read<NetworkDetail>($"v1/networks/{name}");

    /// <summary>
    /// Gets a network and asserts that it is ready. A network created elsewhere is visible before this host has
    /// attached it and can accept joins.
    /// </summary>
    public async Task<NetworkDetail> ReadyNetwork(string name)
    {
        var network = await Network(name);
        Assert.Equal("ready", network.State);
        return network;
    }

    public Task<IReadOnlyList<EndpointSummary>> Endpoints() => Read<IReadOnlyList<EndpointSummary>>("v1/endpoints");

    public Task<EndpointDetail> Endpoint(string name) => Read<EndpointDetail>($"v1/endpoints/{name}");

    public Task<IReadOnlyList<RouteDetail>> Routes() => Read<IReadOnlyList<RouteDetail>>("v1/routes");

    public Task<TrafficReport> Traffic() => Read<TrafficReport>("v1/traffic");

    /// <summary>Reads the journal file itself, so it works with the daemon down too.</summary>
    public Task<ShellResult> Journal(string line) =>
        Shell.Run(Program, ["journal", .. SplitArguments(line), "--data", daemon.Data], seconds: 30);

    /// <summary>Sends a request as a command would, and returns the reply. Throws if it fails.</summary>
    public Task<T> Post<T>(string path, object body) => Call<T>(HttpMethod.Post, path, body, seconds: 30);

    /// <summary>Sends a request on a new connection, since the daemon may restart between requests.</summary>
    internal async Task<NodeCallResult> Send(HttpMethod method, string path, object? body = null, double seconds = 10)
    {
        using var node = new NodeClient(daemon.Socket, Machine.ScaleTimeout(seconds));
        var json = body is null
            ? null
            : JsonSerializer.SerializeToUtf8Bytes(body, body.GetType(), ContractJson.Default);
        return await node.Send(method, path, json, CancellationToken.None);
    }

    private static string[] SplitArguments(string line) =>
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private Task<T> Read<T>(string path, double seconds = 10) => Call<T>(HttpMethod.Get, path, null, seconds);

    private async Task<T> Call<T>(HttpMethod method, string path, object? body, double seconds) =>
        await Send(method, path, body, seconds) switch
        {
            NodeCallSuccess response => JsonSerializer.Deserialize(
                response.Body,
                (JsonTypeInfo<T>)ContractJson.Default.GetTypeInfo(typeof(T))!
            )!,
            NodeCallError error => throw new LabException(
                $"{method} {path}: {string.Join(' ', error.Reasons)}\n{daemon.LogTail()}"
            ),
            var failure => throw new LabException($"{method} {path}: {failure}\n{daemon.LogTail()}"),
        };
}
