using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Isolation;

/// <summary>A namespace and some of its addresses.</summary>
public sealed record Target(Netns Namespace, params string[] Addresses);

/// <summary>One kind of network, with a parent of its own. The source container is on h1.</summary>
/// <param name="Vlan">The parent's VLAN, 0 for eth0, or null for an isolated network.</param>
/// <param name="Remote">The network's containers on h2 and, unless it is in L2 mode, on h3.</param>
/// <param name="Neighbour">A container on h1 in a second network, which has <c>host_access</c>.</param>
/// <param name="HostEndpoint">The endpoint of h1 in that second network.</param>
public sealed record Mode(
    int? Vlan,
    Target Source,
    Target Sibling,
    Target[] Remote,
    Target Neighbour,
    Target HostEndpoint
);

/// <summary>Two racks with every kind of network. Hosts forward, and no router connects the VLANs.</summary>
public sealed class IsolationFixture()
    : LabCluster(
        new(3)
        {
            HasTwoRacks = true,
            Settings = ProbeSettings,
            SkipReason = NatFactAttribute.SkipReason,
        }
    )
{
    /// <summary>An address of h3 that the cluster does not know.</summary>
    public const string SecondAddress = "10.2.0.33";

    public const int OtherL2Vlan = 40;

    public const string BridgeLink = "docker0";

    private const int L2Vlan = 10;
    private const int MachineNumber = 100;

    private static readonly int[] Vlans = [L2Vlan, 20, 30, OtherL2Vlan];

    /// <summary>At the default rate, three hosts' probes on five parents overload one emulated CPU.</summary>
    private static readonly string ProbeSettings = Machine.IsEmulated ? "cluster.probe.interval = 2s" : "";

    private Netns _machine = null!;

    /// <summary>The modes by their column heading in the manual.</summary>
    public Dictionary<string, Mode> Modes { get; } = [];

    /// <summary>A container on h1 in an L2 network on a parent of its own, without <c>host_access</c>.</summary>
    public Target OtherL2 { get; private set; } = null!;

    /// <summary>A container on h1 in a NAT network that always stays open.</summary>
    public Target OtherNat { get; private set; } = null!;

    /// <summary>A namespace behind <see cref="BridgeLink"/> of h1, like a container on Docker's bridge.</summary>
    public Target Bridge { get; private set; } = null!;

    /// <summary>Returns the addresses of host 1, 2 or 3 on a VLAN.</summary>
    public Target GetHost(int host, int vlan) => new(Hosts[host - 1].Namespace, GetAddresses(host, vlan));

    /// <summary>Returns the addresses of a machine in the first rack that is not a host and does not forward.</summary>
    public Target GetMachine(int vlan) => new(_machine, GetAddresses(MachineNumber, vlan));

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        if (Options.SkipReason is not null)
            return;
        Modes["l2"] = await CreateMode(L2Vlan, "l2");
        Modes["l3"] = await CreateMode(20, "l3");
        Modes["l3s"] = await CreateMode(30, "l3s");
        Modes["NAT"] = await CreateMode(0, "l3s", "-o nat=on ");
        Modes["Isolated"] = await CreateMode(null, "l3");
        await H1.CreateNetwork("--subnet=10.1.40.0/24 --subnet=fd01:40::/64 -o parent=eth0.40 other");
        OtherL2 = await Run(H1, "other");
        await H1.CreateNetwork("--subnet=10.80.0.0/16 --subnet=fd80::/48 -o parent=eth0 -o nat=on other-nat");
        OtherNat = await Run(H1, "other-nat");
        Bridge = await AddBridgeContainer();
    }

    protected override async Task Prepare()
    {
        _machine = await Segments[0]
            .AddRouter([
                .. Vlans
                    .Prepend(0)
                    .SelectMany(
                        v => GetAddresses(MachineNumber, v),
                        (v, a) => (v == 0 ? (int?)null : v, WithLength(a))
                    ),
            ]);

        // The machine stands for a separate machine on each VLAN.
        await _machine.SetSysctl("ipv4/conf/all/arp_ignore", "1");
        foreach (var (index, host) in Hosts.Select(h => h.Namespace).Index())
        {
            await host.EnableForwarding();
            await host.Ip([.. Vlans.SelectMany(vlan => AddVlan(index + 1, vlan))]);
        }

        await H3.Namespace.Ip($"addr add {SecondAddress}/24 dev eth0");
    }

    private static string[] AddVlan(int host, int vlan) =>
        [
            $"link add link eth0 name eth0.{vlan} up type vlan id {vlan}",
            $"addr add {WithLength(GetAddresses(host, vlan)[0])} dev eth0.{vlan}",
            $"addr add {WithLength(GetAddresses(host, vlan)[1])} dev eth0.{vlan} nodad",
        ];

    private static string[] GetAddresses(int host, int vlan)
    {
        var rack = host == 3 ? 2 : 1;
        return vlan == 0
            ? [$"10.{rack}.0.{host}", $"fd0{rack}::{host}"]
            : [$"10.{rack}.{vlan}.{host + 150}", $"fd0{rack}:{vlan}::ffff:{host}"];
    }

    private static string WithLength(string address) =>
        address + (address.Contains(':', StringComparison.Ordinal) ? "/64" : "/24");

    private static async Task<Target> Run(LabHost host, string network)
    {
        await host.WaitForNetwork(network);
        var container = await host.RunContainer(network);
        return new(container.Namespace, await container.GetAddresses());
    }

    private async Task<Target> AddBridgeContainer()
    {
        var space = (await H1.NewContainer()).Namespace;
        await H1.Namespace.Ip(
            $"link add {BridgeLink} up type veth peer name eth0 netns {space.Name}",
            $"addr add 172.17.0.1/16 dev {BridgeLink}",
            $"addr add fd17::1/64 dev {BridgeLink} nodad"
        );
        await space.Ip(
            "link set eth0 up",
            "addr add 172.17.0.2/16 dev eth0",
            "addr add fd17::2/64 dev eth0 nodad",
            "route add default via 172.17.0.1",
            "route add default via fd17::1"
        );
        return new(space, "172.17.0.2", "fd17::2");
    }

    private async Task<Mode> CreateMode(int? vlan, string mode, string options = "")
    {
        var number = Modes.Count;
        var (main, second) = ($"main{number}", $"second{number}");
        var parent = vlan switch
        {
            null => "--internal",
            0 => "-o parent=eth0",
            _ => $"-o parent=eth0.{vlan}",
        };
        var common = $"{parent} -o ipvlan_mode={mode}";
        var subnets =
            vlan == L2Vlan
                ? $"--subnet=10.1.{vlan}.0/24 --subnet=fd01:{vlan}::/64"
                : $"--subnet=10.6{number}.0.0/16 --subnet=fd6{number}::/48";
        await H1.CreateNetwork($"{subnets} {common} {options}{main}");
        var id = await H1.CreateNetwork(
            $"--subnet=10.7{number}.0.0/16 --subnet=fd7{number}::/48 {common} -o host_access=true {second}"
        );
        var (source, sibling, neighbour) = (await Run(H1, main), await Run(H1, main), await Run(H1, second));
        Target[] remote = vlan == L2Vlan ? [await Run(H2, main)] : [await Run(H2, main), await Run(H3, main)];
        Target endpoint = null!;
        await Eventually.Holds(
            async () =>
            {
                var snapshot = await H1.Namespace.Snapshot();
                var link = Assert.Single(snapshot.Links, l => l.Name == $"ih-{id[..12]}");
                endpoint = new(H1.Namespace, [.. link.GlobalAddresses.Select(a => a.Split('/')[0])]);
                Assert.Equal(2, endpoint.Addresses.Length);
            },
            seconds: 20,
            H1
        );
        return new(vlan, source, sibling, remote, neighbour, endpoint);
    }
}
