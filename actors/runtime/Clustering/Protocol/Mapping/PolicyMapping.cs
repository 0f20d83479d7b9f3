using System.Runtime.Serialization;
using IpvlanActors.Domain.Policy;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps policy rules and denials to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class PolicyMapping
{
    [UserMapping(Default = true)]
    public static Wire.RuleSet? ToProto(RuleSet rules) =>
        rules.Equals(RuleSet.Empty)
            ? null
            : new()
            {
                Term = rules.Term,
                Revision = rules.Revision,
                Rules = { rules.Rules },
                Claims = { rules.Claims },
            };

    public static RuleSet ToDomain(Wire.RuleSet? p) =>
        p is null
            ? RuleSet.Empty
            : RuleSet.Create(CheckCounter(p.Term, "term"), CheckCounter(p.Revision, "revision"), p.Rules, p.Claims);

    public static Wire.ChangePolicyRequest ToProto(ChangePolicyRequest m) => Write(m.Change);

    private static partial Wire.ChangePolicyRequest Write(ChangePolicy change);

    public static ChangePolicyRequest ToDomain(Wire.ChangePolicyRequest p) =>
        new(
            new ChangePolicy(p.Stamp.ToDomain(), [.. p.Add], [.. p.Remove], p.Prunes)
            {
                Claim = [.. p.Claim],
                Release = [.. p.Release],
            }
        );

    public static Wire.DenialsQuery ToProto(DenialsQuery _) => new() { Detailed = true };

    public static DenialsQuery ToDomain(Wire.DenialsQuery _) => new();

    public static partial Wire.DenialsReply ToProto(DenialsReply m);

    public static DenialsReply ToDomain(Wire.DenialsReply p) => new([.. p.Denials.Select(ToDomain)], p.HasMore);

    public static partial Wire.HoldersQuery ToProto(HoldersQuery m);

    [MapProperty("At", "AtMs")]
    private static partial Wire.AddressUse ToProto(AddressUse use);

    public static HoldersQuery ToDomain(Wire.HoldersQuery p) =>
        new([.. p.Uses.Select(u => new AddressUse(u.Address.ToIp(), u.AtMs.ToTime()))]);

    public static partial Wire.HoldersReply ToProto(HoldersReply m);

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

    [MapProperty("Idle", "IdleMs")]
    [MapProperty("Last", "LastMs")]
    [MapperIgnoreSource("IsSetFull")]
    private static partial Wire.Denial ToProto(Denial d);

    private static uint ToMilliseconds(TimeSpan time) => (uint)time.TotalMilliseconds;

    private static Denial ToDomain(Wire.Denial p) =>
        new(
            p.Source.ToIp(),
            p.Destination.ToIp(),
            PortRange.Parse(p.Port) ?? throw new SerializationException("invalid port in a denial"),
            p.IsAudit,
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
