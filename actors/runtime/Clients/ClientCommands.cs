using Google.Protobuf.Collections;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps client protocol requests to node commands.</summary>
internal static class ClientCommands
{
    /// <summary>The maximum number of events or items per reply. More would rarely fit in one message.</summary>
    private const int MaxLimit = 100;

    /// <returns>The command, or null if the request is not a command.</returns>
    public static INodeCommand? FromProto(Wire.Request request) =>
        request.AskCase switch
        {
            Wire.Request.AskOneofCase.CreateNetwork => FromProto(request.CreateNetwork),
            Wire.Request.AskOneofCase.UpdateNetwork => ClientUpdates.FromProto(
                request.UpdateNetwork,
                FromProto(request.UpdateNetwork.Add ?? new()).Request
            ),
            Wire.Request.AskOneofCase.NetworkHosts => new ListNetworkHostsCommand(request.NetworkHosts.Network),
            Wire.Request.AskOneofCase.ApplyNetworks => ClientApply.FromProto(request.ApplyNetworks),
            Wire.Request.AskOneofCase.RemoveNetwork => new RemoveNetworkCommand(request.RemoveNetwork.Network),
            Wire.Request.AskOneofCase.JoinEndpoint => FromProto(request.JoinEndpoint),
            Wire.Request.AskOneofCase.LeaveEndpoint => new LeaveEndpointCommand(request.LeaveEndpoint.Endpoint),
            Wire.Request.AskOneofCase.RemoveEndpoint => new RemoveEndpointCommand(request.RemoveEndpoint.Endpoint),
            Wire.Request.AskOneofCase.RepairEndpoint => new RepairEndpointCommand(request.RepairEndpoint.Endpoint),
            Wire.Request.AskOneofCase.Trace => ClientTraces.FromProto(request.Trace),
            _ => null,
        };

    /// <summary>
    /// Maps a watch request. A request for events "from now" does not wait, so that the client gets a cursor
    /// immediately. Without a cursor, a lost reply would make it miss events.
    /// </summary>
    public static WatchCommand FromProto(Wire.Follow f) =>
        new()
        {
            Events = f.HasEvents ? f.Events : null,
            State = f.HasState ? f.State : null,
            Network = f.Network,
            Endpoint = f.Endpoint,
            Range = new(
                f.HasSinceMs ? FromWire.ToTimestamp(f.SinceMs) : null,
                f.HasUntilMs ? FromWire.ToTimestamp(f.UntilMs) : null
            ),
            Kinds = [.. f.Kinds.Where(k => k <= byte.MaxValue).Select(k => (StateItemKind)k).Distinct()],
            Limit = f.Limit is > 0 and < MaxLimit ? (int)f.Limit : MaxLimit,
            Wait =
                f.HasEvents && f.Events == WatchCommand.Now
                    ? TimeSpan.Zero
                    : TimeSpan.FromMilliseconds(Math.Min(f.WaitMs, WatchCommand.MaxWait.TotalMilliseconds)),
        };

    public static CreateNetworkCommand FromProto(Wire.CreateNetwork n) =>
        new(
            new()
            {
                Name = n.Name,
                Subnets = [.. n.Subnets],
                Gateways = [.. n.Gateways],
                Ranges = [.. n.IpRanges],
                AuxAddresses = [.. n.AuxAddresses.Select(p => KeyValuePair.Create(p.Key, p.Value))],
                Internal = n.Internal,
                Ipv4 = !n.NoIpv4,
                Options = ToSortedDictionary(n.Options),
                Labels = ToSortedDictionary(n.Labels),
            }
        )
        {
            Key = NullIfEmpty(n.Key),
        };

    private static JoinEndpointCommand FromProto(Wire.JoinEndpoint e) =>
        new(
            e.Network,
            e.Netns,
            NullIfEmpty(e.Name),
            NullIfEmpty(e.Ip),
            NullIfEmpty(e.Ip6),
            e.Interface.Length > 0 ? e.Interface : "eth0"
        )
        {
            Addresses = [.. e.Addresses],
            Publish = [.. e.Publish],
            Names = new() { Aliases = [.. e.Aliases] },
            Spec = new()
            {
                BringsDefault = e.HasDefaultRoute ? e.DefaultRoute : null,
                Bandwidth = Bandwidth.Create(e.IngressRate, e.IngressBurst, e.EgressRate, e.EgressBurst),
            },
            Key = NullIfEmpty(e.Key),
        };

    private static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;

    /// <summary>Builds a sorted dictionary. The last value wins for duplicate keys.</summary>
    private static ImmutableSortedDictionary<string, string> ToSortedDictionary(RepeatedField<Wire.Pair> pairs) =>
        ImmutableSortedDictionary<string, string>
            .Empty.WithComparers(StringComparer.Ordinal)
            .SetItems(pairs.Select(p => KeyValuePair.Create(p.Key, p.Value)));
}
