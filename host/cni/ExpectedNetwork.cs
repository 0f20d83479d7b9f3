using System.Globalization;
using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni;

/// <summary>The network that a configuration requires, expressed as <c>network create</c> options.</summary>
internal sealed record ExpectedNetwork(
    Configuration Configuration,
    IReadOnlyDictionary<string, string> Options,
    OwnIpam Ipam
)
{
    /// <summary>
    /// The configured host-local ranges. host-local moves to the next subnet when one is full, and a network's subnets
    /// are immutable, so the network must be created with all of them.
    /// </summary>
    private IReadOnlyList<GivenAddress> HostLocalRanges { get; init; } = [];

    /// <exception cref="CniException">A key has an invalid value.</exception>
    public static ExpectedNetwork Read(Configuration configuration, bool isCheck = false)
    {
        var root = configuration.Root;
        var options = new Dictionary<string, string>();
        Say("parent", configuration.IsMadeOnFirstUse ? configuration.Master(isCheck) : root.Text("master"));
        Say("parent_in", root.Flag("linkInContainer") ? "container" : "");
        Say(
            "ipvlan_mode",
            root.Text("mode") is { Length: > 0 } mode ? mode
                : configuration.IsMadeOnFirstUse ? "l2"
                : ""
        );
        Say("ipvlan_flag", root.Text("flag"));
        var mtu = root.Number("mtu");
        Say("mtu", mtu == 0 ? "" : mtu.ToString(CultureInfo.InvariantCulture));
        var own = configuration.ForeignIpam.Length == 0 && !configuration.TakesPreviousAddresses;
        return new(configuration, options, OwnIpam.Read(own ? root.Object("ipam") ?? default : default))
        {
            HostLocalRanges = configuration.ForeignIpam == "host-local" ? [.. RangesIn(configuration.Ipam)] : [],
        };

        void Say(string option, string value)
        {
            if (value.Length > 0)
                options[option] = value;
        }
    }

    private static IEnumerable<GivenAddress> RangesIn(JsonElement ipam) =>
        RangeSets
            .In(ipam)
            .SelectMany(set => set)
            .Select(range => new GivenAddress(range.Text("subnet"), range.Text("gateway")))
            .Where(range => range.Address.Length > 0);

    /// <param name="given">
    /// Externally allocated addresses. The network gets their subnets and the remaining host-local ranges.
    /// </param>
    public WantedNetwork ToWanted(GivenAddresses? given)
    {
        List<GivenAddress> all = given is null
            ? []
            : [.. given.Ips, .. HostLocalRanges.Where(r => !given.Ips.Any(i => i.Subnet == r.Subnet))];
        var subnets = given is null ? Ipam.Subnets : [.. all.Select(i => i.Subnet).Distinct()];
        var gateways = given is null
            ? Ipam.Gateways
            : [.. all.Select(i => i.Gateway).Where(g => g.Length > 0).Distinct()];
        var options =
            given is null ? Options
            : gateways.Count == 0 ? With("gateway", "none")
            : all.Exists(i => i.HasGatewayOutside) ? With("gateway", "onlink")
            : Options;
        var isV6Only = subnets.Count > 0 && subnets.All(s => s.Contains(':', StringComparison.Ordinal));
        return new(
            new CreateNetworkRequest(
                Configuration.Network,
                subnets,
                gateways,
                Ipam.Ranges,
                new Dictionary<string, string>(),
                Internal: false,
                Ipv4: !isV6Only,
                options,
                new Dictionary<string, string>()
            ),
            Configuration.IsMadeOnFirstUse
        );
    }

    private Dictionary<string, string> With(string option, string value) => new(Options) { [option] = value };
}
