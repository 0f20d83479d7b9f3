using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Client.Messages;

/// <summary>Converts public request types to wire messages. Mapperly generates the partial method.</summary>
[Mapper(AllowNullPropertyAssignment = false, AutoUserMappings = false)]
internal static partial class ToWire
{
    public static Wire.CreateNetwork Convert(CreateNetwork network) =>
        new()
        {
            Name = network.Name,
            Subnets = { network.Subnets },
            Gateways = { network.Gateways },
            IpRanges = { network.IpRanges },
            AuxAddresses = { ToPairs(network.AuxAddresses) },
            Internal = network.Internal,
            NoIpv4 = !network.Ipv4,
            Options = { ToPairs(network.Options) },
            Labels = { ToPairs(network.Labels) },
            Key = network.Key,
        };

    public static Wire.Request Convert(JoinEndpoint endpoint)
    {
        var request = new Wire.Request
        {
            JoinEndpoint = CopyFields(endpoint),
            Needs = endpoint.Addresses.Count > 0 ? ClientProtocol.AddressesLevel : 0,
        };
        if (endpoint.DefaultRoute is not null)
            request.Needs = ClientProtocol.DefaultRouteLevel;
        if ((endpoint.IngressRate, endpoint.IngressBurst, endpoint.EgressRate, endpoint.EgressBurst) != (0, 0, 0, 0))
            request.Needs = ClientProtocol.BandwidthLevel;
        if (endpoint.Aliases.Count > 0)
            request.Needs = ClientProtocol.AliasesLevel;
        if (endpoint.Publish.Count > 0)
            request.Needs = ClientProtocol.PublishLevel;

        return request;
    }

    public static Wire.Request Convert(FollowFrom from, TimeSpan wait)
    {
        var follow = new Wire.Follow
        {
            Network = from.Network,
            Endpoint = from.Endpoint,
            Kinds = { from.Kinds.Select(k => (uint)k) },
            WaitMs = (uint)wait.TotalMilliseconds,
        };
        if (from.Events is not null)
            follow.Events = from.Events;
        if (from.State is not null)
            follow.State = from.State;
        if (from.Since is { } since)
            follow.SinceMs = since.ToUnixTimeMilliseconds();
        if (from.Until is { } until)
            follow.UntilMs = until.ToUnixTimeMilliseconds();
        return new()
        {
            Follow = follow,
            Needs = follow.HasSinceMs || follow.HasUntilMs ? ClientProtocol.TimeRangeLevel : 0,
        };
    }

    private static partial Wire.JoinEndpoint CopyFields(JoinEndpoint endpoint);

    private static IEnumerable<Wire.Pair> ToPairs(IReadOnlyDictionary<string, string> pairs) =>
        pairs.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => new Wire.Pair { Key = p.Key, Value = p.Value });
}
