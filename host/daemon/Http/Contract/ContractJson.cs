using System.Text.Json.Serialization;

namespace IpvlanActors.Daemon.Http.Contract;

/// <summary>Source-generated JSON serialization for the API types, as required by NativeAOT.</summary>
/// <remarks>
/// The build adds every public record of this folder to <see cref="ContractTypes"/> (see Directory.Build.targets), so
/// only top-level lists and types from other folders are named here.
/// </remarks>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ContractTypes))]
[JsonSerializable(typeof(IReadOnlyList<CreateNetworkRequest>))]
[JsonSerializable(typeof(IReadOnlyList<NetworkSummary>))]
[JsonSerializable(typeof(IReadOnlyList<EndpointSummary>))]
[JsonSerializable(typeof(IReadOnlyList<DirectoryHost>))]
[JsonSerializable(typeof(IReadOnlyList<RouteDetail>))]
[JsonSerializable(typeof(IReadOnlyList<TokenSummary>))]
[JsonSerializable(typeof(IReadOnlyList<CredentialSummary>))]
[JsonSerializable(typeof(IReadOnlyList<RevokedAccess>))]
[JsonSerializable(typeof(IReadOnlyList<RemovedNetworkSummary>))]
[JsonSerializable(typeof(IReadOnlyList<JournalMessage>))]
[JsonSerializable(typeof(IReadOnlyList<JournalSummary>))]
[JsonSerializable(typeof(WhoisReport))]
[JsonSerializable(typeof(PastListing))]
[JsonSerializable(typeof(IReadOnlyList<RuleDetail>))]
[JsonSerializable(typeof(IReadOnlyList<HostCertificate>))]
[JsonSerializable(typeof(RuleChanges))]
[JsonSerializable(typeof(DenialReport))]
public sealed partial class ContractJson : JsonSerializerContext;
