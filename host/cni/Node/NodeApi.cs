using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni.Node;

/// <summary>A client for the node's API. Converts node errors to CNI errors and preserves their messages.</summary>
internal sealed class NodeApi(NodeSocket socket)
{
    /// <summary>
    /// The retry budget in milliseconds. Runtimes also retry, but only after tearing down the whole container.
    /// </summary>
    private const int MaxRetryMilliseconds = 20_000;

    /// <summary>
    /// The retry budget of requests that a container's start depends on. The node holds the last attempt for up to
    /// 25 s more, which stays below systemd's 90 s for a quadlet and the kubelet's 2 minutes.
    /// </summary>
    private const int MaxHoldMilliseconds = 60_000;

    public EndpointDetail Join(JoinEndpointRequest request) =>
        Read(Send("POST", "/v1/endpoints", NodeJson.Write(request), holds: true), NodeJson.ReadEndpoint);

    public EndpointDetail CheckEndpoint(string name, CheckRequest request) =>
        Read(Send("POST", $"/v1/endpoints/{name}/check", NodeJson.Write(request)), NodeJson.ReadEndpoint);

    /// <param name="holds">Whether to wait for a node that is not ready yet, instead of reporting it.</param>
    public void CheckNetwork(string name, CheckRequest request, bool holds = false) =>
        Send("POST", $"/v1/networks/{Escape(name)}/check", NodeJson.Write(request), holds);

    /// <returns>The network's name, which differs from the request's if an existing network is shared.</returns>
    public string Create(CreateNetworkRequest request) =>
        Read(Send("POST", "/v1/networks", NodeJson.Write(request), holds: true), NodeJson.ReadName);

    public T GetNetwork<T>(string network, Func<byte[], T> read) =>
        Read(Send("GET", $"/v1/networks/{Escape(network)}", []), read);

    public void AddUser(string network, string user) =>
        Send("PUT", $"/v1/networks/{Escape(network)}/users/{Escape(user)}", []);

    public void RemoveNetwork(string network) => SendAllowingNotFound("DELETE", $"/v1/networks/{Escape(network)}");

    /// <summary>Removes an endpoint. A missing endpoint is not an error.</summary>
    /// <returns>Whether the endpoint existed.</returns>
    public bool Remove(string endpoint, string network) =>
        SendAllowingNotFound("DELETE", $"/v1/endpoints/{endpoint}?network={Escape(network)}") is not null;

    /// <param name="network">The network's name, or empty for all networks.</param>
    /// <returns>The names of the local endpoints, or an empty list if the network does not exist.</returns>
    public IEnumerable<string> ListEndpoints(string network) =>
        SendAllowingNotFound("GET", $"/v1/endpoints?network={Escape(network)}") is { } body
            ? Read(body, b => NodeJson.ReadEndpointNames(b, network))
            : [];

    /// <summary>
    /// Escapes the unvalidated <c>network</c> value. Endpoint names are built from validated parts and need no
    /// escaping.
    /// </summary>
    private static string Escape(string network) => Uri.EscapeDataString(network);

    private byte[]? SendAllowingNotFound(string method, string target)
    {
        const int NotFound = 404;
        var (status, body) = SendWithRetry(method, target, []);
        return status == NotFound ? null : Body(status, body);
    }

    private byte[] Send(string method, string target, byte[] body, bool holds = false)
    {
        var (status, response) = SendWithRetry(method, target, body, holds);
        return Body(status, response);
    }

    /// <summary>
    /// Sends a request and retries as directed by Retry-After. The node sends it only if the request had no effect.
    /// </summary>
    /// <param name="holds">Whether to retry for longer, and also while the node waits for the registry.</param>
    private (int Status, byte[] Body) SendWithRetry(string method, string target, byte[] body, bool holds = false)
    {
        var deadline = Environment.TickCount64 + (holds ? MaxHoldMilliseconds : MaxRetryMilliseconds);
        while (true)
        {
            var (status, response, retryAfter) = socket.Send(method, target, body);
            var delay = TimeSpan.FromSeconds(retryAfter ?? 0);
            if (retryAfter is null || Environment.TickCount64 + delay.TotalMilliseconds > deadline)
                return (status, response);
            if (!holds && ReadReasons(status, response)[0].Code == "fenced")
                return (status, response);
            Wait(delay);
        }
    }

    private static void Wait(TimeSpan delay)
    {
        using var waitHandle = new ManualResetEvent(false);
        waitHandle.WaitOne(delay);
    }

    private static byte[] Body(int status, byte[] body) =>
        status is >= 200 and < 300 ? body : throw CniErrorMapper.ToError(status, ReadReasons(status, body));

    private static IReadOnlyList<ProblemReason> ReadReasons(int status, byte[] body)
    {
        try
        {
            if (NodeJson.ReadReasons(body) is { Count: > 0 } reasons)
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
                IsOutcomeUnknown = true,
            };
        }
    }
}
