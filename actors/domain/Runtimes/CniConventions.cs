namespace IpvlanActors.Domain.Runtimes;

/// <summary>The names on which the CNI plugin and the daemon agree. The plugin compiles this file too.</summary>
public static class CniConventions
{
    /// <summary>
    /// The label that marks a network definition as coming from a CNI file. Its value is the source of the addresses. A
    /// network keeps the label, which permits later CNI calls to adapt it.
    /// </summary>
    public const string Label = "ipvland.cni";

    /// <summary>
    /// The label of an endpoint that was joined without a requested limit. Its value is <c>ingress</c>, <c>egress</c>
    /// or <c>both</c>.
    /// </summary>
    public const string UnenforcedBandwidthLabel = "ipvland.bandwidth-unenforced";

    /// <summary>The name that the plugin gives the node for a command without a container, such as STATUS.</summary>
    public const string Caller = "CNI";

    /// <summary>The IPAM type that selects cluster allocation instead of a delegated plugin.</summary>
    public const string BuiltInIpam = "ipvland";

    /// <summary>A spelling of <c>nat=on</c> that selects L3 mode on a host of version 1.2.</summary>
    public const string FullNat = "full";

    /// <summary>Like <see cref="FullNat"/>, but such a host also closes unpublished ports.</summary>
    public const string OnlyNat = "only";

    /// <summary>The start of an endpoint's name if its network has the name of the CNI configuration.</summary>
    public const string EndpointPrefix = "cni.";

    /// <summary>Returns whether a value of the option <c>nat</c> turns it on.</summary>
    public static bool IsNat(string? value) => value is FullNat or OnlyNat || BooleanText.Parse(value ?? "") == true;

    /// <summary>Returns the start of an endpoint's name if its network has another name.</summary>
    public static string GetQualifiedPrefix(string configuration) => $"cni-{EscapeDots(configuration)}.";

    /// <summary>Converts an endpoint's name for use in a network with another name than the configuration.</summary>
    public static string Qualify(string endpoint, string configuration) =>
        endpoint.StartsWith(EndpointPrefix, StringComparison.Ordinal)
            ? GetQualifiedPrefix(configuration) + endpoint[EndpointPrefix.Length..]
            : endpoint;

    public static string EscapeDots(string text) => text.Replace(".", "..", StringComparison.Ordinal);
}
