using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>
/// A fake dockerd that replays recorded calls against the real plugin and node, and changes links as dockerd would.
/// Recorded pools and addresses are replaced with those that the plugin returns.
/// </summary>
internal sealed class Dockerd(
    TestHost host,
    TestNode node,
    StartingContainers? starting = null,
    bool isMirroring = false
)
{
    private readonly DockerPlugin _plugin = new(
        new(node.DaemonNode),
        node.Context.ReadModels,
        new(null),
        starting,
        static () => { },
        isMirroring: isMirroring
    );
    private readonly Dictionary<string, string> _pools = [];
    private readonly Dictionary<string, string> _addresses = [];
    private readonly Dictionary<string, (string Link, string Sandbox, string Name)> _links = [];

    /// <summary>The Join response for each endpoint.</summary>
    public Dictionary<string, JsonObject> Joined { get; } = [];

    /// <returns>The originating command, method, body and recorded response of each call.</returns>
    public static IEnumerable<(string Command, string Method, string Body, JsonObject Recorded)> Read(string scenario)
    {
        using var stream = typeof(Dockerd).Assembly.GetManifestResourceStream("docker/" + scenario)!;
        using var reader = new StreamReader(stream);
        var command = "";
        while (reader.ReadLine() is { } line)
        {
            if (line.StartsWith("$ ", StringComparison.Ordinal))
                command = line[2..];
            else if (line.Split('\t') is [var method, var body, var recorded])
                yield return (command, method, body, JsonNode.Parse(recorded)!.AsObject());
        }
    }

    public async Task<JsonObject> Call(string method, string body)
    {
        var response = await _plugin.Handle(method, body);
        return Assert.IsType<JsonObject>(response);
    }

    /// <summary>
    /// Sends a call twice, as dockerd does after a broken connection, and expects identical responses. Pool and address
    /// requests are not idempotent and are sent once.
    /// </summary>
    public async Task<JsonObject> Replay(string method, string body, JsonObject recorded)
    {
        body = TranslateRequest(body);
        var response = await Call(method, body);
        if (method is not ("IpamDriver.RequestAddress" or "IpamDriver.RequestPool"))
            Assert.Equal(response.ToJsonString(), (await Call(method, body)).ToJsonString());
        ApplyResponse(method, body, recorded, response);
        return response;
    }

    private string TranslateRequest(string body)
    {
        if (body.Length == 0)
            return body;
        var json = JsonNode.Parse(body)!.AsObject();
        if (json["PoolID"]?.GetValue<string>() is { } pool)
            json["PoolID"] = _pools.GetValueOrDefault(pool, pool);
        foreach (var data in new[] { "IPv4Data", "IPv6Data" }.SelectMany(k => json[k]?.AsArray() ?? []))
        {
            if (data!["AddressSpace"]!.GetValue<string>() != "LocalDefault")
                data["AddressSpace"] = IpamDriver.AddressSpace;
            data["Pool"] = _addresses.GetValueOrDefault(
                data["Pool"]!.GetValue<string>(),
                data["Pool"]!.GetValue<string>()
            );
            if (data["Gateway"]?.GetValue<string>() is { } gateway)
                data["Gateway"] = _addresses.GetValueOrDefault(gateway, gateway);
        }

        if (json["Interface"] is JsonObject link)
        {
            link["MacAddress"] = ""; // only the recorded IPAM driver requested a MAC address
            foreach (var key in new[] { "Address", "AddressIPv6" })
                link[key] = _addresses.GetValueOrDefault(link[key]!.GetValue<string>(), link[key]!.GetValue<string>());
        }

        if (json["Address"]?.GetValue<string>() is { Length: > 0 } address)
        {
            json["Address"] = _addresses
                .FirstOrDefault(a => a.Key.StartsWith(address + "/", StringComparison.Ordinal))
                .Value?.Split('/')[0]
                ?? address;
        }

        return json.ToJsonString();
    }

    private void ApplyResponse(string method, string body, JsonObject recorded, JsonObject response)
    {
        if (response.ContainsKey("Err"))
            return;
        if (recorded["PoolID"] is { } pool)
        {
            _pools[pool.GetValue<string>()] = response["PoolID"]!.GetValue<string>();
            _addresses[recorded["Pool"]!.GetValue<string>()] = response["Pool"]!.GetValue<string>();
        }

        if (recorded["Address"] is { } address)
            _addresses[address.GetValue<string>()] = response["Address"]!.GetValue<string>();
        if (method == "NetworkDriver.Join")
        {
            MoveLinkToSandbox(JsonNode.Parse(body)!.AsObject(), response);
        }
        else if (
            method == "NetworkDriver.Leave"
            && _links.Remove(JsonNode.Parse(body)!["EndpointID"]!.GetValue<string>(), out var link)
        )
        {
            host.Kernel.MoveLinkToHost(link.Sandbox, link.Name, link.Link);
        }
    }

    private void MoveLinkToSandbox(JsonObject join, JsonObject response)
    {
        var (endpoint, sandbox) = (join["EndpointID"]!.GetValue<string>(), join["SandboxKey"]!.GetValue<string>());
        Joined[endpoint] = response;
        if (_links.ContainsKey(endpoint))
            return;
        if (host.Kernel.ResolveSandbox(sandbox).Sandbox is null)
            host.Kernel.AddSandbox(sandbox);
        var link = response["InterfaceName"]!["SrcName"]!.GetValue<string>();
        var taken = _links.Values.Where(l => l.Sandbox == sandbox).Select(l => l.Name).ToList();
        var name = Enumerable.Range(0, taken.Count + 1).Select(n => $"eth{n}").First(n => !taken.Contains(n));
        host.Kernel.MoveLinkToSandbox(link, sandbox, name);
        _links[endpoint] = (link, sandbox, name);
    }
}
