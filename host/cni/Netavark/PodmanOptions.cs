using System.Globalization;
using System.Text.Json;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni.Netavark;

/// <summary>
/// The <c>-o</c> options of a Podman network. Those of Podman's own ipvlan driver are translated or applied per
/// container, and the daemon validates the rest.
/// </summary>
internal sealed class PodmanOptions
{
    /// <summary>The option that selects a cluster network with a different name, as in the Docker driver.</summary>
    public const string NetworkKey = "network";

    public const string DefaultRouteKey = "default_route";

    /// <summary>The option that controls whether containers use the DNS settings of their DHCP lease.</summary>
    public const string LeaseDnsKey = "lease_dns";

    private const string NoDefaultRouteKey = "no_default_route";

    private readonly Dictionary<string, string> _options;

    /// <exception cref="CniException">An option of Podman's driver is invalid or contradicts another.</exception>
    public PodmanOptions(JsonElement network)
    {
        _options = PodmanNetwork.ReadDictionary(network, "options");
        NamesNetwork = _options.Remove(NetworkKey);
        if (network.ReadString("network_interface") is { Length: > 0 } parent)
            _options.TryAdd("parent", parent);
        if (_options.GetValueOrDefault("mtu") == "0") // Podman's value for the parent's MTU
            _options.Remove("mtu");
        TranslateMode();
        TranslateIpamDriver(network.ReadObject("ipam_options")?.ReadString("driver"));
        UsesLeaseDns = !_options.Remove(LeaseDnsKey, out var text)
            ? null
            : BooleanText.Parse(text) ?? throw CreateError(LeaseDnsKey, text, "must be yes or no");
        Metric = TakeMetric();
        HasNoDefaultRoute = TakeNoDefaultRoute();
    }

    /// <summary>The options for the daemon.</summary>
    public IReadOnlyDictionary<string, string> ForNetwork => _options;

    /// <summary>Whether the options select an existing network by name.</summary>
    public bool NamesNetwork { get; }

    /// <summary>The metric of the containers' default routes, or null if it is not set.</summary>
    public uint? Metric { get; }

    public bool HasNoDefaultRoute { get; }

    public bool UsesDhcp => _options.GetValueOrDefault("addresses") == "dhcp";

    /// <summary>The value of <see cref="LeaseDnsKey"/>, or null if it is not set.</summary>
    public bool? UsesLeaseDns { get; }

    private void TranslateIpamDriver(string? driver)
    {
        if (driver == "dhcp" && !_options.TryAdd("addresses", driver) && !UsesDhcp)
            throw CreateError("addresses", _options["addresses"], "contradicts --ipam-driver dhcp. Remove one of them");
    }

    private void TranslateMode()
    {
        if (!_options.Remove("mode", out var mode))
            return;
        var option = NetworkOptionKeys.GetModeOption(mode);
        if (!_options.TryAdd(option, mode) && _options[option] != mode)
            throw CreateError("mode", mode, $"contradicts {option}={_options[option]}. Remove one of them");
    }

    private uint? TakeMetric() =>
        !_options.Remove("metric", out var text) ? null
        : uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var metric) ? metric
        : throw CreateError("metric", text, "must be a number from 0 to 4294967295");

    private bool TakeNoDefaultRoute()
    {
        if (!_options.Remove(NoDefaultRouteKey, out var text))
            return false;
        // Podman uses Go's parser, which also accepts single letters.
        var isSet =
            text is "t" or "T"
            || (
                text is not ("f" or "F")
                && (BooleanText.Parse(text) ?? throw CreateError(NoDefaultRouteKey, text, "must be true or false"))
            );
        return _options.TryGetValue(DefaultRouteKey, out var other) && BooleanText.Parse(other) == isSet
            ? throw CreateError(NoDefaultRouteKey, text, $"contradicts {DefaultRouteKey}={other}. Remove one of them")
            : isSet;
    }

    private static CniException CreateError(string name, string value, string reason) =>
        new(CniCode.InvalidConfiguration, $"-o {name}={value}: {reason}");
}
