using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni.Node;

/// <summary>A client for the node's API. Converts node errors to CNI errors and preserves their messages.</summary>
internal sealed class NodeApi(NodeSocket socket)
{
    /// <summary>
    /// The retry budget in milliseconds. Runtimes also retry, but only after tearing down the whole container.
    /// </summary>
    private const int LongestWait = 20_000;

    public EndpointDetail Join(JoinEndpointRequest request) =>
        Read(Send("POST", "/v1/endpoints", NodeJson.Write(request)), NodeJson.Endpoint);

    public EndpointDetail CheckEndpoint(string name, CheckRequest request) =>
        Read(Send("POST", $"/v1/endpoints/{name}/check", NodeJson.Write(request)), NodeJson.Endpoint);

    public void CheckNetwork(string name, CheckRequest request) =>
        Send("POST", $"/v1/networks/{Escaped(name)}/check", NodeJson.Write(request));

    public void Create(CreateNetworkRequest request) => Send("POST", "/v1/networks", NodeJson.Write(request));

    public IReadOnlyList<SubnetDetail> Subnets(string network) =>
        Read(Send("GET", $"/v1/networks/{Escaped(network)}", []), NodeJson.Subnets);

    public void RemoveNetwork(string network) => Unless404("DELETE", $"/v1/networks/{Escaped(network)}");

    /// <summary>Removes an endpoint. A missing endpoint is not an error.</summary>
    /// <returns>Whether the endpoint existed.</returns>
    public bool Remove(string endpoint, string network) =>
        Unless404("DELETE", $"/v1/endpoints/{endpoint}?network={Escaped(network)}") is not null;

    /// <returns>The names of the local endpoints, or an empty list if the network does not exist.</returns>
    public IEnumerable<string> Endpoints(string network) =>
        Unless404("GET", $"/v1/endpoints?network={Escaped(network)}") is { } body
            ? Read(body, b => NodeJson.EndpointNames(b, network))
            : [];

    /// <summary>
    /// Escapes the unvalidated <c>network</c> value. Endpoint names are built from validated parts and need no
    /// escaping.
    /// </summary>
    private static string Escaped(string network) => Uri.EscapeDataString(network);

    private byte[]? Unless404(string method, string target)
    {
        const int NotFound = 404;
        var (status, body) = Ask(method, target, []);
        return status == NotFound ? null : Body(status, body);
    }

    private byte[] Send(string method, string target, byte[] body)
    {
        var (status, answer) = Ask(method, target, body);
        return Body(status, answer);
    }

    /// <summary>
    /// Sends a request and retries as directed by Retry-After. This is safe, as a busy node rejects before doing any
    /// work.
    /// </summary>
    private (int Status, byte[] Body) Ask(string method, string target, byte[] body)
    {
        var end = Environment.TickCount64 + LongestWait;
        while (true)
        {
            var (status, answer, later) = socket.Send(method, target, body);
            var pause = TimeSpan.FromSeconds(later ?? 0);
            if (later is null || Environment.TickCount64 + pause.TotalMilliseconds > end)
                return (status, answer);
            using var never = new ManualResetEvent(false);
            never.WaitOne(pause);
        }
    }

    private static byte[] Body(int status, byte[] body) =>
        status is >= 200 and < 300 ? body : throw Refusals.ToError(status, Reasons(status, body));

    private static IReadOnlyList<ProblemReason> Reasons(int status, byte[] body)
    {
        try
        {
            if (NodeJson.Reasons(body) is { Count: > 0 } reasons)
                return reasons;
        }
        catch (JsonException) { }

        return [new("", $"ipvland returned HTTP {status}. Check that this plugin and ipvland are the same version")];
    }

    private static T Read<T>(byte[] body, Func<byte[], T> read)
    {
        try
        {
            return read(body);
        }
        catch (JsonException)
        {
            throw new CniException(
                CniCode.TryAgain,
                "invalid response from ipvland. Check that this plugin and ipvland are the same version"
            )
            {
                IsUnsure = true,
            };
        }
    }
}
