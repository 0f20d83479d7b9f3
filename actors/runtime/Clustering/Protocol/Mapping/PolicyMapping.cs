using System.Runtime.Serialization;
using IpvlanActors.Domain.Policy;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps policy rules and denials to and from protobuf.</summary>
internal static class PolicyMapping
{
    public static Wire.RuleSet? ToProto(RuleSet rules) =>
        rules.Equals(RuleSet.Empty)
            ? null
            : new()
            {
                Term = rules.Term,
                Revision = rules.Revision,
                Rules = { rules.Rules },
            };

    public static RuleSet ToDomain(Wire.RuleSet? p) =>
        p is null
            ? RuleSet.Empty
            : RuleSet.Create(CheckCounter(p.Term, "term"), CheckCounter(p.Revision, "revision"), p.Rules);

    public static Wire.ChangePolicyRequest ToProto(ChangePolicyRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Add = { m.Change.Add },
            Remove = { m.Change.Remove },
            Prune = m.Change.Prunes,
        };

    public static ChangePolicyRequest ToDomain(Wire.ChangePolicyRequest p) =>
        new(new ChangePolicy(p.Stamp.ToDomain(), [.. p.Add], [.. p.Remove], p.Prune));

    public static Wire.DenialsQuery ToProto(DenialsQuery _) => new() { Detailed = true };

    public static DenialsQuery ToDomain(Wire.DenialsQuery _) => new();

    public static Wire.DenialsReply ToProto(DenialsReply m) =>
        new() { Denials = { m.Denials.Select(ToProto) }, HasMore = m.HasMore };

    public static DenialsReply ToDomain(Wire.DenialsReply p) => new([.. p.Denials.Select(ToDomain)], p.HasMore);

    public static Wire.HoldersQuery ToProto(HoldersQuery m) =>
        new()
        {
            Uses =
            {
                m.Uses.Select(u => new Wire.AddressUse
                {
                    Address = u.Address.ToBytes(),
                    AtMs = u.At.ToUnixTimeMilliseconds(),
                }),
            },
        };

    public static HoldersQuery ToDomain(Wire.HoldersQuery p) =>
        new([.. p.Uses.Select(u => new AddressUse(u.Address.ToIp(), u.AtMs.ToTime()))]);

    public static Wire.HoldersReply ToProto(HoldersReply m) => new() { Holders = { m.Holders.Select(ToProto) } };

    public static HoldersReply ToDomain(Wire.HoldersReply p) => new([.. p.Holders.Select(ToDomain)]);

    private static Wire.AddressPeriod ToProto(AddressPeriod holder)
    {
        var item = DirectoryItems.Put(holder.Endpoint);
        var proto = new Wire.AddressPeriod
        {
            Key = item.Key.ToBytes(),
            Value = item.Value!.Value.ToBytes(),
            FromMs = holder.From.ToUnixTimeMilliseconds(),
        };
        if (holder.Until is { } until)
            proto.UntilMs = until.ToUnixTimeMilliseconds();
        return proto;
    }

    private static AddressPeriod ToDomain(Wire.AddressPeriod p) =>
        DirectoryItems.ReadEntry(default, new(p.Key.ToOctets(), p.Value.ToOctets())) is { Addresses.Length: 1 } entry
            ? new(entry, p.FromMs.ToTime(), p.HasUntilMs ? p.UntilMs.ToTime() : null)
            : throw new SerializationException("invalid endpoint in the holder of an address");

    private static Wire.Denial ToProto(Denial d)
    {
        var proto = new Wire.Denial
        {
            Source = d.Source.ToBytes(),
            Destination = d.Destination.ToBytes(),
            Port = d.Port.ToString(),
            Audit = d.IsAudit,
            Packets = d.Packets,
            IdleMs = (uint)d.Idle.TotalMilliseconds,
            Kind = (uint)d.Kind,
            Summary = d.Summary,
            SummaryCount = (uint)d.SummaryCount,
            Recorder = d.Recorder?.Value ?? "",
        };
        if (d.Last is { } last)
            proto.LastMs = last.ToUnixTimeMilliseconds();
        return proto;
    }

    private static Denial ToDomain(Wire.Denial p) =>
        new(
            p.Source.ToIp(),
            p.Destination.ToIp(),
            PortRange.Parse(p.Port) ?? throw new SerializationException("invalid port in a denial"),
            p.Audit,
            CheckCounter(p.Packets, "packets"),
            TimeSpan.FromMilliseconds(p.IdleMs)
        )
        {
            Kind =
                p.Kind <= (uint)DenialKind.SourceAddress
                    ? (DenialKind)p.Kind
                    : throw new SerializationException("invalid kind of denial"),
            Summary = p.Summary,
            SummaryCount = (int)Math.Min(p.SummaryCount, int.MaxValue),
            Recorder = p.Recorder.Length > 0 ? EndpointId.Parse(p.Recorder) : null,
            Last = p.HasLastMs ? p.LastMs.ToTime() : null,
        };
}
