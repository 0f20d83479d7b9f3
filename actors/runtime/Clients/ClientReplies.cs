using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Tracing;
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

    private const int MaxPendingHosts = 100;

    /// <summary>Maps Busy to NotReady, on which the client retries.</summary>
    private static string ToClientCode(Refusal reason) =>
        reason.Code == RefusalCodes.Busy ? RefusalCodes.NotReady : reason.Code;

    public static Wire.Reply Refused(Refusal reason) => ToProto(new Refused(reason));

    /// <summary>Explains why a request cannot reach a host: it is unreachable, or its removal is recorded.</summary>
    public static Refusal HostAbsent(HostId host, NodeContext node)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        return catalogue.Tombstones.HostRemovals.ContainsKey(host) && !catalogue.Hosts.ContainsKey(host)
            ? new(
                RefusalCodes.HostUnknown,
                $"host {host} is no longer in the cluster. List hosts with 'ipvlanctl cluster status'."
            )
            : new(
                RefusalCodes.HostUnreachable,
                $"host {catalogue.HostName(host)} is unreachable from {node.HostName}. Check 'ipvlanctl cluster "
                    + "status', and retry when it is reachable."
            );
    }

    public static Wire.Reply ToProto(NetworkReply reply) =>
        new()
        {
            Named = new() { Id = reply.Network.Value, Name = reply.Name },
        };

    public static Wire.Reply ToProto(NetworkUpdatedReply reply) =>
        new()
        {
            NetworkUpdated = new()
            {
                Network = new() { Id = reply.Network.Value, Name = reply.Name },
                Revision = reply.Revision,
                Changes = { reply.Changes.Select(ClientMapper.ToProto) },
                Warnings = { reply.Warnings },
                PendingHosts = { ToProto(reply.PendingHosts) },
            },
        };

    public static IEnumerable<Wire.PendingHost> ToProto(IEnumerable<PendingHost> hosts) =>
        hosts.Take(MaxPendingHosts).Select(ClientMapper.ToProto);

    public static Wire.Reply ToProto(NetworkHostsReply reply) =>
        new() { NetworkHosts = new() { Hosts = { reply.Hosts.Select(ClientMapper.ToProto) } } };

    public static Wire.Reply ToProto(ApplyPlan plan, bool isDryRun)
    {
        var networks = plan.Steps.Select(step => new Wire.AppliedNetwork
        {
            Name = step.Spec.Name,
            Id = isDryRun && step.Action == ApplyAction.Create ? "" : step.Network.Value,
            Action = StateItems.FormatEnum(step.Action),
            Changes = { step.Changes.Select(ClientMapper.ToProto) },
        });
        var reply = new Wire.Reply
        {
            Applied = new()
            {
                Networks = { networks },
                Kept = plan.Kept,
                Warnings = { plan.Warnings },
                PendingHosts = { ToProto(plan.PendingHosts) },
            },
        };
        if (reply.CalculateSize() <= ClientProtocol.MaxBytes)
            return reply;

        // The changes may already have been made, so a shorter reply is better than a refusal.
        reply.Applied.ChangesOmitted = true;
        foreach (var network in reply.Applied.Networks)
            network.Changes.Clear();
        return reply;
    }

    public static Wire.Reply ToProto(EndpointReply reply, IContainerModels models)
    {
        var row = EndpointListBuilder.GetJournaledSummary(reply.Endpoint, models);
        return new() { Endpoint = ClientMapper.ToProto(row, reply.Endpoint, models) };
    }

    public static Wire.Reply ToProto(TraceReport report) => new() { Trace = ClientMapper.ToProto(report) };

    public static Wire.Reply ToProto(WhoisReport report) => new() { Whois = ClientMapper.ToProto(report) };

    public static Wire.Reply ToProto(WatchReply reply, NodeContext node)
    {
        var update = new Wire.News
        {
            Host = node.HostName,
            HostId = node.Host.ToString(),
            Events = { reply.Events.Select(ClientMapper.ToProto) },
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
    public static Wire.Item ToProto(StateItemKind kind, string key, StateItem? view, IClusterModels models)
    {
        Wire.Item item = view?.Row switch
        {
            NodeState row => new() { Node = ToProto(row) },
            MemberDetail row => new() { Host = ClientMapper.ToProto(row) },
            NetworkSummary row => new() { Network = ClientMapper.ToProto(row) },
            BlockDetail row => new() { Block = ClientMapper.ToProto(row) },
            EndpointSummary row when kind == StateItemKind.ClusterEndpoint => new()
            {
                ClusterEndpoint = ClientMapper.ToDirectoryEndpoint(row),
            },
            RuleDetail row => new() { Rule = ClientMapper.ToProto(row) },
            DirectoryHost row => new() { DirectoryHost = ClientMapper.ToProto(row) },
            EndpointSummary row => new() { Endpoint = ClientMapper.ToProto(row, view.Endpoint!, models) },
            RouteDetail row => new() { Route = ClientMapper.ToProto(row) },
            _ => new(),
        };
        (item.Kind, item.Key) = ((uint)kind, key);
        return item;
    }

    public static Wire.Node ToProto(NodeState node)
    {
        var length = 0;
        var problems = node.Problems.TakeWhile(p => (length += p.Length) <= MaxProblemsLength);
        return ClientMapper.ToProto(node with { Problems = [.. problems] });
    }

    public static Wire.Subnet ToProto(SubnetSpec s) =>
        new()
        {
            Prefix = s.Prefix.ToString(),
            Gateway = s.Gateway?.ToString() ?? "",
            IpRange = s.Range?.ToString() ?? "",
            AuxAddresses = { s.AuxAddresses.Select(r => new Wire.Pair { Key = r.Key, Value = r.Value.ToString() }) },
            DefaultPool = s.IsDefault,
        };

    public static IEnumerable<Wire.Pair> ToPairs(IEnumerable<KeyValuePair<string, string>> pairs) =>
        pairs.Select(p => new Wire.Pair { Key = p.Key, Value = p.Value });

    public static Wire.Reply ToProto(Refused refused) =>
        new()
        {
            Refused = new()
            {
                Reasons = { refused.Reasons.Select(r => new Wire.Reason { Code = ToClientCode(r), Text = r.Text }) },
            },
        };
}
