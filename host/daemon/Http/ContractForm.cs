using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Maps read models to contract types, for both lists and the event stream.</summary>
internal static class ContractForm
{
    public static NetworkSummary Of(NetworkShown n) =>
        new(n.Id.Value, n.Name, n.Mode, n.Parent, [.. n.Subnets.Select(s => s.ToString())], n.Endpoints, n.State)
        {
            Reason = n.Reason,
            ParentKind = n.ParentKind,
            Labels = n.Labels,
        };

    public static BlockDetail Of(BlockShown b) =>
        new(b.Block.ToString(), b.HostName, b.Host.ToString(), b.Epoch, b.Used)
        {
            Network = b.NetworkName,
            NetworkId = b.Network.Value,
        };

    public static EndpointSummary Of(EndpointShown e) =>
        new(
            e.State.Endpoint.Value,
            e.State.Name,
            e.NetworkName,
            [.. e.State.Addresses.Select(a => a.ToString())],
            e.Word,
            e.State.Sandbox?.Path ?? ""
        )
        {
            NetworkId = e.State.Network.Value,
            Reason = e.Reason,
        };

    public static RouteDetail Of(RouteShown r) =>
        new(r.Prefix.ToString(), r.NetworkName, r.HostName, r.NextHop, r.Device, r.State, r.Kernel, r.Reason)
        {
            NetworkId = r.Network.Value,
            HostId = r.Host.ToString(),
            Path = r.Path,
        };

    public static MemberDetail Of(HostShown h) =>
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
            h.Why
        );

    public static NodeState Of(NodeShown n) =>
        new(n.Name, n.Id.ToString(), n.Incarnation, n.State, n.Problems) { Conditions = [.. n.Conditions.Select(Of)] };

    public static ConditionDetail Of(HealthCondition c) => new(c.Code, c.Level, c.Text, c.Advice);

    public static JournalMessage Of(JournalChange c)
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
            AskedBy = c.Asker.Length > 0 ? c.Asker : Stamp.Unknown,
        };
    }

    public static StateMessage Of(StateChange change)
    {
        var message = new StateMessage(Showing.Word(change.Kind), change.Key)
        {
            Gone = change.Value is null ? true : null,
        };
        return change.Value switch
        {
            NodeShown n => message with { Node = Of(n) },
            HostShown h => message with { Host = Of(h) },
            NetworkShown n => message with { Network = Of(n) },
            BlockShown b => message with { Block = Of(b) },
            EndpointShown e => message with { Endpoint = Of(e) },
            RouteShown r => message with { Route = Of(r) },
            _ => message,
        };
    }
}
