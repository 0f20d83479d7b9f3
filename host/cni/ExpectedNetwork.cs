using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni;

/// <summary>The network that a configuration requires, expressed as <c>network create</c> options.</summary>
internal sealed record ExpectedNetwork(
    Configuration Configuration,
    IReadOnlyDictionary<string, string> Options,
    BuiltInIpamConfig Ipam
)
{
    /// <summary>
    /// The configured host-local ranges. host-local moves to the next subnet when one is full. The network is
    /// created with all of them, so that it reserves them in the cluster from the start.
    /// </summary>
    private IReadOnlyList<CniIpamAddress> HostLocalRanges { get; init; } = [];

    private string AddressSource { get; init; } = CniConventions.BuiltInIpam;

    /// <exception cref="CniException">A key has an invalid value.</exception>
    public static ExpectedNetwork Read(Configuration configuration, bool isCheck = false)
    {
        if (configuration is { UsesDhcp: true, DelegatedIpamType: { Length: > 0 } plugin })
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"addresses: 'dhcp' cannot be combined with the IPAM plugin '{plugin}'. Remove the \"ipam\" section"
            );
        }

        var root = configuration.Root;
        var options = NetworkOptionKeys.Read(root);
        if (configuration.IsCreatedOnFirstUse)
        {
            if (!CniConventions.IsNat(options.GetValueOrDefault("nat")))
                options.TryAdd("ipvlan_mode", "l2");
            if (!options.ContainsKey("parent"))
                options["parent"] = configuration.GetDefaultMaster(isCheck);
        }

        var usesBuiltInIpam = configuration.DelegatedIpamType.Length == 0 && !configuration.UsesPreviousAddresses;
        return new(
            configuration,
            options,
            BuiltInIpamConfig.Read(usesBuiltInIpam ? root.ReadObject("ipam") ?? default : default)
        )
        {
            AddressSource =
                usesBuiltInIpam ? CniConventions.BuiltInIpam
                : configuration.UsesPreviousAddresses ? "prevResult"
                : configuration.DelegatedIpamType,
            HostLocalRanges =
                configuration.DelegatedIpamType == "host-local" ? [.. ReadRanges(configuration.Ipam)] : [],
        };
    }

    private static IEnumerable<CniIpamAddress> ReadRanges(JsonElement ipam) =>
        RangeSets
            .Read(ipam)
            .SelectMany(set => set)
            .Select(range => new CniIpamAddress(range.ReadString("subnet"), range.ReadString("gateway")))
            .Where(range => range.Address.Length > 0);

    /// <param name="ipamResult">
    /// Addresses allocated by another CNI plugin, or null. The network is created with their subnets, plus any other
    /// subnets configured for the host-local IPAM plugin.
    /// </param>
    public WantedNetwork ToWantedNetwork(CniIpamResult? ipamResult)
    {
        List<CniIpamAddress> addresses = ipamResult is null
            ? []
            : [.. ipamResult.Ips, .. HostLocalRanges.Where(r => !ipamResult.Ips.Any(i => i.Subnet == r.Subnet))];
        addresses = [.. addresses.GroupBy(a => a.Subnet).Select(same => same.MaxBy(a => a.Gateway.Length > 0)!)];
        var subnets = ipamResult is null ? Ipam.Subnets : [.. addresses.Select(i => i.Subnet)];
        var gateways = ipamResult is null
            ? Ipam.Gateways
            : [.. addresses.Select(i => i.Gateway).Where(g => g.Length > 0).Distinct()];
        var options =
            ipamResult is null ? Options
            : gateways.Count == 0 ? WithOption("gateway", "none")
            : addresses.Exists(i => i.IsGatewayOutsideSubnet) ? WithOption("gateway", "onlink")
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
                Ipv4: !isV6Only || Configuration.UsesDhcp,
                options,
                GetLabels()
            ),
            Configuration.IsCreatedOnFirstUse
        );
    }

    /// <summary>The label lets the daemon select the network by subnet, so a named network has none.</summary>
    private Dictionary<string, string> GetLabels() =>
        Configuration.IsCreatedOnFirstUse ? new() { [CniConventions.Label] = AddressSource } : [];

    private Dictionary<string, string> WithOption(string option, string value) => new(Options) { [option] = value };
}
