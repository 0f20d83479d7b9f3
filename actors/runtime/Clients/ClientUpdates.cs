using IpvlanActors.Runtime.Commands;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps the client protocol's messages about network updates.</summary>
internal static class ClientUpdates
{
    public static Wire.Reply ToProto(NetworkUpdatedReply reply) =>
        new()
        {
            NetworkUpdated = new()
            {
                Network = new() { Id = reply.Network.Value, Name = reply.Name },
                Revision = reply.Revision,
                Changes = { reply.Changes.Select(ToChange) },
                Warnings = { reply.Warnings },
            },
        };

    public static Wire.Reply ToProto(NetworkHostsReply reply) =>
        new() { NetworkHosts = new() { Hosts = { reply.Hosts.Select(ToHost) } } };

    public static Wire.NetworkChange ToChange(SpecChange change)
    {
        var proto = new Wire.NetworkChange { Subject = change.Subject, Effect = SpecChange.GetName(change.Effect) };
        if (change.Before is { } before)
            proto.Before = before;
        if (change.After is { } after)
            proto.After = after;
        return proto;
    }

    private static Wire.NetworkHost ToHost(NetworkOnHost host)
    {
        var proto = new Wire.NetworkHost
        {
            Host = host.Host,
            State = host.State,
            Reason = host.Reason,
            Parent = host.Parent,
        };
        if (host is { Endpoints: { } endpoints, Revision: { } revision })
            (proto.Endpoints, proto.Revision) = (endpoints, revision);
        return proto;
    }
}
