using IpvlanActors.Domain.Clustering;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps membership queries and replies to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class MembershipMapping
{
    [MapProperty("At.Ticks", "At")]
    public static partial Wire.MembershipQuestion ToProto(MembershipQuestion m);

    public static MembershipQuestion ToDomain(Wire.MembershipQuestion p) => new(ToDomain(p.Report), new(p.At));

    [MapProperty("At.Ticks", "At")]
    public static partial Wire.MembershipAnswer ToProto(MembershipAnswer m);

    public static MembershipAnswer ToDomain(Wire.MembershipAnswer p) =>
        new(ToDomain(p.Report), new(p.At)) { IsRetired = p.IsRetired, HasMoved = p.HasMoved };

    [MapProperty("Registry.Value", "Registry")]
    [MapProperty("Vote.Value", "Vote")]
    [MapperIgnoreSource("IsMember")]
    private static partial Wire.MembershipReport ToProto(MembershipReport m);

    private static MembershipReport ToDomain(Wire.MembershipReport? proto)
    {
        var p = Require(proto, "report");
        return new(
            p.Host.ToHostId(),
            p.Cluster.ToGuid(),
            CheckCounter(p.Term, "term"),
            CheckCounter(p.Version, "version")
        )
        {
            KnownHosts = [.. p.KnownHosts.Select(k => k.ToHostId())],
            ReachableCount = (int)Math.Min(int.MaxValue, CheckCounter(p.ReachableCount, "number of members")),
            Registry = new(p.Registry.ToGuid()),
            OldestMember = p.OldestMember,
            Vote = new(p.Vote.ToGuid()),
            IsPristine = p.IsPristine,
            IsAlone = p.IsAlone,
            Roles = p.Roles,
            InstanceId = p.InstanceId,
            RecipientIsMember = p.RecipientIsMember,
            RecipientIsKnown = p.RecipientIsKnown,
            Voters = [.. p.Voters.Select(v => v.ToHostId())],
            IsAgent = p.IsAgent,
            IsFull = p.IsFull,
            Referrals = [.. p.Referrals.Select(a => RelayMapping.ToAddress(a).ToString())],
        };
    }
}
