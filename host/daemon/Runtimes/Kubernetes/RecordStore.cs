using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Reads and replaces the <see cref="ClusterRecord"/> in the ConfigMap that the chart creates empty.</summary>
internal sealed class RecordStore(KubernetesApi api, TimeProvider clock)
{
    public const string Name = "ipvland-cluster";

    private const string Key = "cluster.json";

    private string? _version;
    private long _readAt;
    private long _changedAt;

    /// <summary>The record as last read, or null before the first read.</summary>
    public ClusterRecord? Current { get; private set; }

    public TimeSpan SinceRead => clock.GetElapsedTime(_readAt);

    /// <summary>How long this host has seen the record unchanged.</summary>
    public TimeSpan SinceChange => clock.GetElapsedTime(_changedAt);

    private string Path => $"api/v1/namespaces/{api.Namespace}/configmaps/{Name}";

    public async Task Read(CancellationToken cancel) =>
        Load(
            await api.Find(Path, cancel)
                ?? throw new KubernetesException($"the ConfigMap {Name} is missing. Apply ipvland's manifest again.")
        );

    /// <summary>Replaces <see cref="Current"/>. Does nothing if another host has changed the record since.</summary>
    public async Task<bool> TryReplace(ClusterRecord record, CancellationToken cancel)
    {
        var patch = new JsonObject
        {
            ["metadata"] = new JsonObject { ["resourceVersion"] = _version },
            ["data"] = new JsonObject
            {
                [Key] = JsonSerializer.Serialize(record, KubernetesJson.Default.ClusterRecord),
            },
        };
        try
        {
            Load(await api.Patch(Path, patch, cancel));
            return true;
        }
        catch (KubernetesException e) when (e.Status == HttpStatusCode.Conflict)
        {
            return false;
        }
    }

    private void Load(JsonNode map)
    {
        try
        {
            Current = (string?)map["data"]?[Key] is { } text
                ? JsonSerializer.Deserialize(text, KubernetesJson.Default.ClusterRecord) ?? throw new JsonException()
                : ClusterRecord.Empty;
        }
        catch (JsonException e)
        {
            throw new KubernetesException(
                $"{Key} in the ConfigMap {Name} is invalid: {e.Message} Delete that key, and the hosts restore it."
            );
        }

        var version = (string?)map["metadata"]?["resourceVersion"];
        _readAt = clock.GetTimestamp();
        if (version != _version)
            (_version, _changedAt) = (version, _readAt);
    }
}
