using IpvlanActors.Domain.Clustering;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps membership queries and replies to and from protobuf.</summary>
internal static class MembershipMapping
{
    public static Wire.MembershipQuestion ToProto(MembershipQuestion m) =>
        new() { Report = ToProto(m.Report), At = m.At.Ticks };

    public static MembershipQuestion ToDomain(Wire.MembershipQuestion p) => new(ToDomain(p.Report), new(p.At));

    public static Wire.MembershipAnswer ToProto(MembershipAnswer m) =>
        new()
        {
            Report = ToProto(m.Report),
            At = m.At.Ticks,
            IsRetired = m.IsRetired,
            HasMoved = m.HasMoved,
        };

    public static MembershipAnswer ToDomain(Wire.MembershipAnswer p) =>
        new(ToDomain(p.Report), new(p.At)) { IsRetired = p.IsRetired, HasMoved = p.HasMoved };

    private static Wire.MembershipReport ToProto(MembershipReport m) =>
        new()
        {
            Host = m.Host.ToBytes(),
            Cluster = m.Cluster.ToBytes(),
            Term = CheckCounter(m.Term, "term"),
            Version = CheckCounter(m.Version, "version"),
            Known = { m.KnownHosts.Select(k => k.ToBytes()) },
            Reached = CheckCounter(m.ReachableCount, "number of members"),
            Registry = m.Registry.Value.ToBytes(),
            Eldest = m.OldestMember,
            Promise = m.Vote.Value.ToBytes(),
            IsBare = m.IsPristine,
            IsAlone = m.IsAlone,
            Roles = m.Roles,
            InstanceId = m.InstanceId,
            CountsYou = m.RecipientIsMember,
            ListsYou = m.RecipientIsKnown,
            Voters = { m.Voters.Select(v => v.ToBytes()) },
            IsAgent = m.IsAgent,
            IsFull = m.IsFull,
            Referrals = { m.Referrals },
        };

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
            KnownHosts = [.. p.Known.Select(k => k.ToHostId())],
            ReachableCount = (int)Math.Min(int.MaxValue, CheckCounter(p.Reached, "number of members")),
            Registry = new(p.Registry.ToGuid()),
            OldestMember = p.Eldest,
            Vote = new(p.Promise.ToGuid()),
            IsPristine = p.IsBare,
            IsAlone = p.IsAlone,
            Roles = p.Roles,
            InstanceId = p.InstanceId,
            RecipientIsMember = p.CountsYou,
            RecipientIsKnown = p.ListsYou,
            Voters = [.. p.Voters.Select(v => v.ToHostId())],
            IsAgent = p.IsAgent,
            IsFull = p.IsFull,
            Referrals = [.. p.Referrals.Select(a => RelayMapping.ToAddress(a).ToString())],
        };
    }
}
