using System.Collections.Frozen;
using Google.Protobuf;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Serializes one type of cluster message.</summary>
/// <param name="Manifest">
/// The type's permanent ID on the wire. An incompatible encoding needs a new ID. Do not reuse RQ1, RU1, VM1, VK1 or
/// WI1, which protocol versions 1 and 2 used.
/// </param>
internal sealed record ClusterMessageCodec(
    string Manifest,
    Type Type,
    Func<object, IMessage> Write,
    Func<byte[], object> Read
)
{
    public static IReadOnlyList<ClusterMessageCodec> All { get; } =
    [
        Create("RH1", Wire.RegisterHostRequest.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("CN1", Wire.CreateNetworkRequest.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("RN1", Wire.RemoveNetworkRequest.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("UN1", Wire.UpdateNetworkRequest.Parser, UpdateMapping.ToProto, UpdateMapping.ToDomain),
        Create("UP1", Wire.PrepareUpdateRequest.Parser, UpdateMapping.ToProto, UpdateMapping.ToDomain),
        Create("NQ1", Wire.NetworkStatusQuery.Parser, UpdateMapping.ToProto, UpdateMapping.ToDomain),
        Create("NS1", Wire.NetworkStatus.Parser, UpdateMapping.ToProto, UpdateMapping.ToDomain),
        Create("CB1", Wire.ClaimBlockRequest.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("HK1", Wire.HostKnown.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("MQ1", Wire.MembershipQuestion.Parser, MembershipMapping.ToProto, MembershipMapping.ToDomain),
        Create("MA1", Wire.MembershipAnswer.Parser, MembershipMapping.ToProto, MembershipMapping.ToDomain),
        Create("VP1", Wire.ReplicaPacket.Parser, VotingMapping.ToProto, VotingMapping.ToDomain),
        Create("VQ1", Wire.VoterQuestion.Parser, VotingMapping.ToProto, VotingMapping.ToDomain),
        Create("VA1", Wire.VoterAnswer.Parser, VotingMapping.ToProto, VotingMapping.ToDomain),
        Create("NG1", Wire.NetworkGranted.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("GN1", Wire.NetworkGone.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("BG1", Wire.BlockGranted.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("RR1", Wire.RegistryRefused.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("SR1", Wire.SurrenderRequest.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("BS1", Wire.BlocksSurrendered.Parser, RegistryMapping.ToProto, RegistryMapping.ToDomain),
        Create("RB1", Wire.ReleaseBlocksRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("BR1", Wire.BlocksReleased.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("FH1", Wire.ForgetHostRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("LC1", Wire.LeaveClusterRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("JC1", Wire.CreateJoinTokenRequest.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("JR1", Wire.RevokeJoinTokenRequest.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("JQ1", Wire.ListJoinTokensRequest.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("JE1", Wire.EnrolHostRequest.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("JL1", Wire.JoinTokenList.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("CR1", Wire.RecordCredentialRequest.Parser, EnrolmentMapping.ToProto, EnrolmentMapping.ToDomain),
        Create("PC1", Wire.ChangePolicyRequest.Parser, PolicyMapping.ToProto, PolicyMapping.ToDomain),
        Create("PQ1", Wire.DenialsQuery.Parser, PolicyMapping.ToProto, PolicyMapping.ToDomain),
        Create("PD1", Wire.DenialsReply.Parser, PolicyMapping.ToProto, PolicyMapping.ToDomain),
        Create("PH1", Wire.HoldersQuery.Parser, PolicyMapping.ToProto, PolicyMapping.ToDomain),
        Create("PI1", Wire.HoldersReply.Parser, PolicyMapping.ToProto, PolicyMapping.ToDomain),
        Create("AR1", Wire.ChangeAccessRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("RV1", Wire.RegistryVersionRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("AC1", Wire.AccessChanged.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("HG1", Wire.HostGone.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("LR1", Wire.LendRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("LB1", Wire.RecallRequest.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("AL1", Wire.AddressLoan.Parser, OwnershipMapping.ToProto, OwnershipMapping.ToDomain),
        Create("NR1", Wire.RecoverNetworkRequest.Parser, RecoveryMapping.Write, RecoveryMapping.Read),
        Create("CQ1", Wire.CatalogueRequest.Parser, StateMapping.ToProto, StateMapping.ToDomain),
        Create("CU1", Wire.CatalogueUpdate.Parser, StateMapping.ToProto, StateMapping.ToDomain),
        Create("WQ1", Wire.HostReportRequest.Parser, StateMapping.ToProto, StateMapping.ToDomain),
        Create("WI2", Wire.HostReportPart.Parser, StateMapping.ToProto, StateMapping.ToDomain),
        Create("YQ1", Wire.RelayRequest.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("YR1", Wire.RelayReply.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("YG1", Wire.RelayGone.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("FN1", Wire.FailureNotice.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("DQ1", Wire.DetourQuestion.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("DA1", Wire.DetourAnswer.Parser, RelayMapping.ToProto, RelayMapping.ToDomain),
        Create("QX1", Wire.HostQueryRefused.Parser, QueryMapping.ToProto, QueryMapping.ToDomain),
        Create("XQ1", Wire.CertificateQuery.Parser, QueryMapping.ToProto, QueryMapping.ToDomain),
        Create("XA1", Wire.CertificateReply.Parser, QueryMapping.ToProto, QueryMapping.ToDomain),
        Create("MC1", Wire.MacQuery.Parser, QueryMapping.ToProto, QueryMapping.ToDomain),
        Create("MH1", Wire.MacReply.Parser, QueryMapping.ToProto, QueryMapping.ToDomain),
        Create("OQ1", Wire.FlowsQuery.Parser, FlowMapping.ToProto, FlowMapping.ToDomain),
        Create("OA1", Wire.FlowsReply.Parser, FlowMapping.ToProto, FlowMapping.ToDomain),
        Create("OT1", Wire.TrafficQuery.Parser, FlowMapping.ToProto, FlowMapping.ToDomain),
        Create("OU1", Wire.TrafficReply.Parser, FlowMapping.ToProto, FlowMapping.ToDomain),
        Create("WO1", Wire.WhoisQuery.Parser, WhoisMapping.ToProto, WhoisMapping.ToDomain),
        Create("WA1", Wire.WhoisReply.Parser, WhoisMapping.ToProto, WhoisMapping.ToDomain),
        Create("EQ1", Wire.PastEndpointsQuery.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("EA1", Wire.PastEndpointsReply.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("GQ1", Wire.PastRegistryQuery.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("GA1", Wire.PastRegistryReply.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("JS1", Wire.EventsQuery.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("JA1", Wire.EventsReply.Parser, HistoryMapping.ToProto, HistoryMapping.ToDomain),
        Create("FT1", Wire.FeedPart.Parser, FeedMapping.ToProto, FeedMapping.ToDomain),
        Create("FQ1", Wire.FeedRequest.Parser, FeedMapping.ToProto, FeedMapping.ToDomain),
        Create("FD1", Wire.FeedDigest.Parser, FeedMapping.ToProto, FeedMapping.ToGossip),
        Create("FK1", Wire.FeedDigestKey.Parser, FeedMapping.ToProto, FeedMapping.ToDomain),
        Create("TS1", Wire.TraceSourceQuery.Parser, TraceMapping.ToProto, TraceMapping.ToDomain),
        Create("TT1", Wire.TraceTargetQuery.Parser, TraceMapping.ToProto, TraceMapping.ToDomain),
        Create("TF1", Wire.TraceStateReply.Parser, TraceMapping.ToProto, TraceMapping.ToDomain),
    ];

    public static FrozenDictionary<string, ClusterMessageCodec> ByManifest { get; } =
        All.ToFrozenDictionary(f => f.Manifest);

    public static FrozenDictionary<Type, ClusterMessageCodec> ByType { get; } = All.ToFrozenDictionary(f => f.Type);

    private static ClusterMessageCodec Create<TDomain, TProto>(
        string manifest,
        MessageParser<TProto> parser,
        Func<TDomain, TProto> write,
        Func<TProto, TDomain> read
    )
        where TDomain : class
        where TProto : IMessage<TProto>
    {
        var discardingParser = parser.WithDiscardUnknownFields(true);
        return new(manifest, typeof(TDomain), m => write((TDomain)m), bytes => read(discardingParser.ParseFrom(bytes)));
    }
}

/// <summary>Maps the messages of queries.proto.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class QueryMapping
{
    public static partial Wire.HostQueryRefused ToProto(HostQueryRefused m);

    public static HostQueryRefused ToDomain(Wire.HostQueryRefused p) => new(p.Reason.ToDomain());

    public static partial Wire.MacQuery ToProto(MacQuery m);

    public static MacQuery ToDomain(Wire.MacQuery p) =>
        new(p.Mac, p.Claimant.IsEmpty ? null : p.Claimant.ToHostId())
        {
            Network = p.Network.IsEmpty ? null : p.Network.ToNetworkId(),
        };

    public static partial Wire.MacReply ToProto(MacReply m);

    public static MacReply ToDomain(Wire.MacReply p) => new(p.Holder, [.. p.Claimants.Select(h => h.ToHostId())]);

    public static Wire.CertificateQuery ToProto(CertificateQuery _) => new();

    public static CertificateQuery ToDomain(Wire.CertificateQuery _) => new();

    [MapProperty("Expires", "ExpiresUnixMs")]
    public static partial Wire.CertificateReply ToProto(CertificateReply m);

    public static CertificateReply ToDomain(Wire.CertificateReply p) =>
        new(p.HasExpiresUnixMs ? DateTimeOffset.FromUnixTimeMilliseconds(p.ExpiresUnixMs) : null);
}
