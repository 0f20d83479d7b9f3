using System.Text.Json;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni;

/// <summary>
/// Reads the network options in a configuration. The plugin accepts the reference plugin's keys and the names that
/// <c>ipvlanctl network create -o</c> uses. The daemon validates the values.
/// </summary>
internal static class NetworkOptionKeys
{
    private const string HostParentPrefix = "parent@";
    private const string DockerMtu = "com.docker.network.driver.mtu";

    /// <summary>The options that keep their name. A test compares this list with the daemon's.</summary>
    private static readonly string[] Names =
    [
        "parent",
        "parent_in",
        "ipvlan_mode",
        "ipvlan_flag",
        "link",
        "macvlan_mode",
        "addresses6",
        "default_route",
        "host_access",
        "nat",
        "nat_allow",
        "com.docker.network.host_ipv4",
        "addresses",
        "host_address",
        "dns",
        "discovery",
        "service_address",
        "address_probe",
        "repair",
        "originate",
        "between_racks",
        "within_rack",
        "policy",
        "encrypted",
        "block_size",
        "block_size6",
    ];

    /// <exception cref="CniException">A value has the wrong type, or two keys contradict each other.</exception>
    public static Dictionary<string, string> Read(JsonElement root)
    {
        if (root.Get("gateway") is not null)
        {
            throw new CniException(
                CniCode.Unsupported,
                "gateway: not supported next to \"type\". Set the gateway and the routes in the \"ipam\" section"
            );
        }

        var options = new Dictionary<string, string>();
        foreach (var name in Names)
        {
            // A "dns" object is the standard CNI section. A list of addresses is meant for another plugin.
            var key = (name, root.Get(name)?.ValueKind);
            if (key is not (("dns", JsonValueKind.Object) or ("addresses", JsonValueKind.Array)))
                Set(name, name, ReadText(root, name, isYesNo: name == "default_route"));
        }

        foreach (var property in root.EnumerateObject())
        {
            var key = property.Name;
            if (key.StartsWith(HostParentPrefix, StringComparison.OrdinalIgnoreCase))
                Set(key, HostParentPrefix + key[HostParentPrefix.Length..], property.ReadString());
        }

        Set("master", "parent", root.ReadString("master"));
        Set("mode", GetModeOption(root.ReadString("mode")), root.ReadString("mode"));
        Set("flag", "ipvlan_flag", root.ReadString("flag"));
        Set("linkInContainer", "parent_in", root.ReadBoolean("linkInContainer") ? "container" : "");
        Set("mtu", "mtu", root.ReadInt32("mtu") == 0 ? "" : ReadText(root, "mtu"));
        Set(DockerMtu, "mtu", ReadText(root, DockerMtu));
        return options;

        void Set(string key, string option, string value)
        {
            if (value.Length > 0 && !options.TryAdd(option, value) && options[option] != value)
            {
                throw new CniException(
                    CniCode.InvalidConfiguration,
                    $"{key}: '{value}' contradicts {option} '{options[option]}'. Remove one of the two keys"
                );
            }
        }
    }

    /// <summary>Returns the option for a <c>mode</c>, whose values differ between the two reference plugins.</summary>
    public static string GetModeOption(string mode) =>
        mode is "bridge" or "private" or "vepa" or "passthru" ? "macvlan_mode" : "ipvlan_mode";

    /// <summary>Returns whether containers have MAC addresses of their own, as with macvlan or NAT.</summary>
    /// <param name="find">Returns an option's value, or an empty string or null if it is not set.</param>
    public static bool HasOwnMacs(Func<string, string?> find) =>
        find("link") == "macvlan" || find("macvlan_mode") is { Length: > 0 } || CniConventions.IsNat(find("nat"));

    private static string ReadText(JsonElement root, string name, bool isYesNo = false) =>
        root.Get(name) switch
        {
            { ValueKind: JsonValueKind.True } when isYesNo => "yes",
            { ValueKind: JsonValueKind.False } when isYesNo => "no",
            { ValueKind: JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False } value =>
                value.GetRawText(),
            _ => root.ReadString(name),
        };
}
