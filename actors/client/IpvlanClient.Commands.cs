using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Manages networks and endpoints.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>The timeout for one trace attempt, which waits for probes and for up to two other hosts.</summary>
    private static readonly TimeSpan TraceTimeout = TimeSpan.FromSeconds(25);

    /// <summary>
    /// Creates a cluster-wide network. Completes once it is persisted and its parent link exists on the target host.
    /// </summary>
    public async Task<NetworkRef> CreateNetwork(CreateNetwork network, CancellationToken cancel = default)
    {
        var request = ToWire.Convert(network with { Key = GetOrCreateKey(network.Key) });
        return FromWire.Ref(Require((await SendIdempotent(new() { CreateNetwork = request }, cancel)).Named));
    }

    /// <summary>Removes a network. Fails if any host still has an endpoint on it.</summary>
    /// <param name="network">A network name, ID or unique ID prefix.</param>
    public async Task<NetworkRef> RemoveNetwork(string network, CancellationToken cancel = default) =>
        FromWire.Ref(
            Require((await SendWithoutRetry(new() { RemoveNetwork = new() { Network = network } }, cancel)).Named)
        );

    /// <summary>
    /// Changes a network on all hosts. Completes once the change is persisted and the target host has applied it.
    /// </summary>
    public async Task<NetworkUpdateResult> UpdateNetwork(UpdateNetwork update, CancellationToken cancel = default)
    {
        var add = new CreateNetwork(update.Network)
        {
            Subnets = update.AddSubnets,
            Gateways = update.Gateways,
            IpRanges = update.IpRanges,
            AuxAddresses = update.AuxAddresses,
            Options = update.Options,
            Labels = update.Labels,
        };
        var request = new Wire.UpdateNetwork
        {
            Add = ToWire.Convert(add),
            RemoveSubnets = { update.RemoveSubnets },
            RemoveIpRanges = { update.RemoveIpRanges },
            RemoveAuxAddresses = { update.RemoveAuxAddresses },
            RemoveOptions = { update.RemoveOptions },
            RemoveLabels = { update.RemoveLabels },
            DryRun = update.DryRun,
        };
        if (update.Revision is { } revision)
            request.Revision = revision;
        var reply = Require((await SendWithoutRetry(new() { UpdateNetwork = request }, cancel)).NetworkUpdated);
        return new(
            FromWire.Ref(Require(reply.Network)),
            reply.Revision,
            [.. reply.Changes.Select(FromWire.Change)],
            [.. reply.Warnings]
        );
    }

    /// <summary>Asks every host for its state of a network.</summary>
    /// <param name="network">A network name, ID or unique ID prefix.</param>
    public async Task<IReadOnlyList<NetworkHostInfo>> NetworkHosts(string network, CancellationToken cancel = default)
    {
        var reply = await SendIdempotent(new() { NetworkHosts = new() { Network = network } }, cancel);
        return [.. Require(reply.NetworkHosts).Hosts.Select(FromWire.NetworkHost)];
    }

    /// <summary>
    /// Creates, updates and optionally removes networks to match their definitions. The host checks all changes before
    /// it makes the first one.
    /// </summary>
    /// <exception cref="ArgumentException">A definition has an idempotency key.</exception>
    /// <exception cref="IpvlanRefusedException">
    /// Nothing was changed, unless the code is <c>apply-incomplete</c>, whose text lists the changes that were made.
    /// </exception>
    public async Task<ApplyResult> ApplyNetworks(ApplyNetworks networks, CancellationToken cancel = default)
    {
        if (networks.Networks.FirstOrDefault(n => n.Key.Length > 0) is { } keyed)
        {
            throw new ArgumentException(
                $"network {keyed.Name} has an idempotency key, which ApplyNetworks does not use. Remove it.",
                nameof(networks)
            );
        }

        var request = new Wire.ApplyNetworks
        {
            Networks = { networks.Networks.Select(ToWire.Convert) },
            External = { networks.External },
            Project = networks.Project,
            DryRun = networks.DryRun,
            Prune = networks.Prune,
        };
        return FromWire.Applied(Require((await SendWithoutRetry(new() { ApplyNetworks = request }, cancel)).Applied));
    }

    /// <summary>Returns a network's definition. Applying it changes nothing.</summary>
    /// <param name="network">A network name, ID or unique ID prefix.</param>
    public async Task<CreateNetwork> ExportNetwork(string network, CancellationToken cancel = default)
    {
        var reply = await QueryNetwork(network, cancel);
        var detail = FromWire.Detail(reply);
        return new(reply.ExportName.Length > 0 ? reply.ExportName : detail.Network.Name)
        {
            Subnets = [.. detail.Subnets.Select(s => s.Prefix)],
            Gateways = [.. detail.Subnets.Select(s => s.Gateway).Where(g => g.Length > 0).Distinct()],
            IpRanges = [.. detail.Subnets.Select(s => s.IpRange).Where(r => r.Length > 0)],
            AuxAddresses = detail.Subnets.SelectMany(s => s.AuxAddresses).ToDictionary(StringComparer.Ordinal),
            Internal = detail.Internal,
            Ipv4 =
                detail.Subnets.Any(s => !s.Prefix.Contains(':', StringComparison.Ordinal))
                || detail.Options.GetValueOrDefault("addresses") == "dhcp",
            Options = detail.Options,
            Labels = detail.Labels.Where(l => !IsUsageLabel(l.Key)).ToDictionary(StringComparer.Ordinal),
        };
    }

    /// <summary>Joins a container to a network. Completes once the container has its link.</summary>
    public async Task<EndpointInfo> JoinEndpoint(JoinEndpoint endpoint, CancellationToken cancel = default) =>
        Endpoint(await SendIdempotent(ToWire.Convert(endpoint with { Key = GetOrCreateKey(endpoint.Key) }), cancel));

    /// <summary>Removes the link from the container. The endpoint keeps its addresses.</summary>
    public async Task<EndpointInfo> LeaveEndpoint(string endpoint, CancellationToken cancel = default) =>
        Endpoint(await SendWithoutRetry(new() { LeaveEndpoint = new() { Endpoint = endpoint } }, cancel));

    /// <summary>
    /// Restores the name, state, MTU, addresses, routes and bandwidth limits of an endpoint's link, or re-creates the
    /// link if it is missing.
    /// </summary>
    public async Task<EndpointInfo> RepairEndpoint(string endpoint, CancellationToken cancel = default) =>
        Endpoint(await SendWithoutRetry(new() { RepairEndpoint = new() { Endpoint = endpoint } }, cancel));

    /// <summary>Removes an endpoint and releases its addresses.</summary>
    /// <returns>The endpoint's last state.</returns>
    public async Task<EndpointInfo> RemoveEndpoint(string endpoint, CancellationToken cancel = default) =>
        Endpoint(await SendWithoutRetry(new() { RemoveEndpoint = new() { Endpoint = endpoint } }, cancel));

    /// <summary>
    /// Checks the path from a container to another container or an address, with a probe from the container's
    /// namespace. A broken path is a result, not an exception. Requires write access to the source's network.
    /// </summary>
    /// <param name="from">The name or address of a container on any host.</param>
    /// <param name="to">The name of a container, or a unicast address.</param>
    /// <param name="port">A TCP port to connect to as well, or null.</param>
    public async Task<TraceResult> Trace(string from, string to, int? port = null, CancellationToken cancel = default)
    {
        var request = new Wire.Trace { From = from, To = to };
        if (port is { } number)
            request.Port = number;
        var reply = Require((await SendWithRetry(new() { Trace = request }, TraceTimeout, cancel)).Trace);
        return new()
        {
            Outcome = reply.Outcome,
            From = FromWire.TraceEnd(Require(reply.From)),
            To = FromWire.TraceEnd(Require(reply.To)),
            Steps = [.. reply.Steps.Select(FromWire.TraceStep)],
        };
    }

    private async Task<Wire.NetworkDetail> QueryNetwork(string network, CancellationToken cancel) =>
        Require((await SendQuery(new() { Network = new() { Network = network } }, cancel)).Network);

    private static string GetOrCreateKey(string key) => key.Length > 0 ? key : Guid.NewGuid().ToString("N");

    /// <summary>Matches the labels that record which container runtimes share a network.</summary>
    private static bool IsUsageLabel(string key) =>
        key == "ipvland.released-by"
        || key.StartsWith("ipvland.user.", StringComparison.Ordinal)
        || key.StartsWith("ipvland.docker.", StringComparison.Ordinal);
}

public sealed record NetworkRef(string Id, string Name);
