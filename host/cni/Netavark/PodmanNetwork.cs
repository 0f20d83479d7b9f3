using System.Net;
using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni.Netavark;

/// <summary>A network as Podman describes it.</summary>
internal static class PodmanNetwork
{
    /// <summary>
    /// The label that names the host on which Podman created the network. Podman does not notify plugins when it
    /// removes a network, so ipvland on that host uses the label to detect leftover networks.
    /// </summary>
    private const string CreatorLabel = "podman";

    /// <summary>The request fields that the response overrides.</summary>
    private static readonly string[] OverriddenFields =
    [
        "dns_enabled",
        "ipam_options",
        "ipv6_enabled",
        "options",
        "subnets",
    ];

    public static string GetName(JsonElement network) =>
        network.ReadObject("options")?.ReadString(PodmanOptions.NetworkKey) is { Length: > 0 } named
            ? named
            : network.ReadString("name");

    /// <summary>
    /// Returns the equivalent create request. Podman validates a network after the plugin has returned, and does not
    /// report a failure to the plugin. Everything that Podman would reject is therefore rejected here.
    /// </summary>
    public static CreateNetworkRequest Read(JsonElement network, PodmanOptions options)
    {
        CheckSupported(network);
        PodmanRoutes.Read(network);
        var subnets = network.ReadObjects("subnets").ToList();
        var isV6Only = subnets.Count > 0 && subnets.TrueForAll(s => IsV6(s.ReadString("subnet")));
        return new(
            GetName(network),
            [.. subnets.Select(s => s.ReadString("subnet"))],
            [.. subnets.Select(s => s.ReadString("gateway")).Where(g => g.Length > 0).Distinct()],
            [.. subnets.Select(s => s.ReadObject("lease_range")).OfType<JsonElement>().Select(FormatRange)],
            new Dictionary<string, string>(),
            network.ReadBoolean("internal"),
            !isV6Only || options.UsesDhcp,
            options.ForNetwork,
            new Dictionary<string, string>(ReadDictionary(network, "labels"))
            {
                [CreatorLabel] = Environment.MachineName,
            }
        )
        {
            Ipv6 = network.ReadBoolean("ipv6_enabled"),
        };
    }

    /// <summary>
    /// Writes the response to <c>create</c>: the request with the network's actual subnets. Naming an IPAM driver
    /// disables Podman's host-local IPAM. DNS is disabled, because Podman's server does not listen on ipvlan networks.
    /// </summary>
    public static void Write(Utf8JsonWriter json, JsonElement request, ClusterNetwork network)
    {
        foreach (var member in request.EnumerateObject().Where(m => !OverriddenFields.Contains(m.Name)))
            member.WriteTo(json);
        json.WriteBoolean("dns_enabled", false);
        json.WriteBoolean("ipv6_enabled", network.Subnets.Any(s => IsV6(s.Prefix)));
        json.WriteStartObject("ipam_options");
        json.WriteString("driver", "ipvland");
        json.WriteEndObject();

        var options = ReadDictionary(request, "options");
        if (network.Name != GetName(request))
            options[PodmanOptions.NetworkKey] = network.Name;
        json.WriteStartObject("options");
        foreach (var (name, value) in options)
            json.WriteString(name, value);
        json.WriteEndObject();

        json.WriteStartArray("subnets");
        foreach (var subnet in network.Subnets)
        {
            json.WriteStartObject();
            json.WriteString("subnet", subnet.Prefix);
            // Podman rejects a gateway outside the subnet. Containers get theirs from the daemon in any case.
            if (IPAddress.TryParse(subnet.Gateway, out var gateway) && IPNetwork.Parse(subnet.Prefix).Contains(gateway))
                json.WriteString("gateway", subnet.Gateway);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Describes how the network differs from what the same command gives with Podman's own driver.</summary>
    public static IEnumerable<string> GetWarnings(
        CreateNetworkRequest request,
        PodmanOptions options,
        ClusterNetwork network
    )
    {
        var fix =
            $"To change this, remove the network with 'podman network rm' and 'ipvlanctl network rm {network.Name}', "
            + "and create it with";
        if (request.Internal && !network.HasNat)
        {
            yield return $"network {network.Name} is isolated from the LAN because of --internal. Podman's ipvlan "
                + $"driver would only omit the default route. {fix} '-o parent=LINK -o no_default_route=1' instead "
                + "of --internal";
        }
        else if (network.IsIsolated && !options.NamesNetwork)
        {
            yield return $"network {network.Name} is isolated from the LAN because it has no parent. Podman's ipvlan "
                + $"driver would use the interface of the default route. {fix} '-o parent=auto'";
        }

        if (network is { UsesDhcp: true, HasDns: false } && options.UsesLeaseDns is null)
        {
            yield return "containers use the DNS servers of their lease, and Podman then ignores --dns. To use --dns, "
                + $"add '-o {PodmanOptions.LeaseDnsKey}=no'";
        }

        foreach (var range in request.IpRanges!.Except(network.Subnets.Select(s => s.Range)))
        {
            yield return $"--ip-range {range} has no effect, because the cluster's network {network.Name} has a "
                + $"different range. Change it for all hosts with "
                + $"'ipvlanctl network update --ip-range {range} {network.Name}'";
        }
    }

    public static bool IsV6(string address) => address.Contains(':', StringComparison.Ordinal);

    public static Dictionary<string, string> ReadDictionary(JsonElement network, string name) =>
        network.ReadObject(name) is { } pairs
            ? pairs.EnumerateObject().ToDictionary(p => p.Name, p => p.Value.GetString() ?? "")
            : [];

    private static void CheckSupported(JsonElement network)
    {
        if (
            network.ReadObject("ipam_options")?.ReadString("driver")
            is { } driver
                and not ("" or "host-local" or "dhcp" or "ipvland")
        )
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--ipam-driver {driver}: not supported, because ipvland assigns the addresses itself. Omit the "
                    + "option, or use '--ipam-driver dhcp'"
            );
        }

        if (network.ReadStrings("network_dns_servers").FirstOrDefault() is { } server)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"--dns {server}: not supported, because Podman's name server does not serve ipvlan networks. Pass "
                    + "--dns to 'podman run' instead"
            );
        }
    }

    /// <summary>
    /// Formats a lease range, as a prefix if possible. Podman omits a prefix's first address: --ip-range
    /// 192.168.1.128/25 arrives as 192.168.1.129 to 192.168.1.255.
    /// </summary>
    private static string FormatRange(JsonElement range)
    {
        var (start, end) = (range.ReadString("start_ip"), range.ReadString("end_ip"));
        if (
            IPAddress.TryParse(start, out var first)
            && IPAddress.TryParse(end, out var last)
            && first.AddressFamily == last.AddressFamily
        )
        {
            if (BuiltInIpamConfig.FindExactPrefix(first, last) is { } exact)
                return exact;
            var before = first.GetAddressBytes();
            if (before[^1]-- > 0 && BuiltInIpamConfig.FindExactPrefix(new(before), last) is { } prefix)
                return prefix;
        }

        return $"{start}-{end}";
    }
}
