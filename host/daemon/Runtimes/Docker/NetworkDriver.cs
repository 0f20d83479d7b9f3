using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Runtimes;
using Route = IpvlanActors.Domain.Kernel.Route;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Implements the NetworkDriver methods. Network and endpoint IDs are derived from Docker's, so a request that is
/// repeated, even after a crash, refers to the same object.
/// </summary>
internal sealed class NetworkDriver(
    DockerCommands commands,
    IClusterModels models,
    PendingPools pools,
    DockerVersion version,
    StartingContainers? starting,
    DeferredNetworks? deferred,
    Action requestResync
)
{
    /// <summary>The option that maps a Docker network to a cluster network: <c>-o network=blue</c>.</summary>
    public const string NetworkKey = "network";

    /// <summary>The endpoint's driver option for a fixed MAC address, which older versions of Docker need.</summary>
    private const string MacKey = "mac_address";
    private const int IdDigits = 32;

    /// <summary>The networks that Docker is creating. Until they are bound, a mirror could take their place.</summary>
    private readonly ConcurrentDictionary<NetworkId, byte> _creating = [];

    private readonly DockerLeases _leases = new(starting);

    /// <summary>Whether <c>docker.auto-create</c> is on.</summary>
    public bool IsMirroring { get; init; }

    public async Task<JsonObject?> Handle(string method, string body) =>
        method switch
        {
            // The scope is local because ipvland coordinates addresses itself and does not need swarm. Global
            // connectivity lets a swarm share container information between hosts. GwAllocChecker makes Docker check
            // for gateway=none before it reserves a gateway.
            "GetCapabilities" => new()
            {
                ["Scope"] = "local",
                ["ConnectivityScope"] = "global",
                ["GwAllocChecker"] = true,
            },
            "GwAllocCheck" => CheckGateway(Read(body, DockerJson.Default.CreateNetworkCall)),
            "CreateNetwork" => await Create(Read(body, DockerJson.Default.CreateNetworkCall)),
            "DeleteNetwork" => await Delete(Read(body, DockerJson.Default.CreateNetworkCall)),
            "CreateEndpoint" => await CreateEndpoint(Read(body, DockerJson.Default.CreateEndpointCall)),
            "DeleteEndpoint" => await DeleteEndpoint(Read(body, DockerJson.Default.EndpointCall)),
            "Join" => await Join(Read(body, DockerJson.Default.EndpointCall)),
            "ProgramExternalConnectivity" => await PublishPorts(Read(body, DockerJson.Default.EndpointCall)),
            "RevokeExternalConnectivity" => await ClosePorts(Read(body, DockerJson.Default.EndpointCall)),
            // dockerd accepts ports only as Go values here, so a plugin cannot make 'docker ps' list them.
            "EndpointOperInfo" => new() { ["Value"] = new JsonObject() },
            // Nothing to do: at Leave the link is still in the container, and Docker moves it back to the host before
            // DeleteEndpoint.
            "Leave" => [],
            "AllocateNetwork" or "FreeNetwork" or "DiscoverNew" or "DiscoverDelete" => [],
            _ => null,
        };

    public static NetworkId ToNetworkId(string dockerId) => NetworkId.Parse(ShortenId(dockerId));

    public static EndpointId ToEndpointId(string dockerId) => EndpointId.Parse(ShortenId(dockerId));

    private static T Read<T>(string body, System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(body, type) ?? throw new JsonException("null");

    /// <summary>
    /// Tells Docker whether to skip allocating a gateway address. A new L3 network needs none. An existing ipvland
    /// network may already have reserved one, which Docker's own IPAM driver must then reserve too.
    /// </summary>
    private JsonObject CheckGateway(CreateNetworkCall call)
    {
        version.RaiseTo(DockerVersion.Docker28); // Older versions do not make this call.
        var options = DockerJson.DriverOptions(call.Options);
        var skip =
            NetworkOptions.IsGatewayDisabled(options)
            || (
                NeedsNoGateway(options)
                && !(
                    options.TryGetValue(NetworkKey, out var name)
                    && ReferenceResolver.ResolveOwnName(name, models).Refusal is null
                )
            );
        return new() { ["SkipIPv4"] = skip, ["SkipIPv6"] = skip };
    }

    private static bool NeedsNoGateway(ImmutableSortedDictionary<string, string> options) =>
        NetworkOptions.Mode.GetValue(options) is "l3" or "l3s" && !NetworkOptions.Nat.IsEnabled(options);

    private async Task<JsonObject> Create(CreateNetworkCall call)
    {
        if (BindRules.Find(call.NetworkID, models.View.Current) is not null)
            return []; // A retry after a lost response.
        foreach (var pool in (call.IPv4Data ?? []).Concat(call.IPv6Data ?? []))
        {
            if (pool.AddressSpace == IpamDriver.AddressSpace && pools.FindRefusal(ParsePool(pool)) is { } refused)
                throw new RefusedException(refused);
        }

        var options = DockerJson.DriverOptions(call.Options);
        var name = options.GetValueOrDefault(NetworkKey, DockerOrigin.GenerateName(ToNetworkId(call.NetworkID)));
        var (existing, notFound) = ReferenceResolver.ResolveOwnName(name, models);
        var exists = notFound is null;
        var usesDhcp =
            LanAddressing.IsUsed(options, IpFamily.V4) || (exists && models.GetSpec(existing) is { UsesDhcp: true });
        var data = usesDhcp ? DockerLeases.RemoveIpv4Pool(call) : [.. call.IPv4Data ?? [], .. call.IPv6Data ?? []];
        var requested = new RuntimeNetwork(
            [.. data.Select(ParsePool)],
            options.Remove(NetworkKey),
            DockerJson.IsInternal(call.Options)
        )
        {
            UsesClusterIpam = data.All(d => d.AddressSpace == IpamDriver.AddressSpace),
            HasDefaultPools = data.Length > 0 && data.All(d => pools.Find(ParsePool(d)) is { IsDefault: true }),
        };

        if (IsSwarmId(call.NetworkID) && requested is { Options.IsEmpty: true, Internal: false })
        {
            throw Refuse(
                RefusalCodes.OptionInvalid,
                "swarm does not pass -o or --subnet to its nodes. Set them on each node with 'docker network create "
                    + "--config-only', then create the swarm network with --config-from."
            );
        }

        if (
            NetworkOptions.HostAccess.IsEnabled(requested.Options)
            && data.Any(d => d.AddressSpace != IpamDriver.AddressSpace)
        )
        {
            throw Refuse(
                RefusalCodes.OptionInvalid,
                "host_access allocates an address for the host, which Docker's default IPAM driver cannot track. Add "
                    + "'--ipam-driver ipvland'."
            );
        }

        if (
            !options.ContainsKey(NetworkKey)
            && BindRules.CheckIpam(requested, models.Catalogue.Current.Hosts.Count) is { } local
        )
        {
            throw Refuse(local.Code, local.Text);
        }
        if (!exists && BindRules.Check(name, requested) is { } refusal)
            throw Refuse(refusal.Code, refusal.Text);
        CheckPlaceholders(requested, name);
        var id = ToNetworkId(call.NetworkID);
        if (exists && existing != id && _creating.ContainsKey(existing))
            throw Refuse(RefusalCodes.NetworkBound, $"network {name} is being created for another Docker network.");
        var bind = new BindNetworkCommand(name, call.NetworkID, IsCreator: !exists || existing == id, requested)
        {
            // A mirror binds the network on every host, and removing a network needs each host that owns a block.
            ExpectsContainers = !(exists && IsMirroring),
        };
        var naming =
            options.ContainsKey(NetworkKey) ? RuntimeNaming.Chosen
            : IsSwarmId(call.NetworkID) ? RuntimeNaming.None
            : RuntimeNaming.Later;
        var plan = exists ? null : BindRules.PlanCreation(requested, naming, models.View.Current);
        if (plan is null)
            await commands.SendOrThrow(bind);
        else if (plan.WaitsForName)
            await Defer(call.NetworkID, requested);
        else
            await WhileCreating(id, () => CreateAndBind(BuildRequest(name, requested, data), bind, plan));
        foreach (var pool in requested.Pools)
            pools.Remove(pool);
        return [];
    }

    /// <summary>Refuses a subnet by which dockerd already refers to another network on this host.</summary>
    private void CheckPlaceholders(RuntimeNetwork requested, string name)
    {
        foreach (var pool in requested.Pools.Where(p => requested.UsesClusterIpam && pools.Find(p)?.Network == ""))
        {
            var view = models.View.Current;
            if (BindRules.FindByPlaceholder(pool, view) is { } id && view.Networks[id].Spec!.Name != name)
            {
                throw Refuse(
                    RefusalCodes.SubnetTaken,
                    $"Docker on this host lists subnet {pool} for another network. Use a different subnet, or remove "
                        + "that network with 'docker network rm'."
                );
            }
        }
    }

    private async Task Defer(string id, RuntimeNetwork requested)
    {
        await commands.SendOrThrow(DeferredNetworks.CreateCommand(id, requested));
        deferred!.Add(id, requested.Pools);
    }

    private async Task WhileCreating(NetworkId network, Func<Task> create)
    {
        _creating[network] = 0;
        try
        {
            await create();
        }
        finally
        {
            _creating.TryRemove(network, out _);
        }
    }

    private async Task CreateAndBind(NetworkRequest request, BindNetworkCommand bind, CreationPlan plan)
    {
        var ownPools = bind.Requested.UsesClusterIpam ? bind.Requested.Pools : [];
        if (
            plan.MayReplaceRemoved
            && await commands.Send(new RebindNetworkCommand(request, bind.Key) { Pools = ownPools })
                is { Refused: null }
        )
        {
            return;
        }

        var created = await commands.SendOrThrow(
            new CreateNetworkCommand(request)
            {
                Id = ToNetworkId(bind.Key),
                SharedAs = plan.MayShare ? NetworkUsers.ForDocker(bind.Key) : null,
            }
        );
        if (created.Name != request.Name) // An equivalent network, whose options have been compared already.
        {
            var withoutOptions = bind.Requested with { Options = request.Options.Clear() };
            bind = bind with { Network = created.Network.Value, IsCreator = false, Requested = withoutOptions };
        }

        await commands.SendOrThrow(bind);
    }

    /// <summary>Parses the pool, rejecting the 0.0.0.0/0 that the null IPAM driver sends.</summary>
    private static Prefix ParsePool(IpamData data) =>
        Prefix.TryParse(data.Pool, out var pool) && !pool.IsDefault
            ? pool
            : throw Refuse(
                RefusalCodes.NoFamily,
                "ipv4 pool is empty: use an IPAM driver that allocates addresses, or add '-o addresses=dhcp'."
            );

    private NetworkRequest BuildRequest(string name, RuntimeNetwork requested, IpamData[] data)
    {
        var pending = data.Select(d => GetPendingPool(d)).ToList();
        var wasSkipped = NeedsNoGateway(requested.Options) && data.All(d => string.IsNullOrEmpty(d.Gateway));
        var noGateway = wasSkipped || NetworkOptions.IsGatewayDisabled(requested.Options);
        return new()
        {
            Name = name,
            Labels = DockerOrigin.CreateLabels(name),
            Subnets = [.. data.Select(d => d.Pool!)],
            // Omit gateways that this plugin chose. The node selects the same ones by default.
            Gateways = noGateway
                ? []
                :
                [
                    .. data.Zip(pending)
                        .Where(d => d.Second is null or { IsGatewaySpecified: true })
                        .Select(d => StripPrefixLength(d.First.Gateway))
                        .OfType<string>(),
                ],
            Ranges = [.. pending.Select(p => p?.Range).OfType<Prefix>().Select(r => r.ToString())],
            AuxAddresses =
            [
                .. data.SelectMany(d => d.AuxAddresses ?? ImmutableDictionary<string, string>.Empty)
                    .Select(a => KeyValuePair.Create(a.Key, StripPrefixLength(a.Value)!)),
            ],
            Internal = requested.Internal,
            Ipv4 =
                requested.Pools.Any(p => p.Family == IpFamily.V4)
                || LanAddressing.IsUsed(requested.Options, IpFamily.V4),
            Options = wasSkipped
                ? requested.Options.SetItem(NetworkOptions.Gateway.Key, NetworkOptions.None)
                : requested.Options,
        };
    }

    /// <summary>
    /// Returns the pool that Docker requested before creating the network, or null if it used another IPAM driver.
    /// </summary>
    private PendingPool? GetPendingPool(IpamData data)
    {
        if (data.AddressSpace != IpamDriver.AddressSpace)
            return null;
        return pools.Find(Prefix.Parse(data.Pool!))
            ?? throw Refuse(
                RefusalCodes.NotReady,
                $"cannot determine which network subnet {data.Pool} belongs to. If you used '--ipam-opt network=NAME', "
                    + "also pass '-o network=NAME'. Otherwise ipvland restarted while Docker was creating the network: "
                    + "retry the command."
            );
    }

    private async Task<JsonObject> Delete(CreateNetworkCall call)
    {
        deferred?.Remove(call.NetworkID);
        await commands.SendOrThrow(new UnbindNetworkCommand(call.NetworkID));
        return [];
    }

    private async Task<JsonObject> CreateEndpoint(CreateEndpointCall call)
    {
        if (BindRules.Find(call.NetworkID, models.View.Current) is not { } network)
        {
            requestResync();
            throw Refuse(
                RefusalCodes.NetworkUnknown,
                $"network id {call.NetworkID} not found: it is not bound to an ipvland network. If this host or "
                    + "the network has just been recovered, retry in a few seconds. Otherwise remove it with "
                    + "'docker network rm' and create it again."
            );
        }

        var state = models.View.Current.Networks[network];
        if (ProtectionGap.Find(state.Binding!.Protection, state.Spec!) is { } gap)
        {
            throw Refuse(
                RefusalCodes.NetworkDiffers,
                $"{gap.Description}. {gap.Advice} Docker keeps the previous definition until its network is created "
                    + "again, as after 'docker compose down'."
            );
        }

        var (hasNat, usesDhcp) = (state.Spec!.HasNat, state.Spec.UsesDhcp);
        var given = call.Interface?.MacAddress is { Length: > 0 } own ? own : null;
        var mac = given ?? (call.Options?.GetValueOrDefault(MacKey).ToString() is { Length: > 0 } text ? text : null);
        if (usesDhcp)
            DockerLeases.CheckOptions(call);
        var (identity, hostName) = await Identify(call, state, derivesMac: mac is null && state.Spec.HasOwnMacs);
        var command = new CreateEndpointCommand(
            network.Value,
            ToEndpointId(call.EndpointID),
            StripPrefixLength(call.Interface?.Address),
            StripPrefixLength(call.Interface?.AddressIPv6)
        )
        {
            Spec = new() { Mac = mac, BringsDefault = WantsDefaultRoute(call) },
            Identity = identity,
            HostName = hostName,
            Ports = hasNat ? "" : DockerJson.PublishedPorts(call.Options),
            // Docker sends the ports to each of the container's networks. One without NAT refuses a host address.
            Publish =
                hasNat && !state.Spec.Internal ? DockerJson.PortsToPublish(call.Options)
                : PortRules.IsExposed(state.Spec)
                    ? [.. DockerJson.PortsToPublish(call.Options).Where(PortRules.NamesAddress).Take(1)]
                : [],
        };
        var reply = await commands.Send(command);
        if (
            !usesDhcp
            && reply.Refusal
                is not MacTaken
                    and { Code: RefusalCodes.AddressInUse or RefusalCodes.AddressElsewhere } conflict
        )
        {
            throw Refuse(conflict.Code, $"{conflict.Text} {GetIpamConflictAdvice(state.Spec.Name)}");
        }

        var endpoint = reply.Match(created => created.Endpoint, refused => throw new RefusedException(refused));

        // dockerd would set a MAC address from this response on the link, and so undo its replacement at Join.
        var isDeferred =
            mac is null && MacRules.CanReplace(endpoint, state.Spec) && starting?.CanIdentifyAtJoin == true;
        var chosen = isDeferred ? null : endpoint.GetMac(state.Spec);

        // dockerd rejects a response that repeats a value from its request.
        var link = given is null && chosen is not null ? new JsonObject { ["MacAddress"] = chosen } : [];
        foreach (var address in endpoint.Addresses.Where(a => usesDhcp && (a.Address.IsV4 || command.Ip6 is null)))
            link[address.Address.IsV4 ? "Address" : "AddressIPv6"] = address.ToString();
        return new() { ["Interface"] = link };
    }

    /// <summary>Identifies the container of a new endpoint, if its MAC address or its lease depends on that.</summary>
    private async Task<(string? Identity, string? HostName)> Identify(
        CreateEndpointCall call,
        HostNetworkState network,
        bool derivesMac
    )
    {
        var exists = models.View.Current.Endpoints.ContainsKey(ToEndpointId(call.EndpointID));
        if (exists || !(derivesMac || network.Spec!.UsesDhcp))
            return default;

        // If ipvland's IPAM driver has identified the container, it remembers that with the reservation.
        var text = StripPrefixLength(call.Interface?.Address) ?? StripPrefixLength(call.Interface?.AddressIPv6);
        return
            derivesMac
            && Ip.TryParse(text, out var ip)
            && network.Remembered.Find(ip) is { } known
            && known.Endpoint == network.FindReservation(ip)
            && DockerLeases.ReadName(call) is null
            ? (known.Identity, null)
            : await _leases.Identify(call);
    }

    /// <returns>The endpoint's default_route driver option, or null to use the network's setting.</returns>
    private static bool? WantsDefaultRoute(CreateEndpointCall call) =>
        call.Options?.GetValueOrDefault(NetworkOptions.DefaultRoute.Key).ToString() switch
        {
            null or "" => null,
            "yes" => true,
            "no" => false,
            var other => throw Refuse(
                RefusalCodes.OptionInvalid,
                $"--driver-opt {NetworkOptions.DefaultRoute.Key}={other} must be yes or no."
            ),
        };

    /// <summary>
    /// Returns advice for an "address in use" error. ipvland's IPAM driver never picks a used address, so another
    /// driver must have chosen it.
    /// </summary>
    private static string GetIpamConflictAdvice(string network) =>
        "The address was chosen by Docker's default IPAM driver, which is unaware of other hosts and of addresses that "
        + $"containers add. Create the Docker network with '--ipam-driver ipvland --ipam-opt network={network}', or "
        + "pass a free address with --ip.";

    private async Task<JsonObject> DeleteEndpoint(EndpointCall call)
    {
        var id = ToEndpointId(call.EndpointID);
        if (
            models.View.Current.Endpoints.ContainsKey(id)
            && await commands.Send(new RemoveEndpointCommand(id.Value)) is { Refused: { } refused }
            && refused.Reasons[0].Code != RefusalCodes.EndpointUnknown
        )
        {
            throw new RefusedException(refused);
        }

        return [];
    }

    private async Task<JsonObject> Join(EndpointCall call)
    {
        var id = ToEndpointId(call.EndpointID);
        var needsIdentity =
            models.View.Current.Endpoints.GetValueOrDefault(id) is { } endpoint
            && MacRules.CanReplace(endpoint, models.GetSpec(endpoint.Network));
        var reply = await commands.SendOrThrow(
            new HandOverEndpointCommand(id, call.SandboxKey ?? "")
            {
                Identity = needsIdentity ? starting?.IdentifyAtJoin(call.EndpointID) : null,
                PicksDefault = version.PicksDefaultRoute,
            }
        );
        var gateways = reply.Routes.Where(r => r is { IsDefault: true, NextHop: not null }).ToList();
        var response = new JsonObject
        {
            ["InterfaceName"] = new JsonObject { ["SrcName"] = reply.Link.Value, ["DstPrefix"] = "eth" },
            ["StaticRoutes"] = new JsonArray([
                .. GetGatewayRoutes(reply.Routes)
                    .Concat(reply.Routes.Except(gateways))
                    .DistinctBy(r => r.Destination)
                    .Select(StaticRoute),
            ]),
            ["DisableGatewayService"] = true, // Otherwise Docker adds a bridge if there is no gateway.
        };
        foreach (var route in gateways)
        {
            response[route.Destination.Family == IpFamily.V4 ? "Gateway" : "GatewayIPv6"] =
                route.NextHop!.Value.ToString();
        }

        return response;
    }

    /// <summary>Takes over the container's ports from a bridge that has just ceased to be its gateway.</summary>
    private async Task<JsonObject> PublishPorts(EndpointCall call)
    {
        if (
            BindRules.Find(call.NetworkID, models.View.Current) is { } network
            && models.GetSpec(network) is { HasNat: true, Internal: false }
            && DockerJson.PortsToPublish(call.Options) is { IsEmpty: false } ports
        )
        {
            await commands.SendOrThrow(new PublishPortsCommand(ToEndpointId(call.EndpointID), ports));
        }

        return [];
    }

    private async Task<JsonObject> ClosePorts(EndpointCall call)
    {
        var id = ToEndpointId(call.EndpointID);
        if (models.View.Current.Endpoints.GetValueOrDefault(id) is { Spec.Published: not null })
            await commands.SendOrThrow(new ClosePortsCommand(id));
        return [];
    }

    /// <summary>
    /// Returns an on-link route to each gateway outside the subnets. Without one, dockerd rejects the gateway.
    /// </summary>
    private static IEnumerable<Route> GetGatewayRoutes(IEnumerable<Route> routes) =>
        routes
            .Where(r => r.OnLink)
            .Select(r => Route.InContainer(Prefix.Single(r.NextHop!.Value), null, r.Device!.Value));

    private static JsonObject StaticRoute(Route route)
    {
        const int ByNextHop = 0,
            Connected = 1;
        return new()
        {
            ["Destination"] = route.Destination.ToString(),
            ["RouteType"] = route.NextHop is null ? Connected : ByNextHop,
            ["NextHop"] = route.NextHop?.ToString() ?? "",
        };
    }

    private static bool IsSwarmId(string id) => id.Length < IdDigits || !id.All(char.IsAsciiHexDigitLower);

    private static string? StripPrefixLength(string? address) =>
        string.IsNullOrEmpty(address) ? null : address.Split('/')[0];

    private static RefusedException Refuse(string code, string text) => new(new Refused(new Refusal(code, text)));

    /// <summary>
    /// Truncates Docker's 64-digit random hex ID to 32 digits. Swarm IDs are not hex, so they are hashed.
    /// </summary>
    private static string ShortenId(string id) =>
        !IsSwarmId(id)
            ? id[..IdDigits]
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)))[..IdDigits];
}
