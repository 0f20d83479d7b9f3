using System.Globalization;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Logging;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Writes the Node's condition NetworkUnavailable. Kubernetes taints a node on which it is true.</summary>
internal static class NetworkCondition
{
    private const string Type = "NetworkUnavailable";
    private const string Ready = "IpvlandIsReady";
    private const string NotReady = "IpvlandIsNotReady";

    /// <param name="problem">Why the node cannot connect pods, or null if it can.</param>
    /// <param name="isTransition">Whether the condition's status may change, and not only its message.</param>
    public static Task Write(
        KubernetesApi api,
        string? problem,
        bool isTransition,
        DateTimeOffset now,
        CancellationToken cancel
    )
    {
        var time = now.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z";
        var condition = new JsonObject
        {
            ["type"] = Type,
            ["status"] = problem is null ? "False" : "True",
            ["reason"] = problem is null ? Ready : NotReady,
            ["message"] = problem ?? "ipvland can connect pods.",
            ["lastHeartbeatTime"] = time,
        };
        if (isTransition)
            condition["lastTransitionTime"] = time;
        var status = new JsonObject { ["conditions"] = new JsonArray(condition) };
        return api.Patch($"{GetNodePath(api)}/status", new() { ["status"] = status }, cancel);
    }

    /// <summary>Returns whether a Node has the condition, and ipvland has written it.</summary>
    public static bool IsOurs(JsonNode node) => GetReason(node) is Ready or NotReady;

    public static Task Remove(KubernetesApi api, string name, CancellationToken cancel)
    {
        var condition = new JsonObject { ["type"] = Type, ["$patch"] = "delete" };
        var status = new JsonObject { ["conditions"] = new JsonArray(condition) };
        return api.Patch($"{KubernetesApi.GetNodePath(name)}/status", new() { ["status"] = status }, cancel);
    }

    /// <summary>
    /// Replaces the condition that an earlier daemon wrote on this node. It reads the environment, because the settings
    /// may be what failed. Does nothing outside the DaemonSet.
    /// </summary>
    public static async Task ReportFailedStart(string cause, CancellationToken cancel)
    {
        if (PodCredentials.FromEnvironment() is not { } credentials)
            return;
        try
        {
            using var api = KubernetesApi.Create(credentials);
            var reason = GetReason(await api.Get(GetNodePath(api), cancel));
            if (reason is Ready or NotReady)
                await Write(api, $"ipvland cannot start: {cause}", reason == Ready, DateTimeOffset.UtcNow, cancel);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            Stderr.Warn($"failed to set the Node's condition {Type}: {e.Message}");
        }
    }

    private static string? GetReason(JsonNode node) =>
        (string?)
            (node["status"]?["conditions"] as JsonArray)?.FirstOrDefault(c => (string?)c?["type"] == Type)?["reason"];

    private static string GetNodePath(KubernetesApi api) =>
        KubernetesApi.GetNodePath(api.Credentials.ReadIdentity().Name);
}
