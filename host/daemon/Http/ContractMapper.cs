using System.Text.Json;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Maps read models to contract types, for both lists and the event stream.</summary>
internal static class ContractMapper
{
    public static NetworkSummary Map(NetworkStateItem n) =>
        new(n.Id.Value, n.Name, n.Mode, n.Parent, [.. n.Subnets.Select(s => s.ToString())], n.Endpoints, n.State)
        {
            Reason = n.Reason,
            DisplayName = n.DisplayName,
            ParentKind = n.ParentKind,
            Labels = n.Labels,
        };

    public static BlockDetail Map(BlockStateItem b) =>
        new(b.Block.ToString(), b.HostName, b.Host.ToString(), b.Epoch, b.Used)
        {
            Network = b.NetworkName,
            NetworkId = b.Network.Value,
        };

    public static EndpointSummary Map(EndpointStateItem e) =>
        new(
            e.State.Endpoint.Value,
            e.State.Name,
            e.NetworkName,
            [.. e.State.AllAddresses.Select(a => a.ToString())],
            e.DisplayState,
            e.State.Sandbox?.Path ?? ""
        )
        {
            NetworkId = e.State.Network.Value,
            Reason = e.Reason,
            Differences = e.Differences,
            DisplayName = e.DisplayName,
            NetworkDisplayName = e.NetworkDisplayName,
            Names = NamesMapper.Map(e.State.Names),
        };

    public static RouteDetail Map(RouteStateItem r) =>
        new(r.Prefix.ToString(), r.NetworkName, r.HostName, r.NextHop, r.Device, r.State, r.Kernel, r.Reason)
        {
            NetworkId = r.Network.Value,
            HostId = r.Host.ToString(),
            Path = r.Path,
        };

    public static MemberDetail Map(HostStateItem h) =>
        new(
            h.Name,
            h.Id?.ToString() ?? "",
            h.Address,
            h.Status,
            h.Reachable,
            h.Registry,
            h.Blocks,
            h.Routes,
            h.CopyOf,
            h.State,
            h.Reason
        );

    public static NodeState Map(NodeStateItem n) =>
        new(n.Name, n.Id.ToString(), n.Incarnation, n.State, n.Problems) { Conditions = [.. n.Conditions.Select(Map)] };

    public static ConditionDetail Map(HealthCondition c) => new(c.Code, c.Level, c.Text, c.Advice);

    public static JournalMessage Map(JournalChange c)
    {
        using var data = JsonDocument.Parse(c.Json);
        return new(
            c.Cursor,
            c.At,
            c.By.ToString(),
            c.PersistenceId,
            c.SequenceNr,
            c.Name,
            c.Text,
            data.RootElement.Clone()
        )
        {
            NetworkId = c.Network?.Value,
            EndpointId = c.Endpoint?.Value,
            AskedBy = c.Caller.Length > 0 ? c.Caller : Stamp.Unknown,
        };
    }

    public static StateMessage Map(StateChange change)
    {
        var message = new StateMessage(StateItems.FormatEnum(change.Kind), change.Key)
        {
            Gone = change.Value is null ? true : null,
        };
        return change.Value switch
        {
            NodeStateItem n => message with { Node = Map(n) },
            HostStateItem h => message with { Host = Map(h) },
            NetworkStateItem n => message with { Network = Map(n) },
            BlockStateItem b => message with { Block = Map(b) },
            EndpointStateItem e => message with { Endpoint = Map(e) },
            RouteStateItem r => message with { Route = Map(r) },
            _ => message,
        };
    }
}
