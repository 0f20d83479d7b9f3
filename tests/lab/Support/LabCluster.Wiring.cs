namespace IpvlanActors.Tests.Lab.Support;

/// <summary>Drops the packets from one host and its containers to another. ARP still passes.</summary>
/// <param name="Port">The only TCP port to affect, or null for all traffic.</param>
public sealed record BrokenPath(LabHost From, LabHost To, int? Port = null, int LossPercent = 100, int LargerThan = 0);

// The switches, routers, cables and power of the machines.
public partial class LabCluster
{
    private readonly List<Underlay> _segments = [];
    private readonly HashSet<LabHost> _unwired = [];
    private readonly HashSet<LabHost> _disconnected = [];
    private readonly Dictionary<LabHost, int> _numbers = [];
    private readonly Dictionary<LabHost, HostSetup> _setups = [];
    private IReadOnlyCollection<BrokenPath> _brokenPaths = [];

    /// <summary>The switch of each rack.</summary>
    public IReadOnlyList<Underlay> Segments => _segments;

    /// <summary>The router of each rack, if there are two.</summary>
    public IReadOnlyList<Netns> Routers { get; private set; } = [];

    /// <summary>Returns the zero-based rack of a host.</summary>
    public int GetRack(LabHost host) => GetRack(_machines.IndexOf(host));

    /// <summary>Returns a host's IPv4 and IPv6 address, with their prefix lengths.</summary>
    public string[] GetUplink(LabHost host) => GetUplink(GetRack(host), _numbers[host]);

    /// <summary>Returns the MAC address of a host and its containers.</summary>
    public string GetMac(LabHost host) => GetSegment(host).GetMac(GetPort(host));

    /// <summary>Adds a machine with these addresses to the first rack. It does not forward packets yet.</summary>
    public Task<Netns> AddRouter(params string[] addresses) =>
        _segments[0].AddRouter([.. addresses.Select(a => ((int?)null, a))]);

    /// <summary>Pulls a host's cable, or plugs it in again.</summary>
    public Task SetConnected(LabHost host, bool connected)
    {
        _ = connected ? _disconnected.Remove(host) : _disconnected.Add(host);
        return _unwired.Contains(host) ? Task.CompletedTask : GetSegment(host).SetConnected(GetPort(host), connected);
    }

    /// <inheritdoc cref="Underlay.SetPortMtu"/>
    public Task SetPortMtu(LabHost host, int mtu) => GetSegment(host).SetPortMtu(GetPort(host), mtu);

    /// <summary>Replaces the broken paths. They also apply after a reboot.</summary>
    public async Task SetBrokenPaths(IReadOnlyCollection<BrokenPath> paths)
    {
        if (_brokenPaths.Count + paths.Count == 0)
            return;
        _brokenPaths = [.. paths];
        foreach (var segment in _segments)
        {
            var chains = paths
                .Where(p => GetSegment(p.From) == segment && !_unwired.Contains(p.From))
                .GroupBy(p => GetPort(p.From), FormatDrops)
                .Select(port =>
                    $"chain p{port.Key} {{ type filter hook ingress device p{port.Key} priority 0; "
                    + $"{string.Concat(port)} }};"
                );
            var ruleset = $"flush ruleset; table netdev paths {{ {string.Concat(chains)} }}";
            (await segment.Switch.Run("nft", ruleset)).EnsureSuccess();
        }
    }

    /// <inheritdoc cref="Underlay.DeleteUplink"/>
    public async Task DeleteUplink(LabHost host)
    {
        if (!_unwired.Add(host))
            return;
        await GetSegment(host).DeleteUplink(GetPort(host));
        await _setups[host].UnstackLinks();
    }

    /// <inheritdoc cref="HostSetup.Run"/>
    public Task Administer(LabHost host, string script) => _setups[host].Run(script);

    /// <summary>Creates a host's eth0 if it is missing, and restores its addresses and default routes.</summary>
    public async Task RestoreUplink(LabHost host)
    {
        if (_unwired.Remove(host))
        {
            await GetSegment(host).RestoreUplink(GetPort(host));
            await StackLinks(host);
            await SetBrokenPaths(_brokenPaths);
        }

        await host.Namespace.Ip([
            .. GetUplink(host)
                .Select(a => $"addr replace {a} dev eth0{(a.Contains(':', StringComparison.Ordinal) ? " nodad" : "")}"),
            .. GetDefaultRoutes(host),
        ]);
    }

    /// <summary>Gives a host's addresses another last byte.</summary>
    public async Task Renumber(LabHost host, int number)
    {
        await host.Namespace.Ip([.. GetUplink(host).Select(a => $"addr del {a} dev eth0")]);
        SetNumber(host, number);
        await RestoreUplink(host);
    }

    /// <summary>
    /// Ends the daemon, the containers and all kernel state. The link goes first, so that no peer sees a connection
    /// close. <see cref="RestoreUplink"/> boots the machine again.
    /// </summary>
    public async Task PowerOff(LabHost host)
    {
        await DeleteUplink(host);
        await host.Daemon.Kill();
        foreach (var container in host.Containers.ToArray())
            await host.DeleteNamespace(container);
        await host.Namespace.Recreate();
        await Boot(host);
        host.Daemon.BootId = Guid.NewGuid();
    }

    private Task Boot(LabHost host) => _setups[host].Boot(GetSubnets(GetRack(host)).V4, _machines.IndexOf(host) + 1);

    private async Task StackLinks(LabHost host)
    {
        await _setups[host].StackLinks(GetMac(host));
        var port = $"p{GetPort(host)}";
        if (options.Profile.HasFlag(HostProfile.Vlan))
        {
            await GetSegment(host)
                .Switch.Ip(
                    $"link set {port} nomaster",
                    $"link add {port}.v link {port} up master br0 type vlan id {HostSetup.VlanId}"
                );
        }
    }

    private int GetRack(int index) => options.HasTwoRacks && index % 3 == 2 ? 1 : 0;

    private Underlay GetSegment(LabHost host) => _segments[GetRack(host)];

    private int GetPort(LabHost host) => GetSegment(host).Hosts.ToList().IndexOf(host.Namespace);

    private (string V4, string V6) GetSubnets(int rack) =>
        options.HasTwoRacks ? ($"10.{rack + 1}.0", $"fd0{rack + 1}:") : (options.Subnet, "fd00:");

    private string[] GetUplink(int rack, int number) =>
        [$"{GetSubnets(rack).V4}.{number}/24", $"{GetSubnets(rack).V6}:{number}/64"];

    private string[] GetDefaultRoutes(LabHost host)
    {
        var (v4, v6) = GetSubnets(GetRack(host));
        return options.HasTwoRacks ? [$"route replace default via {v4}.254", $"route replace default via {v6}:fe"] : [];
    }

    private void SetNumber(LabHost host, int number)
    {
        _numbers[host] = number;
        host.Address = GetUplink(host)[options.IsOverIpv6 ? 1 : 0].Split('/')[0];
    }

    /// <summary>Containers have their host's MAC address. Between racks, their packets are in its tunnel.</summary>
    private string FormatDrops(BrokenPath path)
    {
        string[] targets =
            GetRack(path.From) == GetRack(path.To)
                ? [$"ether daddr {GetMac(path.To)} meta protocol != arp"]
                : [.. GetUplink(path.To).Zip(["ip", "ip6"], (a, family) => $"{family} daddr {a.Split('/')[0]}")];
        string[] ports = path.Port is { } port ? [$"tcp sport {port}", $"tcp dport {port}"] : [""];
        var share = path.LossPercent < 100 ? $"numgen random mod 100 < {path.LossPercent}" : "";
        var size = path.LargerThan > 0 ? $"meta length > {path.LargerThan}" : "";
        return string.Concat(targets.SelectMany(target => ports.Select(p => $"{target} {p} {size} {share} drop; ")));
    }

    private async Task Wire()
    {
        var indexes = Enumerable.Range(0, options.Hosts + options.Spares).ToList();
        foreach (var rack in indexes.GroupBy(GetRack))
        {
            _segments.Add(
                await Underlay.Create(rack.Key, [.. rack.Select(i => ($"h{i + 1}", GetUplink(rack.Key, i + 1)))])
            );
        }

        foreach (var index in indexes)
        {
            var space = _segments[GetRack(index)].Hosts[indexes.Take(index).Count(i => GetRack(i) == GetRack(index))];
            var host = LabHost.On(space, new($"h{index + 1}"));
            _machines.Add(host);
            _setups[host] = new(space, options.Profile);
            host.Daemon.SystemBus = _setups[host].Bus;
            SetNumber(host, index + 1);
            host.Daemon.InjectedBugs = Machine.SkipReason is null ? null : "macvlan";
            (host.Daemon.BootId, host.Daemon.MachineId) = (Guid.NewGuid(), Guid.NewGuid());
        }

        if (options.HasTwoRacks)
            await ConnectRacks();
        foreach (var host in _machines.Where(_ => options.Profile != HostProfile.Plain))
        {
            await host.Namespace.Ip("addr flush dev eth0 scope global");
            await StackLinks(host);
            await RestoreUplink(host);
            await Boot(host);
        }
    }

    private async Task ConnectRacks()
    {
        Routers =
        [
            await _segments[0].AddRouter((null, "10.1.0.254/24"), (null, "fd01::fe/64")),
            await _segments[1].AddRouter((null, "10.2.0.254/24"), (null, "fd02::fe/64")),
        ];
        await Netns.Batch(
            $"link add between netns {Routers[0].Name} type veth peer name between netns {Routers[1].Name}"
        );
        foreach (var (router, own, other) in new[] { (Routers[0], 1, 2), (Routers[1], 2, 1) })
        {
            await router.Ip(
                "link set between up",
                $"addr add 192.0.2.{own}/30 dev between",
                $"addr add fd09::{own}/64 dev between nodad",
                $"route add 10.{other}.0.0/24 via 192.0.2.{other}",
                $"route add fd0{other}::/64 via fd09::{other}"
            );
            await router.EnableForwarding();
        }

        foreach (var host in _machines)
            await host.Namespace.Ip(GetDefaultRoutes(host));
    }
}
