using IpvlanActors.Domain.Clustering;
using static IpvlanActors.Runtime.Clustering.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Mapping;

/// <summary>Maps membership queries and replies to and from protobuf.</summary>
internal static class MembershipMapping
{
    public static Wire.MembershipQuestion ToProto(MembershipQuestion m) =>
        new() { Report = ToProto(m.Report), At = m.At.Ticks };

    public static MembershipQuestion ToDomain(Wire.MembershipQuestion p) => new(ToDomain(p.Report), new(p.At));

    public static Wire.MembershipAnswer ToProto(MembershipAnswer m) =>
        new() { Report = ToProto(m.Report), At = m.At.Ticks };

    public static MembershipAnswer ToDomain(Wire.MembershipAnswer p) => new(ToDomain(p.Report), new(p.At));

    private static Wire.MembershipReport ToProto(MembershipReport m) =>
        new()
        {
            Host = m.Host.ToBytes(),
            Cluster = m.Cluster.ToBytes(),
            Term = Counter(m.Term, "term"),
            Version = Counter(m.Version, "version"),
            Known = { m.Known.Select(k => k.ToBytes()) },
            Reached = Counter(m.Reached, "number of members"),
            Registry = m.Registry.Value.ToBytes(),
            Eldest = m.Eldest,
            Promise = m.Promise.Value.ToBytes(),
            IsBare = m.IsBare,
            IsAlone = m.IsAlone,
            Roles = m.Roles,
            InstanceId = m.InstanceId,
            CountsYou = m.CountsYou,
            ListsYou = m.ListsYou,
            RegistryMachine = m.RegistryMachine,
        };

    private static MembershipReport ToDomain(Wire.MembershipReport? proto)
    {
        var p = Present(proto, "report");
        return new(p.Host.ToHostId(), p.Cluster.ToGuid(), Counter(p.Term, "term"), Counter(p.Version, "version"))
        {
            Known = [.. p.Known.Select(k => k.ToHostId())],
            Reached = (int)Math.Min(int.MaxValue, Counter(p.Reached, "number of members")),
            Registry = new(p.Registry.ToGuid()),
            Eldest = p.Eldest,
            Promise = new(p.Promise.ToGuid()),
            IsBare = p.IsBare,
            IsAlone = p.IsAlone,
            Roles = p.Roles,
            InstanceId = p.InstanceId,
            CountsYou = p.CountsYou,
            ListsYou = p.ListsYou,
            RegistryMachine = p.RegistryMachine,
        };
    }
}
