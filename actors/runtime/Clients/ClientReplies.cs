using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps node replies to the client protocol.</summary>
internal static class ClientReplies
{
    /// <summary>
    /// The maximum total length of a node's problem texts, which could otherwise exceed the message size.
    /// </summary>
    private const int MaxProblemsLength = 32_000;

    /// <summary>Maps Busy to NotReady, the only code on which older clients retry.</summary>
    private static string ToClientCode(Refusal reason) =>
        reason.Code == RefusalCodes.Busy ? RefusalCodes.NotReady : reason.Code;

    public static Wire.Reply Refused(Refusal reason) => ToProto(new Refused(reason));

    public static Wire.Reply ToProto(NetworkReply reply) =>
        new()
        {
            Named = new() { Id = reply.Network.Value, Name = reply.Name },
        };

    public static Wire.Reply ToProto(EndpointReply reply, ReadModels models) =>
        new() { Endpoint = ToProto(reply.Endpoint, models) };

    public static Wire.Reply ToProto(WatchReply reply, NodeContext node)
    {
        var update = new Wire.News
        {
            Host = node.HostName,
            HostId = node.Host.ToString(),
            Events = { reply.Events.Select(ToProto) },
            State = { reply.State.Select(c => ToProto(c.Kind, c.Key, c.Value, node.ReadModels)) },
            EventsReset = reply.EventsReset,
            StateReset = reply.StateReset,
            More = reply.More,
            Last = reply.IsLast,
        };
        if (reply.EventsMark is not null)
            update.EventsMark = reply.EventsMark;
        if (reply.StateMark is not null)
            update.StateMark = reply.StateMark;
        return new() { News = update };
    }

    /// <summary>
    /// Drops the JSON of an event that is too large for a message, so that the watcher can get past it.
    /// </summary>
    public static Wire.Reply StripEventJson(Wire.Reply reply)
    {
        foreach (var entry in reply.News?.Events ?? [])
            entry.Json = "";
        return reply;
    }

    /// <param name="view">The item, or null if it was removed.</param>
    public static Wire.Item ToProto(StateItemKind kind, string key, StateItem? view, ReadModels models)
    {
        var item = new Wire.Item { Kind = (uint)kind, Key = key };
        switch (view)
        {
            case NodeStateItem n:
                item.Node = ToProto(n);
                break;
            case HostStateItem h:
                item.Host = ToProto(h);
                break;
            case NetworkStateItem n:
                item.Network = ToProto(n);
                break;
            case BlockStateItem b:
                item.Block = ToProto(b);
                break;
            case EndpointStateItem e:
                item.Endpoint = ToProto(e, models);
                break;
            case RouteStateItem r:
                item.Route = ToProto(r);
                break;
            default:
                break;
        }

        return item;
    }

    public static Wire.Node ToProto(NodeStateItem n)
    {
        var (problems, size) = (new List<string>(), 0);
        foreach (var problem in n.Problems)
        {
            size += problem.Length;
            if (size > MaxProblemsLength)
                break;
            problems.Add(problem);
        }

        return new()
        {
            Name = n.Name,
            Id = n.Id.ToString(),
            Incarnation = n.Incarnation,
            State = n.State,
            Problems = { problems },
        };
    }

    public static Wire.Network ToProto(NetworkStateItem n) =>
        new()
        {
            Id = n.Id.Value,
            Name = n.Name,
            DisplayName = n.DisplayName == n.Name ? "" : n.DisplayName,
            Mode = n.Mode,
            Parent = n.Parent,
            Subnets = { n.Subnets.Select(s => s.ToString()) },
            Endpoints = n.Endpoints,
            State = n.State,
            Reason = n.Reason,
        };

    /// <summary>Maps an endpoint together with the findings of the last kernel scan.</summary>
    public static Wire.Endpoint ToProto(EndpointStateItem item, ReadModels models)
    {
        var endpoint = ToProto(item.State, models);
        (endpoint.State, endpoint.Reason, endpoint.Differences) = (item.DisplayState, item.Reason, item.Differences);
        return endpoint;
    }

    public static Wire.Endpoint ToProto(EndpointState e, ReadModels models) =>
        new()
        {
            Id = e.Endpoint.Value,
            Name = e.Name,
            NetworkId = e.Network.Value,
            Network = StateItems.GetNetworkName(e.Network, models),
            Addresses = { e.AllAddresses.Select(a => a.ToString()) },
            Interface = e.Interface.Value ?? "",
            Netns = e.Sandbox?.Path ?? "",
            State = StateItems.FormatEnum(e.Stage),
            Reason = e.Reason,
            CreatedMs = e.Created.ToUnixTimeMilliseconds(),
            Routes = { StateItems.GetRoutes(e, models).Select(r => r.ToString()) },
            Names = ClientDirectory.ToProto(e.Names),
            Lease = ClientLeases.ToProto(StateItems.GetLease(e, models)),
        };

    public static Wire.Subnet ToProto(SubnetSpec s) =>
        new()
        {
            Prefix = s.Prefix.ToString(),
            Gateway = s.Gateway?.ToString() ?? "",
            IpRange = s.Range?.ToString() ?? "",
            AuxAddresses = { s.Reserved.Select(r => new Wire.Pair { Key = r.Key, Value = r.Value.ToString() }) },
            DefaultPool = s.IsDefault,
        };

    public static IEnumerable<Wire.Pair> ToPairs(IEnumerable<KeyValuePair<string, string>> pairs) =>
        pairs.Select(p => new Wire.Pair { Key = p.Key, Value = p.Value });

    /// <summary>Reduces an Akka address to host:port, the form that clients connect to.</summary>
    public static string ToHostPort(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    public static Wire.Reply ToProto(Refused refused) =>
        new()
        {
            Refused = new()
            {
                Reasons = { refused.Reasons.Select(r => new Wire.Reason { Code = ToClientCode(r), Text = r.Text }) },
            },
        };

    private static Wire.Host ToProto(HostStateItem h) =>
        new()
        {
            Name = h.Name,
            Id = h.Id?.ToString() ?? "",
            Address = ToHostPort(h.Address),
            Status = h.Status,
            Reachable = h.Reachable,
            Registry = h.Registry,
            Blocks = h.Blocks,
            Routes = h.Routes,
            CopyOf = ToHostPort(h.CopyOf),
            State = h.State,
            Why = h.Reason,
        };

    private static Wire.Block ToProto(BlockStateItem b)
    {
        var block = new Wire.Block
        {
            NetworkId = b.Network.Value,
            Network = b.NetworkName,
            Prefix = b.Block.ToString(),
            HostId = b.Host.ToString(),
            Host = b.HostName,
            Epoch = b.Epoch,
        };
        if (b.Used is { } used)
            block.Used = used;
        return block;
    }

    private static Wire.Route ToProto(RouteStateItem r) =>
        new()
        {
            Prefix = r.Prefix.ToString(),
            NetworkId = r.Network.Value,
            Network = r.NetworkName,
            HostId = r.Host.ToString(),
            Host = r.HostName,
            NextHop = r.NextHop,
            Device = r.Device,
            State = r.State,
            Kernel = r.Kernel,
            Reason = r.Reason,
        };

    private static Wire.Event ToProto(JournalChange c) =>
        new()
        {
            Cursor = c.Cursor,
            AtMs = c.At.ToUnixTimeMilliseconds(),
            By = c.By.ToString(),
            PersistenceId = c.PersistenceId,
            SequenceNr = c.SequenceNr,
            Name = c.Name,
            Text = c.Text,
            Json = c.Json,
            NetworkId = c.Network?.Value ?? "",
            EndpointId = c.Endpoint?.Value ?? "",
            AskedBy = c.Caller,
        };
}

internal static class ClientLeases
{
    public static Wire.Lease? ToProto(Lease? lease) =>
        lease is null
            ? null
            : new()
            {
                State = LeaseSchedule.Describe(lease, TimeProvider.System.GetUtcNow()),
                Reason = lease.Loss ?? "",
                Server = lease.Term.Server.ToString(),
                ClientId = lease.Client.ClientId,
                HostName = lease.Client.HostName,
                RenewsMs = lease.Term.RenewAt.ToUnixTimeMilliseconds(),
                ExpiresMs = lease.Term.ExpiresAt.ToUnixTimeMilliseconds(),
                DnsServers = { lease.Options.DnsServers.Select(a => a.ToString()) },
                SearchDomains = { lease.Options.SearchDomains },
            };
}
