using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni;

/// <summary>Writes results and errors to stdout in the format of the requested CNI version.</summary>
internal static class CniResultWriter
{
    /// <summary>The output is never embedded in HTML, so relaxed escaping is safe.</summary>
    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static void Write(Stream output, Action<Utf8JsonWriter> writeProperties)
    {
        using var buffer = new MemoryStream();
        using (var json = new Utf8JsonWriter(buffer, WriterOptions))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteEndObject();
        }

        buffer.WriteByte((byte)'\n');
        var text = Encoding.UTF8.GetString(buffer.GetBuffer(), 0, (int)buffer.Length);
        output.Write(Encoding.UTF8.GetBytes(PrintableText.Escape(text)));
        output.Flush();
    }

    public static void WriteError(Stream output, string version, CniException error) => Write(output, json =>
        {
            json.WriteString("cniVersion", version);
            json.WriteNumber("code", error.Code);
            json.WriteString("msg", error.Message);
            if (error.Details.Length > 0)
                json.WriteString("details", error.Details);
        });

    public static void WriteVersions(Stream output) => Write(output, json =>
        {
            json.WriteString("cniVersion", Configuration.LatestVersion);
            json.WriteStartArray("supportedVersions");
            foreach (var version in Configuration.SupportedVersions)
                json.WriteStringValue(version);
            json.WriteEndArray();
        });

    /// <summary>
    /// Writes the ADD result. It extends the previous plugin's result (prevResult), or replaces it if our interface
    /// uses that plugin's addresses.
    /// </summary>
    public static void WriteAddResult(
        Stream output,
        Configuration configuration,
        EndpointDetail endpoint,
        CniIpamResult? ipamResult
    ) => Write(output, json =>
        {
            var previousResult = configuration is { UsesPreviousAddresses: false, Previous: { } previous }
                ? previous
                : default;
            json.WriteString("cniVersion", configuration.Version);
            if (configuration.IsVersionAtLeast("0.3.0"))
            {
                var interfaceIndex = WriteInterfaces(json, previousResult, endpoint, configuration);
                WriteIps(json, previousResult, interfaceIndex, endpoint, ipamResult, configuration);
                WriteRoutes(json, previousResult, endpoint.Hops, configuration);
            }
            else
            {
                LegacyResult.WriteSections(json, endpoint, ipamResult);
            }

            WriteDns(json, configuration, ipamResult, previousResult, endpoint.Lease);
        });

    /// <summary>Writes an array, unless it would be empty.</summary>
    public static void WriteStrings(Utf8JsonWriter json, string key, IReadOnlyList<string> values)
    {
        if (values.Count == 0)
            return;
        json.WriteStartArray(key);
        foreach (var value in values)
            json.WriteStringValue(value);
        json.WriteEndArray();
    }

    /// <returns>The index of the new container interface in the result's <c>interfaces</c> array.</returns>
    private static int WriteInterfaces(
        Utf8JsonWriter json,
        JsonElement previousResult,
        EndpointDetail endpoint,
        Configuration configuration
    )
    {
        json.WriteStartArray("interfaces");
        var interfaceIndex = Copy(json, previousResult, "interfaces");
        json.WriteStartObject();
        json.WriteString("name", endpoint.IfName);
        if (endpoint.Mac.Length > 0)
            json.WriteString("mac", endpoint.Mac);
        if (endpoint.Mtu > 0 && configuration.IsVersionAtLeast(Configuration.LatestVersion))
            json.WriteNumber("mtu", endpoint.Mtu);
        json.WriteString("sandbox", endpoint.Sandbox);
        json.WriteEndObject();
        json.WriteEndArray();
        return interfaceIndex;
    }

    private static void WriteIps(
        Utf8JsonWriter json,
        JsonElement previousResult,
        int @interface,
        EndpointDetail endpoint,
        CniIpamResult? ipamResult,
        Configuration configuration
    )
    {
        json.WriteStartArray("ips");
        Copy(json, previousResult, "ips");
        foreach (var (n, address) in endpoint.Addresses.Index())
        {
            json.WriteStartObject();
            if (!configuration.IsVersionAtLeast("1.0.0"))
                json.WriteString("version", address.Contains(':', StringComparison.Ordinal) ? "6" : "4");
            json.WriteNumber("interface", @interface);
            json.WriteString("address", address);
            if ((ipamResult?.GetGateway(address) ?? endpoint.Gateways.ElementAtOrDefault(n)) is { Length: > 0 } gateway)
                json.WriteString("gateway", gateway);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteRoutes(
        Utf8JsonWriter json,
        JsonElement previousResult,
        IReadOnlyList<EndpointRoute> routes,
        Configuration configuration
    )
    {
        json.WriteStartArray("routes");
        Copy(json, previousResult, "routes");
        foreach (var route in routes)
        {
            json.WriteStartObject();
            json.WriteString("dst", route.Destination);
            if (route.Via.Length > 0)
                json.WriteString("gw", route.Via);
            if (configuration.IsVersionAtLeast(Configuration.LatestVersion))
            {
                WriteIfNonZero(json, "mtu", route.Mtu);
                WriteIfNonZero(json, "advmss", route.AdvMss);
                WriteIfNonZero(json, "priority", route.Metric);
                WriteIfNonZero(json, "table", route.Table);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteIfNonZero(Utf8JsonWriter json, string key, uint number)
    {
        if (number > 0)
            json.WriteNumber(key, number);
    }

    private static void WriteDns(
        Utf8JsonWriter json,
        Configuration configuration,
        CniIpamResult? ipamResult,
        JsonElement previousResult,
        EndpointLease? lease
    )
    {
        // Runtimes that rewrite a configuration may add an empty section.
        var isConfigured =
            configuration.Root.Get("dns") is { ValueKind: JsonValueKind.Object } own && own.EnumerateObject().Any();
        if (!isConfigured && lease is not null && lease.DnsServers.Count + lease.SearchDomains.Count > 0)
        {
            json.WriteStartObject("dns");
            WriteStrings(json, "nameservers", lease.DnsServers);
            WriteStrings(json, "search", lease.SearchDomains);
            json.WriteEndObject();
            return;
        }

        var dns = configuration.Root.Get("dns")
            ?? (ipamResult is { Dns.ValueKind: JsonValueKind.Object } ? ipamResult.Dns : previousResult.Get("dns"));
        json.WritePropertyName("dns");
        if (dns is { ValueKind: JsonValueKind.Object } section)
        {
            section.WriteTo(json);
            return;
        }

        json.WriteStartObject();
        json.WriteEndObject();
    }

    private static int Copy(Utf8JsonWriter json, JsonElement previousResult, string list)
    {
        var copied = 0;
        foreach (var element in previousResult.ReadArray(list))
        {
            element.WriteTo(json);
            copied++;
        }

        return copied;
    }
}
