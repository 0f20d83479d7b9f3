using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Directory;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Handles the client protocol's whois request, which every role may send.</summary>
internal static class ClientWhois
{
    public static async Task<Wire.Reply> Handle(Wire.Whois request, NodeContext node)
    {
        var search = new EndpointSearch(
            request.Text,
            request.HasAtMs ? FromWire.ToTimestamp(request.AtMs) : null,
            request.HasLimit ? request.Limit : EndpointSearch.DefaultLimit
        );
        return (await WhoisSearch.Run(node, search)).Match(ToProto, ClientReplies.ToProto);
    }

    private static Wire.Reply ToProto(WhoisResult result) =>
        new()
        {
            Whois = new() { Entries = { result.Entries.Select(ToProto) }, Gaps = { result.Gaps.Select(ToProto) } },
        };

    private static Wire.WhoisGap ToProto(WhoisGap gap) =>
        new()
        {
            Reason = gap.Reason,
            Hosts = { gap.Hosts },
            Text = gap.Text,
        };

    private static Wire.WhoisEntry ToProto(WhoisMatch match)
    {
        var record = match.Record;
        var entry = new Wire.WhoisEntry
        {
            Name = record.Name,
            Addresses = { record.Addresses.Select(a => a.ToString()) },
            Host = match.HostName,
            HostId = match.Host.ToString(),
            Network = record.NetworkName,
            NetworkId = record.Network.Value,
            Endpoint = record.EndpointName,
            EndpointId = record.Endpoint.Value,
            Runtime = record.Runtime,
            RuntimeNetwork = record.RuntimeNetwork,
            ContainerId = record.ContainerId,
            State = record.State,
            FromMs = record.From.ToUnixTimeMilliseconds(),
            RequestedBy = record.RequestedBy,
            EndedBy = record.EndedBy,
        };
        if (record.Until is { } until)
            entry.UntilMs = until.ToUnixTimeMilliseconds();
        return entry;
    }
}
