using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of service addresses.
internal sealed partial class ScheduleRun
{
    public const string HeldServices = "service addresses";

    private const string RedirectPrefix = "ipvland_udp_";
    private const uint OwnBlockMetric = 4214;
    private const uint ServiceMetric = 4218;

    private IEnumerable<ServicePlan> Services => _model.Networks.SelectMany(n => n.Services);

    /// <summary>Uses the step's number instead of a random one, so that a seed keeps its other choices.</summary>
    private void AddServices(NetworkPlan network, int number)
    {
        if (number % 3 == 0)
            network.Options["discovery"] = "on";
        if (number % 2 == 1)
            network.AddServices(hasServers: HasTraffic, isOneLan: !_schedule.Has(Traits.Racks));
        _recorder.ServiceAddresses.UnionWith(network.Services.Select(s => $"{s.Address}"));
    }

    /// <summary>Returns the holder of each service address for which the faults permit only one.</summary>
    private async Task<Dictionary<ServicePlan, Party>> CheckServices()
    {
        var working = Members.FindAll(_conditions.MustWork);
        var holders = new Dictionary<ServicePlan, Party>();
        foreach (var service in Services)
        {
            var isDecided = IsDecided(service, working);
            await Require("service", Bound.Takeover, async () =>
            {
                var places = FindPlaces(service, working);
                if (!isDecided)
                    return FindRivals(service, places);
                if (!_model.Containers.Exists(c => service.IsReady(c) && working.Exists(h => h.Name == c.Host)))
                    return await CheckVacancy(service, working, places);
                if (places is not [var place])
                    return $"{service} is in the kernel of [{string.Join(", ", places.Select(p => p.Name))}]";
                var holder = (await FindListedHolders(service, place.Host, working)).FirstOrDefault();
                if (holder is null || !service.IsReady(holder) || (place.Container ?? holder) != holder)
                    return $"{place.Name} has {service}, but its host lists '{holder}' as the ready holder";
                var problem = await CheckHolder(service, holder, working);
                if (problem is null)
                    holders[service] = holder;
                return problem;
            });
        }

        Count(HeldServices, holders.Count);
        return holders;
    }

    /// <summary>
    /// Whether the working hosts must agree. Any other host that had a member must be off the LAN, because it may keep
    /// the address. A takeover also needs a second host that replies.
    /// </summary>
    private bool IsDecided(ServicePlan service, List<FaultyHost> working) =>
        working.Count > 1
        && working.TrueForAll(a => working.TrueForAll(b => _conditions.AreConnected(a, b)))
        && _model
            .Containers.Concat(_model.Ended)
            .Where(service.IsReady)
            .All(c => working.Exists(h => h.Name == c.Host) || !_conditions.CarryPackets(c.Host, c.Host));

    /// <summary>Returns the namespaces on these hosts that have the address.</summary>
    private List<Place> FindPlaces(ServicePlan service, List<FaultyHost> hosts) =>
        [
            .. from host in hosts
            from container in FindOwnContainers(host).Prepend(null)
            let place = new Place(host, container)
            where ReadAddressesIfPresent(place.Space).Contains($"{service.Address}")
            select place,
        ];

    private string? FindRivals(ServicePlan service, List<Place> places) =>
        (
            from one in places
            from other in places
            where one != other && _conditions.AreConnected(one.Host, other.Host)
            select $"{service} is in the kernel of both {one.Name} and {other.Name}"
        ).FirstOrDefault();

    /// <summary>Returns the holders that a host lists on the working hosts.</summary>
    private async Task<List<Party?>> FindListedHolders(
        ServicePlan service,
        FaultyHost host,
        List<FaultyHost> working
    ) =>
        [
            .. from endpoint in await Get<IReadOnlyList<EndpointSummary>>(host, "v1/directory/endpoints")
            where endpoint.ServiceAddresses.Contains($"{service.Address}")
            where working.Exists(h => h.Name == endpoint.Host)
            select _model.Containers.Find(c => (c.Host, c.Name) == (endpoint.Host, endpoint.Name)),
        ];

    private async Task<string?> CheckVacancy(ServicePlan service, List<FaultyHost> working, List<Place> places)
    {
        if (places.Count > 0)
            return $"{places[0].Name} has {service}, which has no ready member";
        foreach (var host in working.Where(_ => working.Count == Members.Count))
        {
            if (!(await host.Ctl.Status()).Conditions.Any(c => IsVacancyOf(service, $"{c.Code}: {c.Text}")))
                return $"{host.Name} does not report that {service} has no holder";
            if ((await ReadRoutes(host, service)).FirstOrDefault() is { } route)
                return $"{host.Name} has the route '{route}', but {service} has no holder";
        }

        return null;
    }

    /// <summary>Every host must list the holder. In a routed network, it must also have a route to it.</summary>
    private async Task<string?> CheckHolder(ServicePlan service, Party holder, List<FaultyHost> working)
    {
        foreach (var host in working)
        {
            var listed = await FindListedHolders(service, host, working);
            if (!listed.SequenceEqual([holder]))
                return $"{holder} has {service}, but {host.Name} lists [{string.Join(", ", listed)}]";
            var routes = (await ReadRoutes(host, service)).FindAll(r => r.Metric is OwnBlockMetric or ServiceMetric);
            var isCorrect =
                !service.IsRouted ? routes.Count == 0
                : host.Name == holder.Host ? routes is [{ Type: "unreachable", Metric: OwnBlockMetric }]
                : routes is [{ Type: "unicast", Metric: ServiceMetric } route] && await LeadsTo(route, holder.Host);
            if (!isCorrect)
                return $"{holder} has {service}, but {host.Name} has the routes [{string.Join(", ", routes)}]";
        }

        return null;

        // Only packets can show where a tunnel leads.
        async Task<bool> LeadsTo(Route route, string host) =>
            _hasUsedTunnels
            || (await working.Single(h => h.Name == host).Lab.Namespace.Snapshot())
                .Links.SelectMany(link => link.Addresses)
                .Any(a => a.Text.Split('/')[0] == $"{Recorder.ParseRoute(route)?.Via}");
    }

    private static async Task<List<Route>> ReadRoutes(FaultyHost host, ServicePlan service) =>
        [.. (await host.Lab.Namespace.Snapshot()).OurRoutes.Where(r => r.Destination == $"{service.Address}")];

    /// <summary>A holder without NAT has a table that redirects UDP. In L3S mode, its host has one too.</summary>
    private async Task<string?> CheckRedirects()
    {
        var expected = (
            from service in Services
            where !service.IsOnHost
            from place in FindPlaces(service, Members)
            where place.Container is not null
            from table in service.Network.Mode == "l3s" ? [place, place with { Container = null }] : new[] { place }
            select table
        ).ToList();
        foreach (var host in Members)
        {
            var candidates = FindOwnContainers(host).Where(c => Services.Any(s => !s.IsOnHost && s.IsReady(c)));
            foreach (var place in candidates.Prepend(null).Select(container => new Place(host, container)))
            {
                var tables = await ReadRedirects(place.Space);
                if (expected.Count(p => p == place) is var count && tables.Count != count)
                    return $"{place.Name} has the tables [{string.Join(", ", tables)}] instead of {count}";
            }
        }

        return null;
    }

    private static async Task<List<string>> ReadRedirects(string space) =>
        [
            .. (await Shell.Run("nsenter", [$"--net={space}", "nft", "list", "tables"]))
                .EnsureSuccess()
                .Out.Split('\n')
                .Where(line => line.Contains(RedirectPrefix, StringComparison.Ordinal)),
        ];

    private async Task<string?> FindServiceRemnant(FaultyHost host) =>
        ReadAddressesIfPresent(host.Lab.Namespace.Path)
            .Intersect(_recorder.ServiceAddresses)
            .Concat(await ReadRedirects(host.Lab.Namespace.Path))
            .Select(remnant => $"{host.Name} still has {remnant}")
            .FirstOrDefault();

    /// <summary>Whether a warning is about a service address without a ready member, and therefore correct.</summary>
    private bool IsTrueVacancy(string complaint) =>
        complaint.StartsWith("service-address-", StringComparison.Ordinal)
        && !complaint.StartsWith("service-address-contested", StringComparison.Ordinal)
        && !Services.Any(s => Mentions(complaint, s) && _model.Containers.Exists(s.IsReady));

    private static bool IsVacancyOf(ServicePlan service, string complaint) =>
        complaint.StartsWith("service-address-vacant", StringComparison.Ordinal) && Mentions(complaint, service);

    private static bool Mentions(string text, ServicePlan service) =>
        text.Contains($" {service.Address} ", StringComparison.Ordinal)
        || text.Contains($" {service.Address}:", StringComparison.Ordinal);

    /// <summary>The namespace of a container, or of the host if there is none.</summary>
    private sealed record Place(FaultyHost Host, Party? Container)
    {
        public string Name => Container?.ToString() ?? Host.Name;

        public string Space => Container?.Space ?? Host.Lab.Namespace.Path;
    }
}
