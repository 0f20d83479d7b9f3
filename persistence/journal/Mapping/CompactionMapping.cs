namespace IpvlanActors.Journal.Mapping;

internal static class CompactionMapping
{
    public static Schema.JournalCompacted ToProto(this JournalCompacted e) =>
        new() { Stamp = e.Stamp.ToProto(), BeforeUnixMs = e.Before.ToUnixTimeMilliseconds() };

    public static JournalCompacted ToDomain(this Schema.JournalCompacted proto) =>
        new(proto.Stamp.ToDomain(), DateTimeOffset.FromUnixTimeMilliseconds(proto.BeforeUnixMs));

    public static Schema.NetworkBaseline ToProto(this NetworkBaseline e) =>
        new() { Stamp = e.Stamp.ToProto(), State = e.State.ToProto() };

    public static NetworkBaseline ToDomain(this Schema.NetworkBaseline proto) =>
        new(
            proto.Stamp.ToDomain(),
            proto.State?.ToDomain() ?? throw new InvalidDataException("required field 'state' is missing")
        );
}
