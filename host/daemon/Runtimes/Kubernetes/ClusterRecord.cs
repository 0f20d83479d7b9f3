using System.Text.Json.Serialization;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>
/// The ipvland cluster that belongs to a Kubernetes cluster, and the Node of each of its hosts. It holds no secret.
/// </summary>
/// <param name="Authority">The SHA-256 of the CA certificate, or empty until a host has recorded its cluster.</param>
/// <param name="Founder">The UID of the Node that may create the cluster, or empty.</param>
/// <param name="IsAutomatic">The cluster was created through this record, and so gets the default pod network.</param>
/// <param name="Registry">The host that last ran the registry or is taking it over, or default if unknown.</param>
/// <param name="IsPromoting">That host has yet to take the registry over.</param>
internal sealed record ClusterRecord(
    string Authority,
    string Founder,
    bool IsAutomatic,
    Guid Registry,
    bool IsPromoting,
    ImmutableArray<RecordedHost> Hosts
)
{
    public static ClusterRecord Empty { get; } = new("", "", IsAutomatic: false, default, IsPromoting: false, []);

    public RecordedHost? Find(Guid host) => Hosts.FirstOrDefault(h => h.Id == host);

    public ClusterRecord With(RecordedHost host) =>
        this with
        {
            Hosts = [.. Hosts.Where(h => h.Id != host.Id).Append(host).OrderBy(h => h.Name, StringComparer.Ordinal)],
        };
}

/// <param name="Node">The UID of the host's Node.</param>
/// <param name="Address">The host's cluster address as ADDRESS:PORT, or empty until it has enrolled.</param>
internal sealed record RecordedHost(Guid Id, string Name, string Node, string Address, HostStanding Standing);

internal enum HostStanding
{
    /// <summary>Recorded before the host enrols, so that it can be removed even if it fails right afterwards.</summary>
    Joining,
    Member,

    /// <summary>The Node now runs another host, which may inherit the blocks.</summary>
    Superseded,

    /// <summary>The Node was deleted. This is final.</summary>
    Removed,
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    UseStringEnumConverter = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(ClusterRecord))]
internal sealed partial class KubernetesJson : JsonSerializerContext;
