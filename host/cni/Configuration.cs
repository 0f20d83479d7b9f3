using System.Text.Json;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni;

/// <summary>
/// The network configuration from stdin. Accepts the keys of the standard ipvlan CNI plugin as well as ours.
/// </summary>
/// <param name="Root">The parsed document. Delegated plugins receive the original bytes.</param>
internal sealed record Configuration(byte[] Bytes, JsonElement Root)
{
    public const string OldestVersion = "0.1.0";

    public const string LatestVersion = "1.1.0";

    /// <summary>The supported CNI versions, oldest first.</summary>
    public static readonly string[] SupportedVersions =
    [
        OldestVersion,
        "0.2.0",
        "0.3.0",
        "0.3.1",
        "0.4.0",
        "1.0.0",
        LatestVersion,
    ];

    public const string DefaultSocket = "/run/ipvland/api.sock";

    /// <summary>The CNI version. A configuration without one has the oldest.</summary>
    public string Version => Root.ReadString("cniVersion") is { Length: > 0 } version ? version : OldestVersion;

    public string Name => field ??= Root.ReadString("name");

    /// <summary>
    /// The name of the ipvland network to join: the <c>network</c> key, which selects an existing one, or else the CNI
    /// configuration's <c>name</c>.
    /// </summary>
    public string Network => field ??= Root.ReadString("network") is { Length: > 0 } named ? named : Name;

    public bool IsCreatedOnFirstUse => Root.ReadString("network").Length == 0;

    public string Socket => Root.ReadString("socket");

    /// <summary>Whether this interface provides the default route, or null to use the network's setting.</summary>
    public bool? ProvidesDefaultRoute => Root.Get("defaultRoute") is null ? null : Root.ReadBoolean("defaultRoute");

    /// <summary>Whether ADD omits a bandwidth limit that the node cannot enforce, instead of failing.</summary>
    public bool IsBandwidthOptional => Root.ReadBoolean("bandwidthOptional");

    public JsonElement Ipam => Root.Get("ipam") ?? default;

    /// <summary>The delegated IPAM plugin, or empty if ipvland allocates the addresses.</summary>
    public string DelegatedIpamType =>
        Ipam.ReadString("type") is var type && type != CniConventions.BuiltInIpam ? type : "";

    /// <summary>Whether the daemon leases the IPv4 address. The <c>dhcp</c> IPAM plugin is unrelated to this.</summary>
    public bool UsesDhcp =>
        Root.Get("addresses") is { ValueKind: JsonValueKind.String } source && source.ValueEquals("dhcp");

    public JsonElement? Previous => Root.Get("prevResult");

    /// <summary>Whether addresses come from the previous plugin in the chain, because no IPAM is configured.</summary>
    public bool UsesPreviousAddresses =>
        !HasIpam && !UsesDhcp && Previous is { } previous && previous.ReadArray("ips").Any();

    private bool HasIpam =>
        Root.Get("ipam") is { } ipam && (ipam.ValueKind != JsonValueKind.Object || ipam.EnumerateObject().Any());

    public static Configuration Read(byte[] bytes)
    {
        try
        {
            var root = JsonDocument.Parse(bytes).RootElement;
            return root.ValueKind == JsonValueKind.Object
                ? new(bytes, root)
                : throw new CniException(
                    CniCode.DecodingFailure,
                    "the network configuration on stdin must be an object"
                );
        }
        catch (JsonException)
        {
            throw new CniException(CniCode.DecodingFailure, "the network configuration on stdin is not valid JSON");
        }
    }

    /// <param name="minVersion">The CNI version that introduced the command.</param>
    public void Validate(string minVersion, string command)
    {
        if (!SupportedVersions.Contains(Version))
        {
            throw new CniException(
                CniCode.IncompatibleVersion,
                $"unsupported cniVersion '{Version}'. Supported versions: {string.Join(", ", SupportedVersions)}"
            );
        }

        if (!IsVersionAtLeast(minVersion))
        {
            throw new CniException(
                CniCode.IncompatibleVersion,
                $"{command} requires cniVersion {minVersion} or later, but the configuration specifies {Version}"
            );
        }

        if (
            Name.Length == 0
            || !char.IsAsciiLetterOrDigit(Name[0])
            || !Name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-')
        )
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"name: invalid value '{Name}'. It must start with a letter or digit and contain only letters, digits, "
                    + "'_', '.' and '-'"
            );
        }
    }

    public bool IsVersionAtLeast(string version) =>
        Array.IndexOf(SupportedVersions, Version) >= Array.IndexOf(SupportedVersions, version);

    /// <summary>Returns the node's socket path from the configuration, IPVLAND_SOCKET or the default.</summary>
    public string ResolveSocketPath(string? variable) =>
        Socket.Length > 0 ? Socket
        : string.IsNullOrEmpty(variable) ? DefaultSocket
        : variable;

    /// <summary>Returns the parent link if none is configured. <c>auto</c> is the link of the default route.</summary>
    /// <param name="isCheck">
    /// True for CHECK, where prevResult is our own ADD result and names the container's interface, not its parent.
    /// </param>
    public string GetDefaultMaster(bool isCheck)
    {
        const string Auto = "auto";
        if (isCheck || !UsesPreviousAddresses)
            return Auto;
        var interfaceNames = Previous!
            .Value.ReadArray("interfaces")
            .Select(i => i.ReadString("name"))
            .Where(n => n.Length > 0)
            .ToList();
        return interfaceNames is [var only]
            ? only
            : throw new CniException(
                CniCode.InvalidConfiguration,
                "master: required unless prevResult contains exactly one named interface"
            );
    }
}
