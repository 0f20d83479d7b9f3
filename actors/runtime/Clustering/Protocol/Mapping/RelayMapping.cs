using System.Runtime.Serialization;
using Akka.Cluster;
using IpvlanActors.Domain.Feeds;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages between members and agents to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class RelayMapping
{
    public static Wire.RelayRequest ToProto(RelayRequest m) =>
        new()
        {
            Caller = ToProto(m.Caller),
            RelayInstanceId = m.RelayInstanceId,
            Acknowledged = m.Acknowledged,
            Routes = FeedMapping.ToProto(m.Routes),
            Endpoints = m.Endpoints == FeedDigest.None ? null : FeedMapping.ToProto(m.Endpoints),
        };

    public static RelayRequest ToDomain(Wire.RelayRequest p) =>
        new(
            ToDomain(ValuesMapping.Require(p.Caller, "caller")),
            p.RelayInstanceId,
            p.Acknowledged,
            FeedMapping.ToDomain(p.Routes)
        )
        {
            Endpoints = p.Endpoints is null ? FeedDigest.None : FeedMapping.ToDomain(p.Endpoints),
        };

    public static Wire.RelayReply ToProto(RelayReply m) =>
        new()
        {
            Sequence = m.Batch.Sequence,
            Previous = m.Batch.Previous,
            IsFirst = m.Batch.IsFirst,
            Parts = { m.Batch.Parts.Select(part => FeedMapping.ToProto(new FeedUpdate(part))) },
            Standing = m.Standing is { } standing
                ? new() { Registry = standing.Registry, TimeMs = standing.Time.ToUnixTimeMilliseconds() }
                : null,
        };

    public static RelayReply ToDomain(Wire.RelayReply p) =>
        new(
            new(p.Sequence, p.Previous, [.. p.Parts.Select(part => FeedMapping.ToDomain(part).Part)])
            {
                IsFirst = p.IsFirst,
            },
            p.Standing is { } standing
                ? new(standing.Registry, DateTimeOffset.FromUnixTimeMilliseconds(standing.TimeMs))
                : null
        );

    public static partial Wire.RelayGone ToProto(RelayGone m);

    public static RelayGone ToDomain(Wire.RelayGone p) => new(p.InstanceId);

    public static partial Wire.FailureNotice ToProto(FailureNotice m);

    public static FailureNotice ToDomain(Wire.FailureNotice p) => new(p.Host.ToHostId());

    [MapProperty("Silence", "SilenceMs")]
    public static partial Wire.DetourQuestion ToProto(DetourQuestion m);

    private static uint ToMilliseconds(TimeSpan time) => (uint)time.TotalMilliseconds;

    public static DetourQuestion ToDomain(Wire.DetourQuestion p) =>
        new([.. p.Peers.Select(ToAddress)], TimeSpan.FromMilliseconds(p.SilenceMs));

    public static partial Wire.DetourAnswer ToProto(DetourAnswer m);

    public static DetourAnswer ToDomain(Wire.DetourAnswer p) => new([.. p.Peers.Select(ToAddress)]);

    public static Wire.Peer ToProto(Peer m) =>
        new()
        {
            Address = m.Address.ToString(),
            InstanceId = m.Id.Uid,
            Roles = m.Roles,
            Status = m.Status.ToString(),
            Order = m.Order,
            IsReachable = m.IsReachable,
            IsAgent = m.IsAgent,
        };

    public static Peer ToDomain(Wire.Peer p) =>
        new(new(ToAddress(p.Address), p.InstanceId), p.Roles, p.Order)
        {
            Status = Enum.Parse<MemberStatus>(p.Status),
            IsReachable = p.IsReachable,
            IsAgent = p.IsAgent,
        };

    public static Address ToAddress(string text) =>
        Address.TryParse(text, out var address) && address.Port > 0
            ? address
            : throw new SerializationException("invalid host address");
}
