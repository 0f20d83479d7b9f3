using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni.Node;

/// <summary>
/// Reads and writes the API's JSON without JsonSerializer, which builds its type metadata in every process. README.md
/// has the measurements.
/// </summary>
internal static class NodeJson
{
    public static byte[] Write(JoinEndpointRequest request) =>
        Write(json =>
        {
            json.WriteString("network", request.Network);
            json.WriteString("netns", request.Netns);
            Text(json, "name", request.Name);
            Text(json, "ip", request.Ip);
            Text(json, "ip6", request.Ip6);
            Text(json, "ifName", request.IfName);
            WriteWantedNetwork(json, request.Wish);
            json.WriteBoolean("mustBeNew", request.MustBeNew);
            WriteArray(json, "addresses", request.Addresses);
            WriteArray(json, "routes", request.Routes);
            if (request.DefaultRoute is { } defaultRoute)
                json.WriteBoolean("defaultRoute", defaultRoute);
            WriteNames(json, request.Names);
            Text(json, "macAddress", request.MacAddress);
            WriteArray(json, "publish", request.Publish);
            if (request.Bandwidth is not { } limits)
                return;
            json.WriteStartObject("bandwidth");
            json.WriteNumber("ingressRate", limits.IngressRate);
            json.WriteNumber("ingressBurst", limits.IngressBurst);
            json.WriteNumber("egressRate", limits.EgressRate);
            json.WriteNumber("egressBurst", limits.EgressBurst);
            json.WriteEndObject();
        });

    public static byte[] Write(CreateNetworkRequest request) => Write(json => WriteNetworkProperties(json, request));

    public static byte[] Write(CheckRequest request) =>
        Write(json =>
        {
            json.WriteString("network", request.Network);
            WriteWantedNetwork(json, request.Wish);
            WriteArray(json, "addresses", request.Addresses);
        });

    /// <exception cref="JsonException">The body is not an endpoint.</exception>
    public static EndpointDetail ReadEndpoint(byte[] body) => Read(body, e => new EndpointDetail(
            Text(e, "id"),
            Text(e, "name"),
            Text(e, "network"),
            Text(e, "networkId"),
            ReadStrings(e, "addresses"),
            Text(e, "ifName"),
            Text(e, "sandbox"),
            ReadStrings(e, "routes"),
            Text(e, "state"),
            Text(e, "reason"),
            e.GetProperty("created").GetDateTimeOffset()
        )
        {
            Mac = Text(e, "mac"),
            Mtu = e.GetProperty("mtu").GetInt32(),
            Gateways = ReadStrings(e, "gateways"),
            Hops =
            [
                .. e.GetProperty("hops")
                    .EnumerateArray()
                    .Select(h => new EndpointRoute(Text(h, "destination"), Text(h, "via"))
                    {
                        Metric = h.GetProperty("metric").GetUInt32(),
                        Mtu = h.GetProperty("mtu").GetUInt32(),
                        AdvMss = h.GetProperty("advMss").GetUInt32(),
                        Table = h.GetProperty("table").GetUInt32(),
                    }),
            ],
            Bandwidth = ReadBandwidth(e),
            Lease = e.TryGetProperty("lease", out var lease) ? ReadLease(lease) : null,
            ServiceAddresses = ReadStrings(e, "serviceAddresses"),
            Note = Text(e, "note"),
            Differences = Text(e, "differences"),
            DisplayName = Text(e, "displayName"),
            NetworkDisplayName = Text(e, "networkDisplayName"),
            Names = ReadNames(e.GetProperty("names")),
        });

    /// <param name="network">
    /// The exact network name to keep. The daemon also matches ID prefixes, so its response may list another network's
    /// endpoints. An empty name keeps all.
    /// </param>
    /// <exception cref="JsonException">The body is not an endpoint list.</exception>
    public static IReadOnlyList<string> ReadEndpointNames(byte[] body, string network) =>
        Read(body, list =>
            list.EnumerateArray()
                .Where(e => network.Length == 0 || Text(e, "network") == network)
                .Select(e => Text(e, "name"))
                .ToList()
        );

    /// <exception cref="JsonException">The body has no name.</exception>
    public static string ReadName(byte[] body) => Read(body, reply => Text(reply, "name"));

    /// <exception cref="JsonException">The body is not a <see cref="Problem"/>.</exception>
    public static IReadOnlyList<ProblemReason> ReadReasons(byte[] body) =>
        Read(body, problem =>
            problem
                .GetProperty("reasons")
                .EnumerateArray()
                .Select(r => new ProblemReason(Text(r, "code"), Text(r, "text")))
                .ToList()
        );

    /// <summary>Returns null if there are no limits.</summary>
    private static EndpointBandwidth? ReadBandwidth(JsonElement endpoint) =>
        endpoint.TryGetProperty("bandwidth", out var limits) && limits.ValueKind == JsonValueKind.Object
            ? new()
            {
                IngressRate = limits.GetProperty("ingressRate").GetInt64(),
                IngressBurst = limits.GetProperty("ingressBurst").GetInt64(),
                EgressRate = limits.GetProperty("egressRate").GetInt64(),
                EgressBurst = limits.GetProperty("egressBurst").GetInt64(),
            }
            : null;

    private static byte[] Write(Action<Utf8JsonWriter> writeProperties)
    {
        using var buffer = new MemoryStream();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteEndObject();
        }

        return buffer.ToArray();
    }

    private static void WriteWantedNetwork(Utf8JsonWriter json, WantedNetwork? wantedNetwork)
    {
        if (wantedNetwork is not { Like: var network })
            return;
        json.WriteStartObject("wish");
        json.WriteStartObject("like");
        WriteNetworkProperties(json, network);
        json.WriteEndObject();
        json.WriteBoolean("make", wantedNetwork.Make);
        json.WriteEndObject();
    }

    private static void WriteNetworkProperties(Utf8JsonWriter json, CreateNetworkRequest network)
    {
        json.WriteString("name", network.Name);
        WriteArray(json, "subnets", network.Subnets);
        WriteArray(json, "gateways", network.Gateways);
        WriteArray(json, "ipRanges", network.IpRanges);
        WriteDictionary(json, "auxAddresses", network.AuxAddresses);
        json.WriteBoolean("internal", network.Internal);
        json.WriteBoolean("ipv4", network.Ipv4);
        if (network.Ipv6)
            json.WriteBoolean("ipv6", true);
        WriteDictionary(json, "options", network.Options);
        WriteDictionary(json, "labels", network.Labels);
        Text(json, "sharedAs", network.SharedAs);
    }

    private static void WriteNames(Utf8JsonWriter json, RequestedNames? names)
    {
        if (names is null)
            return;
        json.WriteStartObject("names");
        Text(json, "runtime", names.Runtime);
        Text(json, "container", names.Container);
        Text(json, "containerId", names.ContainerId);
        Text(json, "network", names.Network);
        WriteArray(json, "aliases", names.Aliases);
        WriteArray(json, "labels", names.Labels);
        Text(json, "hostName", names.HostName);
        Text(json, "service", names.Service);
        Text(json, "project", names.Project);
        Text(json, "pod", names.Pod);
        Text(json, "podUid", names.PodUid);
        Text(json, "namespace", names.Namespace);
        json.WriteEndObject();
    }

    private static void Text(Utf8JsonWriter json, string name, string? text)
    {
        if (text is not null)
            json.WriteString(name, text);
    }

    private static void WriteArray(Utf8JsonWriter json, string name, IReadOnlyList<string>? texts)
    {
        if (texts is null)
            return;
        json.WriteStartArray(name);
        foreach (var text in texts)
            json.WriteStringValue(text);
        json.WriteEndArray();
    }

    private static void WriteDictionary(Utf8JsonWriter json, string name, IReadOnlyDictionary<string, string>? pairs)
    {
        if (pairs is null)
            return;
        json.WriteStartObject(name);
        foreach (var (key, value) in pairs)
            json.WriteString(key, value);
        json.WriteEndObject();
    }

    private static T Read<T>(byte[] body, Func<JsonElement, T> read)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return read(document.RootElement);
        }
        catch (Exception e) when (e is KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new JsonException(e.Message);
        }
    }

    private static EndpointLease ReadLease(JsonElement lease) =>
        new()
        {
            State = Text(lease, "state"),
            Reason = Text(lease, "reason"),
            Server = Text(lease, "server"),
            ClientId = Text(lease, "clientId"),
            HostName = Text(lease, "hostName"),
            Renews = lease.GetProperty("renews").GetDateTimeOffset(),
            Expires = lease.GetProperty("expires").GetDateTimeOffset(),
            DnsServers = ReadStrings(lease, "dnsServers"),
            SearchDomains = ReadStrings(lease, "searchDomains"),
        };

    private static ContainerNames ReadNames(JsonElement names) =>
        new()
        {
            Runtime = Text(names, "runtime"),
            Container = Text(names, "container"),
            ContainerId = Text(names, "containerId"),
            Network = Text(names, "network"),
            Aliases = ReadStrings(names, "aliases"),
            Labels = ReadStrings(names, "labels"),
            Service = Text(names, "service"),
            Project = Text(names, "project"),
            Pod = Text(names, "pod"),
            Namespace = Text(names, "namespace"),
        };

    private static string Text(JsonElement parent, string name) =>
        parent.GetProperty(name).GetString() ?? throw new KeyNotFoundException(name);

    private static List<string> ReadStrings(JsonElement parent, string name) =>
        [.. parent.GetProperty(name).EnumerateArray().Select(e => e.GetString() ?? "")];
}
