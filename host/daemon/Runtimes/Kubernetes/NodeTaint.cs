using System.Net;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Writes the taint that keeps new pods off a Node on which ipvland does not run.</summary>
internal static class NodeTaint
{
    public const string Key = "ipvland/daemon-absent";

    private const int MaxAttempts = 5;

    /// <summary>Adds or removes the taint. Does nothing if the Node does not exist.</summary>
    /// <returns>Whether the Node was changed.</returns>
    public static async Task<bool> Set(KubernetesApi api, string name, bool isTainted, CancellationToken cancel)
    {
        var path = KubernetesApi.GetNodePath(name);
        for (var attempt = 1; await api.Find(path, cancel) is { } node && IsSet(node) != isTainted; attempt++)
        {
            // A patch replaces the whole list, so it must fail if the Node has changed.
            var taints = new JsonArray([.. GetTaints(node).Where(t => !IsOurs(t)).Select(t => t?.DeepClone())]);
            if (isTainted)
                taints.Insert(taints.Count, new JsonObject { ["key"] = Key, ["effect"] = "NoSchedule" });
            var patch = new JsonObject
            {
                ["metadata"] = new JsonObject { ["resourceVersion"] = (string?)node["metadata"]?["resourceVersion"] },
                ["spec"] = new JsonObject { ["taints"] = taints },
            };
            try
            {
                await api.Patch(path, patch, cancel);
                return true;
            }
            catch (KubernetesException e)
                when (e.Status is HttpStatusCode.Conflict or HttpStatusCode.NotFound && attempt < MaxAttempts)
            {
                // Read the Node again.
            }
        }

        return false;
    }

    public static bool IsSet(JsonNode node) => GetTaints(node).Any(IsOurs);

    private static JsonArray GetTaints(JsonNode node) => node["spec"]?["taints"] as JsonArray ?? [];

    private static bool IsOurs(JsonNode? taint) => (string?)taint?["key"] == Key;
}
