using System.Text.Json;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni.Netavark;

/// <summary>The daemon's description of a network, with only the fields that the Podman plugin needs.</summary>
internal sealed record ClusterNetwork(
    string Name,
    string Mode,
    bool IsIsolated,
    bool WantsDefaultRoute,
    IReadOnlyList<ClusterSubnet> Subnets
)
{
    public bool HasNat { get; private init; }

    public bool IsInternal { get; private init; }

    public required Dictionary<string, string> Options { get; init; }

    public bool IsClosed => Options.GetValueOrDefault("policy") == "closed";

    public bool HasDns { get; private init; }

    public bool UsesDhcp { get; private init; }

    public bool HasOwnMacs { get; private init; }

    public static ClusterNetwork Read(byte[] body)
    {
        using var document = JsonDocument.Parse(body);
        var network = document.RootElement;
        var parentKind = network.ReadObject("parent")?.ReadString("kind");
        var defaultRoute = network.ReadObject("options")?.ReadString(PodmanOptions.DefaultRouteKey) ?? "";
        return new(
            network.ReadString("name"),
            network.ReadString("mode"),
            parentKind == "dummy",
            BooleanText.Parse(defaultRoute) ?? parentKind != "container",
            [
                .. network
                    .ReadObjects("subnets")
                    .Select(s => new ClusterSubnet(
                        s.ReadString("subnet"),
                        s.ReadString("gateway"),
                        s.ReadString("ipRange")
                    )),
            ]
        )
        {
            HasNat = CniConventions.IsNat(network.ReadObject("options")?.ReadString("nat")),
            IsInternal = network.ReadBoolean("internal"),
            Options = PodmanNetwork.ReadDictionary(network, "options"),
            HasDns = BooleanText.Parse(network.ReadObject("options")?.ReadString("dns") ?? "") == true,
            HasOwnMacs = NetworkOptionKeys.HasOwnMacs(name => network.ReadObject("options")?.ReadString(name)),
            UsesDhcp = network.ReadObject("options")?.ReadString("addresses") == "dhcp",
        };
    }
}

/// <param name="Gateway">The gateway, or empty if there is none.</param>
/// <param name="Range">The allocation range, or empty for the whole subnet.</param>
internal sealed record ClusterSubnet(string Prefix, string Gateway, string Range);
