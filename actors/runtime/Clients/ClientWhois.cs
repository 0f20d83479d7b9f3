using IpvlanActors.Runtime.Directory;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps the result of <c>whois</c> to the client protocol.</summary>
internal static class ClientWhois
{
    public static Wire.Reply ToProto(WhoisResult result) =>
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
