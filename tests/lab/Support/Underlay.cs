namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// The simulated physical network: one switch that trunks all VLANs to each host's eth0, and optional routers.
/// </summary>
public sealed class Underlay : IAsyncDisposable
{
    private readonly List<Netns> _all;
    private readonly Netns _switch;
    private readonly int _number;

    private Underlay(Netns[] all, int number)
    {
        _number = number;
        _all = [.. all];
        _switch = all[0];
        Hosts = all[1..];
    }

    public IReadOnlyList<Netns> Hosts { get; }

    /// <summary>The switch's namespace. Its ports p0, p1 and so on lead to <see cref="Hosts"/>.</summary>
    public Netns Switch => _switch;

    public static Task<Underlay> Create(params (string Name, string[] Addresses)[] hosts) => Create(0, hosts);

    /// <param name="number">A segment number that keeps MAC addresses unique across connected underlays.</param>
    public static async Task<Underlay> Create(int number, params (string Name, string[] Addresses)[] hosts)
    {
        var underlay = new Underlay(await Netns.Create(["sw", .. hosts.Select(h => h.Name)]), number);
        try
        {
            await underlay.Wire(hosts);
            return underlay;
        }
        catch
        {
            await underlay.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Adds a router with the given address on each VLAN (null for untagged). Forwarding is initially off.
    /// </summary>
    public async Task<Netns> AddRouter(params (int? Vlan, string Address)[] addresses)
    {
        var router = (await Netns.Create("router"))[0];
        _all.Add(router);
        router.Uplink = "eth0";
        var port = $"router{_all.Count}";
        await Netns.Batch($"link add eth0 netns {router.Name} type veth peer name {port} netns {_switch.Name}");
        await _switch.Ip($"link set {port} master br0 up");
        var vlans = addresses.Select(a => a.Vlan).OfType<int>().Distinct();
        await router.Ip([
            "link set lo up",
            "link set eth0 up",
            .. vlans.SelectMany(id =>
                new[] { $"link add link eth0 name eth0.{id} type vlan id {id}", $"link set eth0.{id} up" }
            ),
            .. addresses.Select(a => AddAddressCommand(a.Address, a.Vlan is { } id ? $"eth0.{id}" : "eth0")),
        ]);
        return router;
    }

    /// <summary>Pulls a host's cable, or plugs it in again.</summary>
    public Task SetConnected(int host, bool connected) => _switch.Ip($"link set p{host} {(connected ? "up" : "down")}");

    /// <summary>
    /// Sets the MTU of a host's switch port. Larger packets are silently dropped, regardless of the host's own MTU.
    /// </summary>
    public Task SetPortMtu(int host, int mtu) => _switch.Ip($"link set p{host} mtu {mtu}");

    /// <summary>Deletes a host's eth0, along with its addresses, routes, slaves and sub-interfaces.</summary>
    public Task DeleteUplink(int host) => _switch.Ip($"link del p{host}");

    /// <summary>Re-creates a host's eth0 with the same MAC address. Nothing else is restored.</summary>
    public async Task RestoreUplink(int host)
    {
        await _switch.Ip(
            $"link add p{host} type veth peer name eth0 netns {Hosts[host].Name}",
            $"link set p{host} master br0 up"
        );
        await Hosts[host].Ip($"link set eth0 address {GetMac(host)}", "link set eth0 up");
    }

    /// <summary>Returns a host's fixed MAC address, which its ipvlan links share.</summary>
    public string GetMac(int host) => $"02:00:00:00:{_number:x2}:{host + 1:x2}";

    public async ValueTask DisposeAsync()
    {
        foreach (var space in Enumerable.Reverse(_all))
            await space.DisposeAsync();
    }

    private async Task Wire((string Name, string[] Addresses)[] hosts)
    {
        await Netns.Batch([
            $"link add br0 netns {_switch.Name} type bridge",
            .. Hosts.Select((_, i) => AddVethCommand(i)),
        ]);
        await _switch.Ip(["link set br0 up", .. Hosts.Select((_, i) => $"link set p{i} master br0 up")]);
        for (var i = 0; i < hosts.Length; i++)
        {
            await Hosts[i]
                .Ip([
                    "link set lo up",
                    $"link set eth0 address {GetMac(i)}",
                    "link set eth0 up",
                    .. hosts[i].Addresses.Select(a => AddAddressCommand(a, "eth0")),
                ]);
        }
    }

    private string AddVethCommand(int host) =>
        $"link add eth0 netns {Hosts[host].Name} type veth peer name p{host} netns {_switch.Name}";

    /// <summary>
    /// Builds an "addr add" command. Skips IPv6 DAD, which takes a second and is unnecessary in tests.
    /// </summary>
    private static string AddAddressCommand(string address, string device) =>
        $"addr add {address} dev {device}{(address.Contains(':', StringComparison.Ordinal) ? " nodad" : "")}";
}
