using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>The part of the Docker Engine API that reverse proxies and Prometheus read.</summary>
internal static class EngineResponses
{
    public const string ApiVersion = "1.47";

    /// <summary>The label that names a container's host, for example for Prometheus.</summary>
    private const string HostLabel = "ipvland.host";

    /// <param name="route">The path without its version prefix.</param>
    public static (int Status, JsonNode Body) Get(string route, IQueryCollection query, DiscoveryListing listing) =>
        route.Split('/') switch
        {
            ["", "version"] => Ok(
                new JsonObject
                {
                    ["Version"] = "ipvland",
                    ["ApiVersion"] = ApiVersion,
                    ["MinAPIVersion"] = "1.24",
                    ["Os"] = "linux",
                }
            ),
            ["", "info"] => Ok(
                new JsonObject
                {
                    ["Name"] = "ipvland",
                    ["Swarm"] = new JsonObject { ["LocalNodeState"] = "inactive" },
                }
            ),
            ["", "networks"] => Ok(new JsonArray([.. listing.Networks.Select(Describe)])),
            ["", "containers", "json"] => List(query, listing),
            ["", "containers", var id, "json"] => listing.Containers.TryGetValue(id, out var container)
                ? Ok(Inspect(container))
                : Error(StatusCodes.Status404NotFound, "no such container. Specify its full ID"),
            _ => Error(StatusCodes.Status404NotFound, "this socket only lists containers and networks for discovery"),
        };

    public static (int Status, JsonNode Body) Error(int status, string message) =>
        (status, new JsonObject { ["message"] = message });

    /// <summary>Creates an event. docker-gen reads the older fields <c>status</c> and <c>id</c>.</summary>
    public static JsonObject CreateEvent(string id, bool isRunning, DateTimeOffset now) =>
        new()
        {
            ["Type"] = "container",
            ["Action"] = isRunning ? "start" : "die",
            ["Actor"] = new JsonObject { ["ID"] = id, ["Attributes"] = new JsonObject() },
            ["scope"] = "local",
            ["status"] = isRunning ? "start" : "die",
            ["id"] = id,
            ["time"] = now.ToUnixTimeSeconds(),
            ["timeNano"] = (now - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick,
        };

    private static (int, JsonNode) Ok(JsonNode body) => (StatusCodes.Status200OK, body);

    private static (int, JsonNode) List(IQueryCollection query, DiscoveryListing listing)
    {
        if (ParseFilters(query["filters"].ToString()) is not { } filters)
            return Error(StatusCodes.Status400BadRequest, "the filters are not valid JSON of Docker's format");
        if (filters.Select(filter => filter.Key).Except(["status", "label"]).FirstOrDefault() is { } unknown)
            return Error(StatusCodes.Status400BadRequest, $"unsupported filter '{unknown}'. Use status or label");

        var listsAll = query["all"].ToString() is "1" or "true" or "True";
        var containers =
            from container in listing.Containers.Values
            where
                filters.Contains("status")
                    ? filters["status"].Contains(container.State)
                    : container.IsRunning || listsAll
            let labels = GetLabels(container)
            where filters["label"].All(wanted => labels.Any(l => wanted == l.Key || wanted == $"{l.Key}={l.Value}"))
            select Summarize(container);
        return Ok(new JsonArray([.. containers]));
    }

    /// <summary>Reads <c>{"NAME": ["VALUE"]}</c> or <c>{"NAME": {"VALUE": true}}</c>, or returns null.</summary>
    private static ILookup<string, string>? ParseFilters(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json.Length == 0 ? "{}" : json);
            return document
                .RootElement.EnumerateObject()
                .SelectMany(
                    filter =>
                        filter.Value.ValueKind == JsonValueKind.Array
                            ? filter.Value.EnumerateArray().Select(value => value.GetString() ?? "")
                            : filter.Value.EnumerateObject().Select(value => value.Name),
                    (filter, value) => (filter.Name, value)
                )
                .ToLookup(filter => filter.Name, filter => filter.value);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static JsonObject Summarize(ListedContainer container) =>
        new JsonObject
        {
            ["Id"] = container.Facts.Id,
            ["Names"] = new JsonArray((JsonNode)$"/{container.Facts.Name}"),
            ["Labels"] = FormatLabels(container),
            ["State"] = container.State,
            ["Status"] =
                $"{container.State} on {container.Host}"
                + (container.Facts.Health is { Length: > 0 } health ? $" ({health})" : ""),
            ["Ports"] = new JsonArray([.. container.Facts.Ports.Select(DescribePort).OfType<JsonNode>()]),
            ["HostConfig"] = DescribeHostConfig(container),
            ["NetworkSettings"] = new JsonObject { ["Networks"] = DescribeConnections(container) },
        };

    private static JsonObject Inspect(ListedContainer container)
    {
        var state = new JsonObject { ["Status"] = container.State, ["Running"] = container.IsRunning };
        if (container.Facts.Health is { Length: > 0 } health)
            state["Health"] = new JsonObject { ["Status"] = health };
        return new()
        {
            ["Id"] = container.Facts.Id,
            ["Name"] = $"/{container.Facts.Name}",
            ["State"] = state,
            ["Config"] = new JsonObject { ["Labels"] = FormatLabels(container), ["Env"] = new JsonArray() },
            ["HostConfig"] = DescribeHostConfig(container),
            ["NetworkSettings"] = new JsonObject
            {
                ["Ports"] = new JsonObject(container.Facts.Ports.Distinct().Select(p => Property(p, null))),
                ["Networks"] = DescribeConnections(container),
            },
        };
    }

    private static JsonNode Describe(ListedNetwork network) =>
        new JsonObject
        {
            ["Name"] = network.Name,
            ["Id"] = network.Id.Value,
            ["Driver"] = "ipvland",
            ["Scope"] = "local",
            ["Labels"] = new JsonObject(),
        };

    private static JsonObject? DescribePort(string port) =>
        port.Split('/') is [var text, var protocol]
        && ushort.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? new() { ["PrivatePort"] = (int)number, ["Type"] = protocol }
            : null;

    private static JsonObject DescribeHostConfig(ListedContainer container) =>
        new() { ["NetworkMode"] = container.Connections[0].Network.Name };

    /// <summary>Prometheus and caddy-docker-proxy read only IPAddress, so it falls back to IPv6.</summary>
    private static JsonObject DescribeConnections(ListedContainer container) =>
        new(
            container.Connections.Select(c =>
                Property(
                    c.Network.Name,
                    new JsonObject
                    {
                        ["NetworkID"] = c.Network.Id.Value,
                        ["IPAddress"] = (c.Ipv4 ?? c.Ipv6)?.ToString() ?? "",
                        ["GlobalIPv6Address"] = c.Ipv6?.ToString() ?? "",
                    }
                )
            )
        );

    private static ImmutableSortedDictionary<string, string> GetLabels(ListedContainer container) =>
        container.Facts.Labels.SetItem(HostLabel, container.Host);

    private static JsonObject FormatLabels(ListedContainer container) =>
        new(GetLabels(container).Select(label => Property(label.Key, label.Value)));

    private static KeyValuePair<string, JsonNode?> Property(string name, JsonNode? value) => new(name, value);
}
