using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Implements the IpamDriver methods with addresses that are unique across the cluster. Docker requests an address
/// before it creates the endpoint, so the address is reserved until then.
/// </summary>
internal sealed class IpamDriver(
    DockerCommands commands,
    IClusterModels models,
    PendingPools pools,
    StartingContainers? starting,
    DeferredNetworks? deferred,
    Action requestResync
)
{
    public const string AddressSpace = "ipvland";
    private const string NetworkKey = "network";
    private const string TypeKey = "RequestAddressType";
    private const string ContainerKey = "com.docker.network.endpoint.name";
    private const string Gateway = "com.docker.network.gateway";

    private readonly ReplayedAddresses _replayed = new();
    private Task _lastChoice = Task.CompletedTask;

    public async Task<JsonObject?> Handle(string method, string body) =>
        method switch
        {
            // RequiresRequestReplay makes dockerd load the plugin at startup, so ipvland sees dockerd's startup
            // cleanup. dockerd also repeats its earlier requests, which return the stored allocations.
            "GetCapabilities" => new() { ["RequiresMACAddress"] = false, ["RequiresRequestReplay"] = true },
            "GetDefaultAddressSpaces" => new()
            {
                ["LocalDefaultAddressSpace"] = AddressSpace,
                ["GlobalDefaultAddressSpace"] = AddressSpace + "-global",
            },
            "RequestPool" => await RequestPool(
                JsonSerializer.Deserialize(body, DockerJson.Default.RequestPoolCall) ?? throw new JsonException("null")
            ),
            "ReleasePool" => ReleasePool(ParseAddressCall(body)),
            "RequestAddress" => await RequestAddress(ParseAddressCall(body)),
            "ReleaseAddress" => await ReleaseAddress(ParseAddressCall(body)),
            _ => null,
        };

    private static IpFamily GetFamily(RequestPoolCall call) => call.V6 ? IpFamily.V6 : IpFamily.V4;

    private static AddressCall ParseAddressCall(string body) =>
        JsonSerializer.Deserialize(body, DockerJson.Default.AddressCall) ?? throw new JsonException("null");

    private async Task<JsonObject> RequestPool(RequestPoolCall call)
    {
        var name = call.Options?.GetValueOrDefault(NetworkKey, "") ?? "";
        Prefix? range = string.IsNullOrEmpty(call.SubPool) ? null : ParsePrefix(call.SubPool);
        Prefix? requested = string.IsNullOrEmpty(call.Pool) ? null : ParsePrefix(call.Pool);
        PoolId id = requested switch
        {
            { First.IsUnspecified: true } sized when name.Length == 0 => await ChoosePoolOfSize(sized, range),
            { } given => new(given, range, name),
            null when name.Length > 0 => new(SelectExistingSubnet(name, GetFamily(call)), range, name),
            null => await ChoosePool(GetFamily(call), range),
        };
        var subnet = id.Subnet;
        pools.DeferRefusal(subnet, name.Length > 0 ? CheckSubnet(name, subnet) : null);
        if (name.Length == 0 || requested is null)
            pools.Add(id);
        if (FindNetwork(id) is { } network)
            ExpectReplay(network);
        return new()
        {
            ["PoolID"] = id.ToString(),
            ["Pool"] = subnet.ToString(),
            ["Data"] = new JsonObject(),
        };
    }

    /// <summary>
    /// Chooses a pool for a request such as <c>0.0.0.0/24</c>. Before Docker 29, dockerd would repeat that request at
    /// each start, instead of naming the chosen pool.
    /// </summary>
    private async Task<PoolId> ChoosePoolOfSize(Prefix sized, Prefix? range) =>
        deferred is not null && await deferred.GetVersion() >= DockerVersion.Docker29
            ? await ChoosePool(sized.Family, range, sized.IsDefault ? null : sized.Length)
            : throw Refuse(
                RefusalCodes.SubnetInvalid,
                $"--subnet {sized} requests only a size, which needs Docker 29 or later at ipvland.docker.api. Name a "
                    + "subnet, or omit --subnet."
            );

    /// <summary>Chooses one pool at a time, because Compose creates its networks concurrently.</summary>
    private async Task<PoolId> ChoosePool(IpFamily family, Prefix? range, int? size = null)
    {
        var choice = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await Interlocked.Exchange(ref _lastChoice, choice.Task);

            // A pool moves from the first list to the second, so this order misses none.
            var offered = pools.Subnets;
            var used = deferred is null ? null : await deferred.ListPools();
            var chosen = await commands.SendOrThrow(new ChooseSubnetCommand(family, [.. offered, .. used ?? []], size));
            var id = new PoolId(chosen.Subnet, range, "") { IsDefault = used is not null && range is null };
            pools.Add(id);
            return id;
        }
        finally
        {
            choice.SetResult();
        }
    }

    private void ExpectReplay(NetworkId network)
    {
        var view = models.View.Current;
        if (view.Networks.GetValueOrDefault(network)?.Binding is not null)
            _replayed.Expect(view.Endpoints.Values.Where(e => e.Network == network && e.IsHandedOver));
    }

    /// <summary>
    /// Returns a subnet of an existing network. If the subnet overlaps a host route, as in L3 mode, dockerd keeps
    /// asking for another. To end that loop, a repeated request fails and tells the user to pass --subnet.
    /// </summary>
    private Prefix SelectExistingSubnet(string name, IpFamily family)
    {
        var subnets =
            GetSubnets(name, family) is var found && found.Refused is { } refused
                ? throw new RefusedException(refused)
                : found.Value;
        if (subnets.Count == 0)
            throw Refuse(RefusalCodes.NoFamily, $"network {name} has no {family.Name()} subnet.");
        var offered = pools.Subnets;
        var free = subnets.Where(s => !offered.Contains(s)).ToList();
        return free.Count > 0
            ? free[0]
            : throw Refuse(
                RefusalCodes.SubnetTaken,
                $"Docker cannot select a subnet of network {name} automatically, because this host already has routes "
                    + $"to it. Add '--subnet {subnets[0]}'."
            );
    }

    private Refused? CheckSubnet(string name, Prefix requested)
    {
        var subnets = GetSubnets(name, requested.Family);
        return subnets.Refused is not null || subnets.Value.Contains(requested)
            ? subnets.Refused
            : new(
                new Refusal(
                    RefusalCodes.SubnetInvalid,
                    $"--subnet {requested} is not a subnet of network {name}. Use one of its subnets: "
                        + $"{string.Join(", ", subnets.Value)}."
                )
            );
    }

    private Result<List<Prefix>> GetSubnets(string name, IpFamily family)
    {
        var (id, refusal) = ReferenceResolver.ResolveOwnName(name, models);
        if (refusal is not null)
            return refusal;
        if (family == IpFamily.V4 && FindSpec(id)!.UsesDhcp)
            return DockerLeases.CreateIpamError().Refused;
        return FindSpec(id)!.GetSubnets(family).Select(s => s.Prefix).ToList();
    }

    private JsonObject ReleasePool(AddressCall call)
    {
        if (PoolId.TryParse(call.PoolID, out var pool))
            pools.Remove(pool.Subnet);
        return [];
    }

    private async Task<JsonObject> RequestAddress(AddressCall call)
    {
        if (!PoolId.TryParse(call.PoolID, out var pool))
            throw Refuse(RefusalCodes.NetworkUnknown, $"{call.PoolID} is not an ipvland address pool.");
        Ip? requested =
            string.IsNullOrEmpty(call.Address) ? null
            : Ip.TryParse(call.Address, out var ip) ? ip
            : throw Refuse(RefusalCodes.AddressInvalid, $"{call.Address} is not an IP address.");
        var isGateway = call.Options?.GetValueOrDefault(TypeKey) == Gateway;
        var found = !isGateway && NeedsBinding(pool) ? await deferred!.Bind(pool.Subnet) : FindNetwork(pool);
        var spec = found is { } id ? FindSpec(id) : null;
        var subnet = spec?.Subnets.FirstOrDefault(s => s.Prefix == pool.Subnet);
        if (isGateway && requested is not null)
            pools.MarkGatewaySpecified(pool.Subnet);
        if (isGateway && subnet is not null && !pool.IsDefault)
            return CreateAddressResponse(ResolveGateway(subnet, requested, spec!), pool.Subnet);
        if (!isGateway && found is { } network && (subnet is not null || pool.Network.Length == 0))
        {
            if (requested is { } aux && subnet?.AuxAddresses.ContainsValue(aux) == true)
                return CreateAddressResponse(aux, pool.Subnet);
            if (requested is { } replayed && _replayed.TryConsume(replayed))
                return CreateAddressResponse(replayed, pool.Subnet);
            await CheckComposeHost(call, spec);
            var reserved = await commands.SendOrThrow(
                new ReserveAddressCommand(network.Value, pool.Subnet.Family, requested)
                {
                    Identity = await Identify(call, network, pool.Subnet.Family, requested),
                }
            );
            return new() { ["Address"] = reserved.Address.ToString(), ["Data"] = new JsonObject() };
        }

        // Before a network exists, Docker requests only gateway and auxiliary addresses, which are validated when it is
        // created. Any other request comes from a network of another driver.
        if (!isGateway && requested is null)
        {
            throw Refuse(
                RefusalCodes.NetworkUnknown,
                $"no ipvland network has subnet {pool.Subnet}. If this host was forgotten or has lost its data, run "
                    + "'ipvlanctl cluster join'. If the network was removed, re-create the Docker network. The ipvland "
                    + "IPAM driver does not support other network drivers. Add '-d ipvland', or use another "
                    + "--ipam-driver."
            );
        }

        return CreateAddressResponse(requested ?? GetFirstUsable(pool.Subnet), pool.Subnet);
    }

    /// <summary>Refuses a container that <c>ipvlanctl compose</c> has placed on another host.</summary>
    private async Task CheckComposeHost(AddressCall call, NetworkSpec? network)
    {
        if (network is null || !ComposeHosts.HasOthers(network, commands.HostName))
            return;
        var name = call.Options?.GetValueOrDefault(ContainerKey);
        if (name is null && starting is not null)
            name = await starting.FindStarting(container => Check(container) is not null);
        if (name is not null && Check(name) is { } refusal)
            throw new RefusedException(new(refusal));

        Refusal? Check(string container) => ComposeHosts.Check(network, commands.HostName, container);
    }

    private bool NeedsBinding(PoolId pool) =>
        deferred is not null
        && pool.Network.Length == 0
        && (
            deferred.IsPending(pool.Subnet)
            || (
                pool.IsDefault
                && pools.Find(pool.Subnet) is null
                && !models.View.Current.Networks.Values.Any(n => n.Binding?.Pools.Contains(pool.Subnet) == true)
            )
        );

    /// <summary>
    /// Returns the requesting container, or null if it is unknown. Only Docker 29 and later name it. Older versions are
    /// queried if a container may have an address to get back, or needs its MAC address.
    /// </summary>
    private async Task<string?> Identify(AddressCall call, NetworkId network, IpFamily family, Ip? requested)
    {
        if (call.Options?.GetValueOrDefault(ContainerKey) is { } name && NameSyntax.IsValid(name))
            return ContainerIdentity.OfDocker(name);
        if (
            starting is null
            || models.View.Current.Networks.GetValueOrDefault(network) is not { Binding: { } binding } state
        )
        {
            return null;
        }

        var hasOwnMacs = state.Spec!.HasOwnMacs;
        if (
            !hasOwnMacs
            && (requested is not null || !state.Remembered.NewestFirst.Any(r => ContainerIdentity.IsDocker(r.Identity)))
        )
        {
            return null;
        }

        var container = await starting.Identify(binding.Key, FitsRequest, candidate =>
            hasOwnMacs || IsRemembered(candidate)
        );
        return container is null ? null : ContainerIdentity.OfDocker(container.Name);

        bool FitsRequest(DockerEndpoint e) =>
            Ip.TryParse(family == IpFamily.V4 ? e.IPAMConfig?.IPv4Address : e.IPAMConfig?.IPv6Address, out var ip)
                ? ip == requested
                : requested is null;

        bool IsRemembered(string candidate) =>
            !state.Remembered.GetAddresses(ContainerIdentity.OfDocker(candidate)).IsEmpty;
    }

    /// <summary>An updated network may have had another gateway, which its creation in Docker then checks.</summary>
    private Ip ResolveGateway(SubnetSpec subnet, Ip? requested, NetworkSpec network)
    {
        if (
            requested is not null
            && subnet.Gateway is { } gateway
            && requested != gateway
            && !DockerOrigin.IsUpdated(network)
        )
        {
            var text =
                $"--gateway {requested} conflicts with the existing gateway {gateway} of subnet {subnet.Prefix}.";
            pools.DeferRefusal(subnet.Prefix, new(new Refusal(RefusalCodes.GatewayInvalid, $"{text} Omit --gateway.")));
        }

        return requested ?? subnet.Gateway ?? subnet.FirstUsable;
    }

    private static Ip GetFirstUsable(Prefix subnet) =>
        new SubnetSpec(subnet, null, null, ImmutableSortedDictionary<string, Ip>.Empty, IsDefault: false).FirstUsable;

    private async Task<JsonObject> ReleaseAddress(AddressCall call)
    {
        if (
            !PoolId.TryParse(call.PoolID, out var pool)
            || !Ip.TryParse(call.Address, out var ip)
            || FindNetwork(pool) is not { } network
        )
        {
            return [];
        }

        var state = models.View.Current.Networks.GetValueOrDefault(network);
        if (state?.FindReservation(ip) is not null)
            await commands.SendOrThrow(new ReleaseReservationCommand(network.Value, ip));
        else if (state?.FindBlock(ip)?.Value.Used.ContainsKey(ip) == true)
            requestResync();
        return [];
    }

    private NetworkId? FindNetwork(PoolId pool)
    {
        if (pool.Network.Length > 0)
        {
            return ReferenceResolver.ResolveOwnName(pool.Network, models) is (var found, null) ? found : null;
        }

        if (BindRules.FindByPlaceholder(pool.Subnet, models.View.Current) is { } bound)
            return bound;
        foreach (var (id, network) in models.View.Current.Networks)
        {
            if (network.Spec!.Subnets.Any(s => s.Prefix == pool.Subnet))
                return id;
        }

        return null;
    }

    private NetworkSpec? FindSpec(NetworkId id) =>
        models.View.Current.Networks.GetValueOrDefault(id)?.Spec
        ?? models.Catalogue.Current.Networks.GetValueOrDefault(id)?.Spec;

    private static JsonObject CreateAddressResponse(Ip ip, Prefix subnet) =>
        new() { ["Address"] = new InterfaceAddress(ip, subnet.Length).ToString(), ["Data"] = new JsonObject() };

    private static Prefix ParsePrefix(string text) =>
        Prefix.TryParse(text, out var prefix)
            ? prefix
            : throw Refuse(RefusalCodes.SubnetInvalid, $"invalid subnet {text}. Use CIDR, such as 192.168.1.0/24.");

    private static RefusedException Refuse(string code, string text) => new(new Refused(new Refusal(code, text)));
}
