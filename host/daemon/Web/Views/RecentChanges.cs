using IpvlanActors.Runtime.History;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>Selects the events of 'ipvlanctl events --all-hosts' that concern an operator.</summary>
internal static class RecentChanges
{
    /// <summary>Lists the newest matching events first.</summary>
    public static async Task<EventList> List(
        NodeContext node,
        DateTimeOffset since,
        PageSearch search,
        int limit,
        CancellationToken aborted
    )
    {
        var (rows, gaps, total) = (new Queue<EventRow>(), new List<string>(), 0);
        await foreach (var item in new ClusterEventReader(node, new(new(since, null))).ReadToEnd(aborted))
        {
            if (item.Gap is { } gap)
                gaps.Add(gap.Text);
            var row = Describe(item, node.ReadModels);
            if (row is null || !search.Matches(row.Subject, row.Action, row.Host, row.Text))
                continue;
            rows.Enqueue(row);
            if (++total > limit)
                rows.Dequeue();
        }

        return new(new([.. rows.Reverse()], total), gaps);
    }

    private static EventRow? Describe(ClusterEvent item, IClusterModels models)
    {
        if (item.Event is not { } change)
            return null;
        var network = change.Network is { } id ? NetworkNames.FindDisplayName(id, models) ?? id.Short : "";
        var (subject, action) = change.Name switch
        {
            nameof(EndpointCreated) => (change.EndpointName, $"added to {network}"),
            nameof(EndpointJoinFailed) => (change.EndpointName, $"failed to join {network}"),
            nameof(EndpointLeft) => (change.EndpointName, $"left {network}"),
            nameof(EndpointRemoved) => (change.EndpointName, $"removed from {network}"),
            nameof(ServiceAddressTaken) => (change.EndpointName, "took a service address"),
            nameof(NetworkCreated) => (network, "network created"),
            nameof(NetworkUpdated) => (network, "network updated"),
            nameof(NetworkRemoved) => (network, "network removed"),
            nameof(PolicyChanged) => ("", "policy changed"),
            nameof(HostRegistered) => ("", "host registered"),
            nameof(HostForgotten) => ("", "host removed"),
            "HostUnreachable" => ("", "host unreachable"),
            _ => ("", null),
        };
        return action is null ? null : new(change.At, item.Source, subject, action, change.Text, change.Caller);
    }
}
