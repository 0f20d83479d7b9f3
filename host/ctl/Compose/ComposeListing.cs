namespace IpvlanActors.Ctl.Compose;

/// <summary>The table of <c>ipvlanctl compose ps</c>.</summary>
internal static class ComposeListing
{
    /// <param name="running">The project's endpoints on all hosts.</param>
    /// <param name="names">The services to list, or none for all.</param>
    public static Table Build(
        ServicePlacement placement,
        StartOrder order,
        IReadOnlyList<EndpointSummary> running,
        List<string> names
    )
    {
        var containers =
            from endpoint in running
            group endpoint by (endpoint.Host, endpoint.Names.Container) into endpoints
            let first = endpoints.First()
            select new[]
            {
                first.Names.Service,
                first.Host,
                first.Names.Container,
                placement.IsMisplaced(first.Names.Service, first.Host)
                    ? "misplaced"
                    : GetState(endpoints.FirstOrDefault(e => !e.Ready, first)),
                string.Join(", ", endpoints.SelectMany(e => e.Addresses).Select(a => a.Split('/')[0])),
                string.Join(", ", endpoints.SelectMany(e => e.Ports).Distinct()),
            };
        var absent =
            from service in placement.Project.Services.Values
            from host in placement.GetHosts(service.Name)
            where !running.Any(e => e.Host == host && e.Names.Service == service.Name)
            select new[] { service.Name, host, "", order.IsVisible(service) ? "not running" : "unknown", "", "" };
        var table = new Table("SERVICE", "HOST", "CONTAINER", "STATE", "ADDRESSES", "PORTS");
        foreach (var row in containers.Concat(absent).OrderBy(row => string.Join(' ', row), StringComparer.Ordinal))
        {
            if (names.Count == 0 || names.Contains(row[0]))
                table.Add(row);
        }

        return table;
    }

    private static string GetState(EndpointSummary endpoint) =>
        endpoint switch
        {
            { Stale: true } => "stale",
            { State: "degraded" } => endpoint.State,
            { Health.Length: > 0 } => endpoint.Health,
            _ => "running",
        };
}
