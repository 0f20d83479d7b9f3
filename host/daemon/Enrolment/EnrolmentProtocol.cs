using System.Buffers.Binary;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Runtime.Clustering.Merge;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>The server's first message, which the client verifies before it sends anything.</summary>
/// <param name="Authority">The CA certificate in PEM format.</param>
/// <param name="Registry">The registry host as ADDRESS:PORT, or null if none is reachable.</param>
/// <param name="Others">A few reachable hosts as ADDRESS:PORT.</param>
internal sealed record Greeting(
    string Authority,
    DateTimeOffset Time,
    Guid Cluster,
    string? Registry,
    IReadOnlyList<string>? Others = null
)
{
    /// <summary>The client's address as the server sees it.</summary>
    public string? Client { get; init; }
}

/// <summary>The only request of a connection. Only hosts that want to join need no certificate.</summary>
/// <param name="Host">The ID of a joining host.</param>
/// <param name="HasHadPeers">Whether the joining host has ever shared a cluster with another host.</param>
internal sealed record PeerRequest(
    string Operation,
    string Name = "",
    string Secret = "",
    string SigningRequest = "",
    string Address = "",
    Guid Host = default,
    bool HasHadPeers = false
)
{
    public const string Join = "join";
    public const string Renew = "renew";

    /// <summary>Requests a join token for a Kubernetes node. The secret is its pod's service account token.</summary>
    public const string AdmitNode = "admit-node";

    /// <summary>Requests a copy of the CA key.</summary>
    public const string CopyKey = "copy-key";

    /// <summary>Requests the names of the hosts that the server has recorded as having the CA key.</summary>
    public const string ListKeyHolders = "list-key-holders";

    /// <summary>Carries one step of a CA rotation.</summary>
    public const string Rotate = "rotate";

    /// <summary>Checks that the server can connect to the client's cluster port.</summary>
    public const string DialBack = "dial-back";

    /// <summary>Requests a client certificate.</summary>
    public const string Issue = "issue";

    /// <summary>Asks a peer to obtain a certificate from another cluster, with a join token.</summary>
    public const string PrepareMerge = "prepare-merge";

    /// <summary>Carries one request of a merge preview.</summary>
    public const string Survey = "survey";

    /// <summary>Asks whether <see cref="Cluster"/> has been merged into the server's cluster.</summary>
    public const string CheckMerge = "check-merge";

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SurveyMessage? Message { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RotationStep? Rotation { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Guid Cluster { get; init; }

    /// <summary>Makes version 1.2 issue a certificate that starts with its CA, as this version always does.</summary>
    public bool AcceptsEarlyStart { get; } = true;

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IssueCredentialRequest? Credential { get; init; }

    /// <summary>The administrator who requests <see cref="Credential"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Caller { get; init; }

    /// <summary>Whether the holder may renew <see cref="Credential"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRenewable { get; init; }

    public override string ToString() => Operation;
}

/// <param name="Pem">The requested certificate or key, or empty.</param>
/// <param name="IsRetired">The cluster has retired the ID of the joining host.</param>
internal sealed record PeerResponse(
    string Pem = "",
    IReadOnlyList<string>? KeyHolders = null,
    Refusal? Error = null,
    bool IsRetired = false
)
{
    /// <summary>The response to <see cref="PeerRequest.AdmitNode"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Token { get; init; }

    /// <summary>The response to <see cref="PeerRequest.Survey"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SurveyMessage? Message { get; init; }

    /// <summary>The response to <see cref="PeerRequest.CheckMerge"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsMerged { get; init; }

    public override string ToString() => Error?.Text ?? "ok";
}

/// <summary>Reads and writes JSON messages with a two-byte length prefix, which also limits their size.</summary>
internal static class EnrolmentProtocol
{
    public static async Task Write<T>(Stream stream, T message, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        byte[] frame = [0, 0, .. JsonSerializer.SerializeToUtf8Bytes(message, type)];
        BinaryPrimitives.WriteUInt16BigEndian(frame, checked((ushort)(frame.Length - sizeof(ushort))));
        await stream.WriteAsync(frame, cancel);
    }

    public static async Task<T> Read<T>(Stream stream, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        var header = new byte[sizeof(ushort)];
        await stream.ReadExactlyAsync(header, cancel);
        var body = new byte[BinaryPrimitives.ReadUInt16BigEndian(header)];
        await stream.ReadExactlyAsync(body, cancel);
        return JsonSerializer.Deserialize(body, type) ?? throw new JsonException("The message is null.");
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(Greeting))]
[JsonSerializable(typeof(PeerRequest))]
[JsonSerializable(typeof(PeerResponse))]
[JsonSerializable(typeof(EnrolmentRecord))]
[JsonSerializable(typeof(PreparedMerge))]
internal sealed partial class EnrolmentJson : JsonSerializerContext;
