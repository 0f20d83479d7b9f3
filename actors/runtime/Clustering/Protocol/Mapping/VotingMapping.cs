using Google.Protobuf;
using IpvlanActors.Domain.Clustering;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages about the registry's voters to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class VotingMapping
{
    public static Wire.ReplicaPacket ToProto(ReplicaPacket m) =>
        new() { Data = UnsafeByteOperations.UnsafeWrap(m.Data) };

    public static ReplicaPacket ToDomain(Wire.ReplicaPacket p) => new(p.Data.ToByteArray());

    public static partial Wire.VoterQuestion ToProto(VoterQuestion m);

    public static VoterQuestion ToDomain(Wire.VoterQuestion p) => new(ToDomain(p.Leadership), p.DismissedSeat.ToGuid());

    public static Wire.VoterAnswer ToProto(VoterAnswer m)
    {
        var (status, replica) = (m.Status, m.Status.Replica);
        var answer = new Wire.VoterAnswer
        {
            Host = status.Host.ToBytes(),
            GroupCluster = replica.Group.Cluster.ToBytes(),
            GroupTerm = CheckCounter(replica.Group.Term, "term"),
            GroupId = replica.Group.Id.ToBytes(),
            Seat = replica.Seat.ToBytes(),
            Voters = { replica.Voters.Select(v => new Wire.Seat { Host = v.Host.ToBytes(), Id = v.Id.ToBytes() }) },
            LastElection = replica.End.Election,
            LastIndex = replica.End.Index,
            Failure = replica.Failure,
            Intent = (int)status.Intent,
            IsEligible = status.IsEligible && !status.IsExcluded,
            IsExcluded = status.IsExcluded,
            HasSlowDisk = status.HasSlowDisk,
            IsDiskUnmeasured = status.IsDiskUnmeasured,
            Segment = (status.Rack?.Segment).ToBytes(),
            Rack = status.Rack?.Name ?? "",
            KeepsOneVoter = status.KeepsOneVoter,
            CatalogueVersion = status.CatalogueVersion,
            Leadership = status.Leadership is { } leadership ? ToProto(leadership) : null,
        };
        if (status.UnixTime is { } time)
            answer.Time = time;
        return answer;
    }

    public static VoterAnswer ToDomain(Wire.VoterAnswer p)
    {
        var replica = new ReplicaState
        {
            Group = new(p.GroupCluster.ToGuid(), CheckCounter(p.GroupTerm, "term"), p.GroupId.ToGuid()),
            Seat = p.Seat.ToGuid(),
            Voters = [.. p.Voters.Select(v => new Seat(v.Host.ToHostId(), v.Id.ToGuid()))],
            End = (p.LastElection, p.LastIndex),
            Failure = p.Failure,
        };
        return new(
            new VoterStatus(p.Host.ToHostId(), replica)
            {
                Intent = ToEnum<VoterIntent>(p.Intent),
                IsEligible = p.IsEligible,
                IsExcluded = p.IsExcluded,
                HasSlowDisk = p.HasSlowDisk,
                IsDiskUnmeasured = p.IsDiskUnmeasured,
                UnixTime = p.HasTime ? p.Time : null,
                Rack = Rack.Create(p.Rack, p.Segment.ToPrefixOrNull()),
                KeepsOneVoter = p.KeepsOneVoter,
                CatalogueVersion = p.CatalogueVersion,
                Leadership = ToDomain(p.Leadership),
            }
        );
    }

    private static partial Wire.Leadership ToProto(Leadership leadership);

    private static Leadership? ToDomain(Wire.Leadership? p) =>
        p is null
            ? null
            : new(
                p.Cluster.ToGuid(),
                CheckCounter(p.Term, "term"),
                p.Election,
                p.Instance,
                p.Revision,
                [.. RequireNonEmpty(p.Voters, "voters").Select(v => v.ToHostId())]
            );
}
