using System.Text.Json.Nodes;

namespace IpvlanActors.Ctl.Compose;

/// <summary>The options with which Docker restricts a bridge, and which a NAT network in its place lacks.</summary>
internal static class BridgeOptions
{
    public const string Prefix = "com.docker.network.bridge.";

    private const string Icc = $"{Prefix}enable_icc";
    private const string Masquerade = $"{Prefix}enable_ip_masquerade";
    private const string Binding = $"{Prefix}host_binding_ipv4";

    /// <summary>The values that describe what a NAT network does anyway.</summary>
    private static readonly Dictionary<string, string> Unrestricted = new()
    {
        [Icc] = "true",
        [Masquerade] = "true",
        [Binding] = "0.0.0.0",
    };

    public static bool IsUnrestricted(KeyValuePair<string, string> option) => Unrestricted.Contains(option);

    /// <summary>
    /// Returns dockerd's default-network-opts for bridges. It shows them only in a new network, and one that is
    /// config-only changes nothing on the host.
    /// </summary>
    public static async Task<Dictionary<string, string>> ReadDefaults(ComposeEngine engine)
    {
        var name = $"ipvland-probe-{Guid.NewGuid():N}";
        await engine.Read("network", "create", "--config-only", "--driver=bridge", name);
        try
        {
            var options = JsonNode.Parse(await engine.Read("network", "inspect", "--format={{json .Options}}", name));
            return options?.AsObject().ToDictionary(o => o.Key, o => (string)o.Value!) ?? [];
        }
        finally
        {
            await engine.TryRead("network", "rm", name);
        }
    }

    /// <summary>Describes each of dockerd's restrictions that a network would lose on this host.</summary>
    public static IEnumerable<string> Check(
        Dictionary<string, string> defaults,
        ComposeNetwork network,
        ServicePlacement placement,
        ComposeArguments arguments
    )
    {
        var definition = network.ReadDefinition([]);
        var services = placement
            .Project.Services.Values.Where(s => s.Networks.Contains(network.Key) && !placement.IsElsewhere(s.Name))
            .ToList();
        var publishers = services.Where(s => s.HasPortWithoutAddress || arguments.AddsPortWithoutAddress(s.Name));
        return from option in defaults
            where services.Count > 0 && !IsUnrestricted(option) && !definition.Options!.ContainsKey(option.Key)
            let remedy = option.Key switch
            {
                Icc when definition.Options!.GetValueOrDefault("policy") != "closed" =>
                    "Add 'policy: closed' to its driver_opts",
                Masquerade when !definition.Internal =>
                    "Add 'internal: true' to the network, which also closes its published ports",
                Binding when string.Join(", ", publishers.Select(s => s.Name)) is { Length: > 0 } names =>
                    $"Give each published port of {names} an address, as in 127.0.0.1:8080:80",
                _ => null,
            }
            where remedy is not null
            select $"dockerd's default-network-opts have {option.Key}={option.Value}, which would not apply to "
                + $"network {network.Name}. {remedy}. To lift the restriction instead, add "
                + $"'{option.Key}: \"{Unrestricted[option.Key]}\"' to the network's driver_opts.";
    }
}
