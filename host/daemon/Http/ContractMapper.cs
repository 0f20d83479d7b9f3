using System.Text.Json;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Maps journal events and state changes to the messages of the event stream.</summary>
internal static class ContractMapper
{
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
        return change.Value?.Row switch
        {
            NodeState row => message with { Node = row },
            MemberDetail row => message with { Host = row },
            NetworkSummary row => message with { Network = row },
            BlockDetail row => message with { Block = row },
            EndpointSummary row => message with { Endpoint = row },
            RouteDetail row => message with { Route = row },
            _ => message,
        };
    }
}
