using System.Globalization;
using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni.Netavark;

/// <summary>A container in a network, as Podman describes it for <c>setup</c> and <c>teardown</c>.</summary>
internal sealed class PodmanContainer
{
    private const string RouteOption = "default_route";

    /// <summary>The length of a short container ID, as in <c>podman ps</c>.</summary>
    private const int IdDigits = 12;

    /// <summary>Keeps the endpoint name within the node's limit of 128 characters.</summary>
    private const int NameLetters = 100;

    private readonly JsonElement _network;
    private readonly JsonElement _options;
    private readonly string _id;

    public PodmanContainer(JsonElement call)
    {
        _network = call.Object("network") ?? throw Lacks("network");
        _options = call.Object("network_options") ?? throw Lacks("network_options");
        _id = call.Text("container_id");
        if (_id.Length < IdDigits || !_id.All(char.IsAsciiLetterOrDigit))
            throw Lacks("container_id");
        _id = _id[..IdDigits];
        var name = call.Text("container_name");
        Endpoint = $"{(name.Length > NameLetters ? name[..NameLetters] : name)}.{_id}".TrimStart('.');
        Published = string.Join(
            ' ',
            call.Objects("port_mappings").Select(p => $"{p.Number("host_port")}:{p.Number("container_port")}")
        );
    }

    public string Network => PodmanNetwork.NameOf(_network);

    /// <summary>
    /// The endpoint name: the container name for readability, and the ID, which survives a rename, for lookup.
    /// </summary>
    public string Endpoint { get; }

    public string Asker => $"Podman, container {_id}";

    /// <summary>The port mappings from -p, or empty if there are none.</summary>
    public string Published { get; }

    public bool IsItsOwn(string endpoint) => endpoint.EndsWith("." + _id, StringComparison.Ordinal);

    public JoinEndpointRequest ToJoin(string netns)
    {
        var ips = _options.Texts("static_ips").ToList();
        var (ip4, ip6) = (ips.FindAll(i => !PodmanNetwork.IsV6(i)), ips.FindAll(PodmanNetwork.IsV6));
        var isOneEach = ip4.Count < 2 && ip6.Count < 2;
        var defaultRoute = DefaultRoute();
        return new JoinEndpointRequest(Network, netns, Endpoint, IfName: _options.Text("interface_name"))
        {
            Ip = isOneEach ? ip4.FirstOrDefault() : null,
            Ip6 = isOneEach ? ip6.FirstOrDefault() : null,
            Addresses = isOneEach ? null : [.. Or(ip4, "0.0.0.0/0"), .. Or(ip6, "::/0")],
            MustBeNew = true,
            Routes = Routes(defaultRoute),
            DefaultRoute = defaultRoute,
        };
    }

    /// <summary>
    /// Rejects a user-specified MAC address. The parent's MAC is allowed, because <c>podman network reload</c> requests
    /// it.
    /// </summary>
    public void CheckMac(EndpointDetail joined)
    {
        var mac = _options.Text("static_mac");
        if (mac.Length > 0 && !mac.Equals(joined.Mac, StringComparison.OrdinalIgnoreCase))
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--mac-address {mac}: not supported, because ipvlan interfaces share their parent's MAC address. Omit "
                    + "the option, or use macvlan"
            );
        }
    }

    /// <summary>Writes the response to <c>setup</c>.</summary>
    public static void Write(Utf8JsonWriter json, EndpointDetail joined)
    {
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
    /// Returns the requested addresses of a family or, if there are none and the network has that family, a wildcard.
    /// </summary>
    private List<string> Or(List<string> named, string any) =>
        named.Count > 0 ? named
        : _network.Objects("subnets").Any(s => PodmanNetwork.IsV6(s.Text("subnet")) == PodmanNetwork.IsV6(any)) ? [any]
        : [];

    /// <summary>Parses the per-container option in <c>--network one:default_route=no</c>.</summary>
    private bool? DefaultRoute()
    {
        if (_options.Object("options") is not { } options)
            return null;
        if (options.EnumerateObject().Select(o => o.Name).FirstOrDefault(n => n != RouteOption) is { } unknown)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--network {_network.Text("name")}:{unknown}=...: unknown option '{unknown}'. Only {RouteOption} and "
                    + "Podman's built-in options are supported"
            );
        }

        return options.Text(RouteOption) switch
        {
            "" => null,
            "yes" => true,
            "no" => false,
            var other => throw new CniException(
                CniCode.InvalidConfiguration,
                $"--network {_network.Text("name")}:{RouteOption}={other}: must be yes or no"
            ),
        };
    }

    /// <summary>
    /// Returns the routes from <c>podman network create --route</c>, plus the default route, which the node does not
    /// add when routes are explicit.
    /// </summary>
    private List<string>? Routes(bool? defaultRoute)
    {
        var routes = _network.Objects("routes").Select(RouteOf).ToList();
        if (routes.Count == 0)
            return null;
        if (defaultRoute ?? PodmanNetwork.Option(_network, RouteOption) != "no" && !_network.Flag("internal"))
        {
            var gateways = _network.Objects("subnets").Where(s => s.Text("gateway").Length > 0);
            routes.AddRange(
                gateways.Select(s => PodmanNetwork.IsV6(s.Text("subnet")) ? "::/0" : "0.0.0.0/0").Distinct()
            );
        }

        return routes;
    }

    private static string RouteOf(JsonElement route)
    {
        var metric = route.Number("metric");
        return $"{route.Text("destination")} via {route.Text("gateway")}"
            + (metric == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" metric {metric}"));
    }

    private static CniException Lacks(string what) =>
        new(CniCode.InvalidConfiguration, $"{what} is missing from Podman's request. Podman 4.4 or later is required");
}
