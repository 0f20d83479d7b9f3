namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps searches of a host's journal to and from protobuf.</summary>
internal static class WhoisMapping
{
    public static Wire.WhoisQuery ToProto(WhoisQuery m)
    {
        var proto = new Wire.WhoisQuery { Text = m.Search.Text, Limit = m.Search.Limit };
        if (m.Search.At is { } at)
            proto.AtMs = at.ToMilliseconds();
        return proto;
    }

    public static WhoisQuery ToDomain(Wire.WhoisQuery p) =>
        new(new EndpointSearch(p.Text, p.HasAtMs ? p.AtMs.ToTime() : null, p.Limit));

    public static Wire.WhoisReply ToProto(WhoisReply m)
    {
        var proto = new Wire.WhoisReply
        {
            Records = { m.Matches.Records.Select(ToProto) },
            HasMore = m.Matches.HasMore,
            HasUnreadable = m.Matches.HasUnreadable,
        };
        if (m.Matches.CompactedUntil is { } until)
            proto.CompactedUntilMs = until.ToMilliseconds();
        return proto;
    }

    public static WhoisReply ToDomain(Wire.WhoisReply p) =>
        new(
            new EndpointMatches([.. p.Records.Select(ToDomain)])
            {
                HasMore = p.HasMore,
                CompactedUntil = p.HasCompactedUntilMs ? p.CompactedUntilMs.ToTime() : null,
                HasUnreadable = p.HasUnreadable,
            }
        );

    private static Wire.EndpointRecord ToProto(EndpointRecord m)
    {
        var proto = new Wire.EndpointRecord
        {
            Endpoint = m.Endpoint.Value,
            Network = m.Network.ToBytes(),
            EndpointName = m.EndpointName,
            Addresses = { m.Addresses.Select(a => a.ToBytes()) },
            FromMs = m.From.ToMilliseconds(),
            RequestedBy = m.RequestedBy,
            Name = m.Name,
            Runtime = m.Runtime,
            ContainerId = m.ContainerId,
            RuntimeNetwork = m.RuntimeNetwork,
            NetworkName = m.NetworkName,
            State = m.State,
            EndedBy = m.EndedBy,
        };
        if (m.Until is { } until)
            proto.UntilMs = until.ToMilliseconds();
        return proto;
    }

    private static EndpointRecord ToDomain(Wire.EndpointRecord p) =>
        new(
            EndpointId.Parse(p.Endpoint),
            p.Network.ToNetworkId(),
            p.EndpointName,
            [.. p.Addresses.Select(a => a.ToIp())],
            p.FromMs.ToTime(),
            p.RequestedBy
        )
        {
            Name = p.Name,
            Runtime = p.Runtime,
            ContainerId = p.ContainerId,
            RuntimeNetwork = p.RuntimeNetwork,
            NetworkName = p.NetworkName,
            State = p.State,
            Until = p.HasUntilMs ? p.UntilMs.ToTime() : null,
            EndedBy = p.EndedBy,
        };
}
