using System.Text.Json;
using System.Text.Json.Serialization;
using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Identity;

/// <summary>
/// The file <c>identity.json</c>: the machine that the data directory belongs to, and the progress of a change of the
/// host's identity. It is not part of the journal, so that a backup can be restored on a replacement machine.
/// </summary>
public sealed record IdentityRecord
{
    public const string FileName = "identity.json";

    public static IdentityRecord Empty { get; } = new();

    /// <summary>The machine on which the node last started, or null if none is recorded.</summary>
    public MachineFacts? Machine { get; init; }

    /// <summary>The identity that must be replaced before the node starts, or null.</summary>
    public EndedIdentity? Ended { get; init; }

    /// <summary>Why this host lost its enrolment, or null. It allocates nothing until it enrols again.</summary>
    public string? Unenrolled { get; init; }

    /// <summary>
    /// The name of the running host that this one was found to be a copy of, or null. The cluster cannot tell their
    /// machines apart, so under that name it would take this host for the original after a loss of its data.
    /// </summary>
    public string? CopyOf { get; init; }

    /// <summary>The IDs of the endpoints that this host had when its previous identity was retired.</summary>
    public IReadOnlyList<string>? RetiredEndpoints { get; init; }

    /// <summary>The UID of the Kubernetes Node for which this host has joined its cluster, or null.</summary>
    public string? KubernetesNode { get; init; }

    /// <summary>Returns the record, or null if the file exists but cannot be read.</summary>
    public static IdentityRecord? Read(string data)
    {
        var path = Path.Combine(data, FileName);
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllBytes(path), IdentityJson.Default.IdentityRecord)
                : Empty;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Save(string data) =>
        new EnrolmentStore(data).Write(
            Path.Combine(data, FileName),
            JsonSerializer.Serialize(this, IdentityJson.Default.IdentityRecord)
        );
}

/// <param name="IsCopy">True if the ID belongs to another machine, and false if the cluster has retired it.</param>
/// <param name="IsForeign">The data belongs to another cluster than this Kubernetes node.</param>
public sealed record EndedIdentity(Guid Host, bool IsCopy, bool IsForeign = false);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(IdentityRecord))]
internal sealed partial class IdentityJson : JsonSerializerContext;
