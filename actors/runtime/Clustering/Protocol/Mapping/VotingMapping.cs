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

    public static Wire.VoterAnswer ToProto(VoterAnswer m) =>
        Write(m.Status with { IsEligible = m.Status.IsEligible && !m.Status.IsExcluded });

    [MapNestedProperties("Replica")]
    [MapProperty("Replica.End.Election", "LastElection")]
    [MapProperty("Replica.End.Index", "LastIndex")]
    [MapProperty("Rack.Name", "Rack")]
    [MapProperty("Rack.Segment", "Segment")]
    [MapProperty("UnixTime", "Time")]
    private static partial Wire.VoterAnswer Write(VoterStatus status);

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
