using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Builds the rows that describe endpoints.</summary>
public sealed class EndpointListBuilder(IContainerModels models)
{
    private readonly KernelReport _kernel = models.Kernel.Current;
    private readonly LinkProblemIndex _problems = new(models.Kernel.Current, models.View.Current);

    public static IEnumerable<StateItem> Build(IContainerModels models)
    {
        var builder = new EndpointListBuilder(models);
        return models.View.Current.Endpoints.Values.Select(e => StateItem.From(builder.GetSummary(e), e));
    }

    /// <summary>Describes an endpoint together with the findings of the last kernel scan.</summary>
    public EndpointSummary GetSummary(EndpointState endpoint)
    {
        var row = GetJournaledSummary(endpoint, models) with
        {
            Differences = endpoint.IsJoined ? _kernel.Differences.GetValueOrDefault(endpoint.Endpoint, "") : "",
        };
        return _problems.GetProblem(endpoint) is { Length: > 0 } problem
            ? row with
            {
                State = "degraded",
                Ready = false,
                Reason = problem,
            }
            : row;
    }

    /// <summary>Describes an endpoint in a command's reply, which is more recent than the last kernel scan.</summary>
    public static EndpointSummary GetJournaledSummary(EndpointState endpoint, IContainerModels models)
    {
        var network = StateItems.GetNetworkName(endpoint.Network, models);
        var health = models.DockerContainers.Current?.Health.GetValueOrDefault(endpoint.Endpoint)
            ?? models.PodmanHealth.Current.GetValueOrDefault(endpoint.Endpoint)
            ?? "";
        return new(
            endpoint.Endpoint.Value,
            endpoint.Name,
            network,
            new ValueList<string>(endpoint.AllAddresses.Select(a => a.ToString())),
            StateItems.FormatEnum(endpoint.Stage),
            endpoint.Sandbox?.Path ?? ""
        )
        {
            NetworkId = endpoint.Network.Value,
            Reason = endpoint.Reason,
            Mac = endpoint.Spec.Mac ?? "",
            Health = health,
            Ready = endpoint.IsJoined && DirectoryEntry.IsHealthy(health),
            DisplayName = endpoint.Names.GetDisplayName(endpoint.Name),
            NetworkDisplayName = GetNetworkDisplayName(network, endpoint, models),
            Names = RowMapper.ToRow(endpoint.Names),
            ServiceAddresses = new ValueList<string>(
                endpoint.GetHeldAddresses(models.View.Current.Host.BootId).Select(h => h.Address.ToString())
            ),
            Ports = new ValueList<string>(endpoint.Spec.Published?.All.Select(p => p.ToString()) ?? []),
        };
    }

    /// <summary>Describes any host's endpoint from the directory, which has fewer details.</summary>
    public static EndpointSummary GetSummary(DirectoryEntry entry, string network)
    {
        var addresses = new ValueList<string>(entry.AllAddresses.Select(a => a.ToString()));
        return new(entry.Endpoint.Value, entry.Name, network, addresses, GetState(entry), "")
        {
            NetworkId = entry.Network.Value,
            DisplayName = entry.DisplayName,
            Health = entry.Health,
            Mac = entry.Mac,
            Ports = entry.Ports,
            Ready = entry is { IsJoined: true, IsDegraded: false } && DirectoryEntry.IsHealthy(entry.Health),
            Names = RowMapper.ToRow(entry.Names),
            ServiceAddresses = new ValueList<string>(
                entry.Services.Where(s => s.IsHolder).Select(s => s.Address.ToString())
            ),
        };
    }

    /// <summary>Returns the endpoint's DHCP lease, or null if it has none.</summary>
    public static EndpointLease? GetLease(EndpointState endpoint, INetworkModels models) =>
        endpoint.Lease is not null
        && models.View.Current.Networks.GetValueOrDefault(endpoint.Network)?.GetLease(endpoint.Endpoint) is { } lease
            ? Describe(lease)
            : null;

    internal static EndpointLease Describe(Lease lease) =>
        new()
        {
            State = LeaseSchedule.Describe(lease, TimeProvider.System.GetUtcNow()),
            Reason = lease.Loss ?? "",
            Server = lease.Term.Server.ToString(),
            ClientId = lease.Client.ClientId,
            HostName = lease.Client.HostName,
            Renews = lease.Term.RenewAt,
            Expires = lease.Term.ExpiresAt,
            DnsServers = [.. lease.Options.DnsServers.Select(a => a.ToString())],
            SearchDomains = lease.Options.SearchDomains,
        };

    /// <summary>
    /// Returns <c>joined</c>, <c>degraded</c> if the endpoint's link is missing or unusable, or <c>detached</c> if it
    /// holds its addresses without a container.
    /// </summary>
    private static string GetState(DirectoryEntry entry) =>
        !entry.IsJoined ? "detached"
        : entry.IsDegraded ? "degraded"
        : "joined";

    /// <summary>Returns Docker's name for a network with a generated name, if known, or else its own name.</summary>
    private static string GetNetworkDisplayName(string network, EndpointState endpoint, IClusterModels models) =>
        DockerOrigin.IsGenerated(network) && endpoint.Names is { Runtime: EndpointNames.Docker, Network.Length: > 0 }
            ? endpoint.Names.Network
            : NetworkNames.GetDisplayName(endpoint.Network, network, models);
}
