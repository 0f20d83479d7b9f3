using System.Collections.Immutable;
using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Cni.Netavark;

/// <summary>A container in a network, as Podman describes it for <c>setup</c> and <c>teardown</c>.</summary>
internal sealed class PodmanContainer
{
    private const string RouteOption = PodmanOptions.DefaultRouteKey;
    private const string DnsOption = PodmanOptions.LeaseDnsKey;

    /// <summary>The metric that Podman gives the default route of a network without the option.</summary>
    private const uint PodmanDefaultMetric = 100;

    /// <summary>The length of a short container ID, as in <c>podman ps</c>.</summary>
    private const int ShortIdLength = 12;

    /// <summary>Keeps the endpoint name within the node's limit of 128 characters.</summary>
    private const int MaxNameLength = 100;

    private readonly JsonElement _network;
    private readonly JsonElement _options;
    private readonly string _id;
    private readonly string _name;
    private readonly string? _hostName;
    private readonly List<JsonElement> _ports;

    public PodmanContainer(JsonElement call)
    {
        _network = call.ReadObject("network") ?? throw CreateMissingFieldError("network");
        _options = call.ReadObject("network_options") ?? throw CreateMissingFieldError("network_options");
        _id = call.ReadString("container_id");
        if (_id.Length < ShortIdLength || !_id.All(char.IsAsciiLetterOrDigit))
            throw CreateMissingFieldError("container_id");
        _id = _id[..ShortIdLength];
        _name = call.ReadString("container_name");
        // Plugins get no field for --hostname, but Podman appends the short ID and then that name to the aliases.
        _hostName =
            _options.ReadStrings("aliases").ToList() is [.., var shortId, var hostName] && shortId == _id
                ? NameSyntax.SelectHostName(hostName, _name, _id)
                : null;
        Endpoint = $"{(_name.Length > MaxNameLength ? _name[..MaxNameLength] : _name)}.{_id}".TrimStart('.');
        _ports = [.. call.ReadObjects("port_mappings")];
        PortMappings = string.Join(
            ' ',
            _ports.Select(p => $"{p.ReadInt32("host_port")}:{p.ReadInt32("container_port")}")
        );
    }

    public string Network => PodmanNetwork.GetName(_network);

    /// <summary>
    /// The endpoint name, as <c>NAME.ID</c> of the container. Lookups use only the ID, which survives a rename.
    /// </summary>
    public string Endpoint { get; }

    public string Caller => $"Podman, container {_id}";

    /// <summary>The port mappings from -p, or empty if there are none.</summary>
    public string PortMappings { get; }

    /// <summary>Whether to use the DNS settings of a lease, or null if the user did not choose.</summary>
    public bool? UsesLeaseDns => ReadOption(DnsOption) ?? new PodmanOptions(_network).UsesLeaseDns;

    public bool OwnsEndpoint(string endpoint) => endpoint.EndsWith("." + _id, StringComparison.Ordinal);

    /// <exception cref="CniException">The network lacks protection that Podman's definition of it asks for.</exception>
    public void CheckProtection(Func<ClusterNetwork> getNetwork)
    {
        var requested = PodmanNetwork.ReadDictionary(_network, "options");
        if (!requested.ContainsKey("policy") && !requested.ContainsKey("encrypted"))
            return;
        var actual = getNetwork().Options.ToImmutableSortedDictionary();
        if (ProtectionGap.Find(requested.ToImmutableSortedDictionary(), getNetwork().Name, actual) is { } gap)
            throw new CniException(CniCode.InvalidConfiguration, $"{gap.Description}. {gap.Advice}");
    }

    /// <summary>A network without NAT gets only a port with a host address, which the daemon refuses.</summary>
    private List<string>? SelectPorts(ClusterNetwork network) =>
        network switch
        {
            { HasNat: true, IsInternal: false } => RequestedPorts.ReadPodman(_ports),
            { HasNat: false, IsIsolated: false, IsClosed: false }
                when RequestedPorts.ReadPodman(_ports).Find(PortRules.NamesAddress) is { } port => [port],
            _ => null,
        };

    /// <param name="getNetwork">Queries the daemon. An ordinary join does not call it.</param>
    public JoinEndpointRequest ToJoinRequest(string netns, Func<ClusterNetwork> getNetwork)
    {
        // Podman's Docker API lists an address twice if the client sets it in both fields, as Compose does.
        var ips = _options.ReadStrings("static_ips").Distinct().ToList();
        var (ip4, ip6) = (ips.FindAll(i => !PodmanNetwork.IsV6(i)), ips.FindAll(PodmanNetwork.IsV6));
        // 'podman network reload' requests the previous addresses and MAC address, but the server assigns a lease.
        if (ip4.Count > 0 && _options.ReadString("static_mac").Length > 0 && getNetwork().UsesDhcp)
            ip4.Clear();
        var isOnePerFamily = ip4.Count < 2 && ip6.Count < 2;
        var (routes, defaultRoute) = BuildRoutes(getNetwork);
        return new JoinEndpointRequest(Network, netns, Endpoint, IfName: _options.ReadString("interface_name"))
        {
            Ip = isOnePerFamily ? ip4.FirstOrDefault() : null,
            Ip6 = isOnePerFamily ? ip6.FirstOrDefault() : null,
            Addresses = isOnePerFamily
                ? null
                :
                [
                    .. ip4.Count == 0 && getNetwork().UsesDhcp
                        ? ["0.0.0.0/0"]
                        : GetAddressesOrWildcard(ip4, "0.0.0.0/0"),
                    .. GetAddressesOrWildcard(ip6, "::/0"),
                ],
            MacAddress =
                _options.ReadString("static_mac") is { Length: > 0 } mac && getNetwork().HasOwnMacs ? mac : null,
            MustBeNew = true,
            Routes = routes,
            DefaultRoute = defaultRoute,
            Publish = _ports.Count > 0 ? SelectPorts(getNetwork()) : null,
            Names = new()
            {
                Runtime = "podman",
                Container = NameSyntax.KeepIfValid(_name),
                ContainerId = _id,
                Network = NameSyntax.KeepIfValid(_network.ReadString("name")),
                Aliases = NameSyntax.SelectAliases(_options.ReadStrings("aliases"), _name, _id),
                HostName = _hostName,
            },
        };
    }

    /// <summary>
    /// Rejects a user-specified MAC address. The parent's MAC is allowed, because <c>podman network reload</c> requests
    /// it.
    /// </summary>
    public void CheckMac(EndpointDetail joined)
    {
        var mac = _options.ReadString("static_mac");
        if (mac.Length > 0 && !mac.Equals(joined.Mac, StringComparison.OrdinalIgnoreCase))
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--mac-address {mac}: not supported, because ipvlan interfaces share their parent's MAC address. Omit "
                    + "the option, or use a network with '-o link=macvlan' or '-o nat=on'"
            );
        }
    }

    /// <summary>Returns the requested addresses that a DHCP server did not assign.</summary>
    public IEnumerable<string> GetMissingIps(EndpointDetail joined) =>
        joined.Lease is null
            ? []
            : _options
                .ReadStrings("static_ips")
                .Where(i => !PodmanNetwork.IsV6(i))
                .Except(joined.Addresses.Select(a => a.Split('/')[0]));

    /// <summary>Writes the response to <c>setup</c>.</summary>
    /// <param name="dns">The lease whose DNS settings the container uses, or null to leave them to Podman.</param>
    public static void Write(Utf8JsonWriter json, EndpointDetail joined, EndpointLease? dns)
    {
        CniResultWriter.WriteStrings(json, "dns_server_ips", dns?.DnsServers ?? []);
        CniResultWriter.WriteStrings(json, "dns_search_domains", dns?.SearchDomains ?? []);
        json.WriteStartObject("interfaces");
        json.WriteStartObject(joined.IfName);
        json.WriteString("mac_address", joined.Mac);
        json.WriteStartArray("subnets");
        foreach (var (n, address) in joined.Addresses.Index())
        {
            json.WriteStartObject();
            json.WriteString("ipnet", address);
            if (joined.Gateways.ElementAtOrDefault(n) is { Length: > 0 } gateway)
                json.WriteString("gateway", gateway);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>
    /// Returns the requested addresses of one IP family. If there are none, returns the wildcard (any free address),
    /// provided that the network has a subnet of that family.
    /// </summary>
    private List<string> GetAddressesOrWildcard(List<string> requested, string wildcard) =>
        requested.Count > 0 ? requested
        : _network
            .ReadObjects("subnets")
            .Any(s => PodmanNetwork.IsV6(s.ReadString("subnet")) == PodmanNetwork.IsV6(wildcard))
            ? [wildcard]
        : [];

    /// <summary>Parses a per-container option, as in <c>--network one:default_route=no</c>.</summary>
    private bool? ReadOption(string name)
    {
        if (_options.ReadObject("options") is not { } options)
            return null;
        if (
            options.EnumerateObject().Select(o => o.Name).FirstOrDefault(n => n is not (RouteOption or DnsOption)) is
            { } unknown
        )
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--network {_network.ReadString("name")}:{unknown}=...: unknown option '{unknown}'. Only "
                    + $"{RouteOption}, {DnsOption} and Podman's built-in options are supported"
            );
        }

        return options.ReadString(name) switch
        {
            "" => null,
            var text when BooleanText.Parse(text) is { } flag => flag,
            var other => throw new CniException(
                CniCode.InvalidConfiguration,
                $"--network {_network.ReadString("name")}:{name}={other}: must be yes or no"
            ),
        };
    }

    /// <returns>The join's routes and default route choice. Each is null if the network's setting applies.</returns>
    private (List<string>? Routes, bool? DefaultRoute) BuildRoutes(Func<ClusterNetwork> getNetwork)
    {
        var options = new PodmanOptions(_network);
        var defaultRoute = ReadOption(RouteOption) ?? (options.HasNoDefaultRoute ? false : null);
        var routes = PodmanRoutes.Read(_network);
        if (routes.Count == 0 && options.Metric is null)
            return (null, defaultRoute);

        var network = getNetwork();
        if (!(defaultRoute ?? network.WantsDefaultRoute))
            return (routes.Count == 0 ? null : routes, defaultRoute);
        // Other ipvland networks have IPv4 metric 0, so a route that Podman would prefer must replace theirs.
        return (
            PodmanRoutes.AddDefaults(routes, network, options.Metric),
            options.Metric < PodmanDefaultMetric ? true : defaultRoute
        );
    }

    private static CniException CreateMissingFieldError(string fieldName) =>
        new(
            CniCode.InvalidConfiguration,
            $"{fieldName} is missing from Podman's request. Podman 4.5 or later is required"
        );
}
