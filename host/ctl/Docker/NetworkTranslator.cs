using System.Collections.Immutable;
using System.Globalization;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Ctl.Docker;

/// <summary>
/// Translates a Docker network between the built-in ipvlan or macvlan driver and ipvland. Collects everything that
/// prevents the migration or that the user should know.
/// </summary>
internal sealed class NetworkTranslator(DockerNetwork network, IReadOnlyList<DockerContainer> containers)
{
    public const string BuiltInIpamDriver = "default";

    /// <summary>The driver option that names the ipvland network.</summary>
    public const string NameOption = "network";

    private const string InterfaceNameOption = "com.docker.network.endpoint.ifname";
    private const string SysctlsOption = "com.docker.network.endpoint.sysctls";

    /// <summary>From this version, Docker's driver no longer assumes a gateway in L2 mode.</summary>
    private const int VersionWithoutDefaultGateway = 29;

    /// <summary>From this version, Docker's macvlan driver uses random MAC addresses.</summary>
    private const int VersionWithRandomMacs = 28;

    public List<string> Problems { get; } = [];

    public List<string> Notes { get; } = [];

    private string BuiltInDriver =>
        IsBuiltIn(network.Driver) ? network.Driver : MacvlanOptions.Link.GetValue(ToRequest(network, "").Options);

    private bool HasOwnMacs => BuiltInDriver == MacvlanOptions.Macvlan;

    private string[] BuiltInOptions =>
        HasOwnMacs
            ? [NetworkOptions.Parent.Key, MacvlanOptions.Mode.Key]
            : [NetworkOptions.Parent.Key, NetworkOptions.Mode.Key, NetworkOptions.Flag.Key];

    private IEnumerable<DockerEndpoint> Running => containers.Where(c => c.State.Running).Select(GetEndpoint);

    public static bool IsBuiltIn(string driver) => driver is "ipvlan" or MacvlanOptions.Macvlan;

    /// <summary>Returns the request that re-creates the network as it is.</summary>
    public DockerNetwork Copy() =>
        network.Normalize() with
        {
            Id = null,
            Scope = null,
            Created = null,
            ConfigFrom = null,
            Containers = null,
            // Docker names the dummy link of a network without a parent after the network's ID.
            Options = (network.Options ?? [])
                .Where(o => o.Key != NetworkOptions.Parent.Key || o.Value != $"d{BuiltInDriver[0]}-{network.Id![..12]}")
                .ToDictionary(),
        };

    public void NoteCorrectedPools() =>
        Notes.AddRange(
            from pool in network.Pools
            let normal = pool.Normalize()
            from value in new[]
            {
                (Flag: "--subnet", Old: pool.Subnet, New: normal.Subnet),
                (Flag: "--ip-range", Old: pool.IPRange, New: normal.IPRange),
            }
            where value.Old != value.New
            select $"{value.Flag} {value.Old} becomes {value.New}, which has the same addresses"
        );

    public DockerNetwork ToIpvland(string driver, string dockerVersion)
    {
        var source = Copy();
        if (source.IPAM!.Driver is not (BuiltInIpamDriver or ""))
        {
            Problems.Add(
                $"network {network.Name} uses IPAM driver {source.IPAM.Driver}, and only networks with Docker's "
                    + "default IPAM driver can be migrated. Re-create it with '-d ipvland'."
            );
        }

        var parent = source.GetOption(NetworkOptions.Parent.Key);
        if (source.Internal && parent.Length > 0)
        {
            Problems.Add(
                $"network {network.Name} is internal and has parent {parent}. ipvland isolates internal networks from "
                    + "the parent, which would cut its containers off. Re-create it with '-o default_route=no' instead."
            );
        }

        if (parent.Contains('.', StringComparison.Ordinal))
        {
            Notes.Add(
                $"if Docker created {parent}, it deletes that link. ipvland re-creates it, but you must restore the "
                    + "addresses, routes and links that you added to it, such as one that reaches the containers"
            );
        }

        var options = source.Options!.Where(o => KeepOption(o.Key, o.Value)).ToDictionary();
        if (HasOwnMacs)
            options[MacvlanOptions.Link.Key] = MacvlanOptions.Macvlan;
        var pools = source.IPAM.Config!;
        if (options.GetValueOrDefault(NetworkOptions.Mode.Key, "") is "" or "l2" && parent.Length > 0)
        {
            pools = [.. pools.Select(p => p with { Gateway = FindGateway(p, dockerVersion) })];
            if (pools.TrueForAll(p => p.Gateway is null))
                options[NetworkOptions.Gateway.Key] = NetworkOptions.None;
        }
        else if (pools.TrueForAll(p => string.IsNullOrEmpty(p.Gateway)) && pools.Exists(HasContainerAtFirstAddress))
        {
            options[NetworkOptions.Gateway.Key] = NetworkOptions.None; // Otherwise that address is reserved.
        }

        return source with
        {
            Driver = driver,
            Options = options,
            IPAM = new(driver, pools),
        };
    }

    public DockerNetwork ToBuiltIn()
    {
        var source = Copy();
        var options = source
            .Options!.Where(o =>
                o.Key != NameOption && o.Key != NetworkOptions.Gateway.Key && o.Key != MacvlanOptions.Link.Key
            )
            .ToDictionary();
        foreach (
            var (key, value) in options.Where(o => !BuiltInOptions.Contains(o.Key) && !DockerdOptions.Contains(o.Key))
        )
        {
            Notes.Add($"Docker's driver ignores option {key}={value}");
        }
        if (CniConventions.IsNat(options.GetValueOrDefault(NetworkOptions.Nat.Key)))
        {
            Problems.Add(
                $"network {network.Name} uses NAT, which Docker's driver lacks. Re-create it with '-d bridge'."
            );
        }
        if (source.Internal)
            options.Remove(NetworkOptions.Parent.Key);
        var parent = options.GetValueOrDefault(NetworkOptions.Parent.Key, "");
        if (ParentSelector.Parse(parent) is not null || options.Keys.Any(NetworkOptions.ParentAt.MatchesName))
        {
            Problems.Add(
                $"network {network.Name} selects its parent in a way that Docker's driver does not support. "
                    + $"Re-create it with '-d {BuiltInDriver} -o parent=LINK'."
            );
        }

        return source with
        {
            Driver = BuiltInDriver,
            Options = options,
            IPAM = new(BuiltInIpamDriver, source.IPAM!.Config),
        };
    }

    /// <summary>Checks that the network can be re-created and that every container can be reconnected.</summary>
    public List<MigratedContainer> ReadContainers(string dockerVersion)
    {
        if (network.Scope == "swarm")
            Problems.Add($"network {network.Name} belongs to a swarm. Re-create it on each host with '-d ipvland'.");
        // dockerd reports the settings that it copied from the configuration network as the network's own.
        if (network.ConfigFrom?.Network is { Length: > 0 } configuration)
        {
            Notes.Add(
                $"network {network.Name} keeps the settings of configuration network {configuration}, but no longer "
                    + "refers to it, even after a rollback"
            );
        }

        foreach (var (_, orphan) in (network.Containers ?? []).Where(e => !containers.Any(c => c.Id == e.Key)))
        {
            Problems.Add(
                $"endpoint {orphan.Name} has no container. Remove it with 'docker network disconnect -f {network.Name} "
                    + $"{orphan.Name}'."
            );
        }

        return [.. containers.Select(c => ReadContainer(c, dockerVersion))];
    }

    /// <summary>Returns the definition that ipvland derives from a Docker network.</summary>
    public static NetworkRequest ToRequest(DockerNetwork docker, string name) =>
        new()
        {
            Name = name,
            Subnets = [.. docker.Pools.Select(p => p.Subnet)],
            Gateways = [.. docker.Pools.Select(p => p.Gateway ?? "").Where(g => g.Length > 0)],
            Ranges =
            [
                .. docker.Pools.Select(p => Prefix.TryParse(p.IPRange, out var r) ? $"{r}" : null).OfType<string>(),
            ],
            AuxAddresses = [.. docker.Pools.SelectMany(p => p.AuxiliaryAddresses ?? [])],
            Internal = docker.Internal,
            Ipv4 = docker.EnableIPv4 != false,
            Options = (docker.Options ?? [])
                .Where(o => o.Key != NameOption && !DockerdOptions.Contains(o.Key))
                .ToImmutableSortedDictionary(o => o.Key, o => o.Value, StringComparer.Ordinal),
        };

    private MigratedContainer ReadContainer(DockerContainer container, string dockerVersion)
    {
        var (name, endpoint) = (container.Name.TrimStart('/'), GetEndpoint(container));
        if (container.State.Status is "restarting" or "removing" or "dead")
            Problems.Add($"container {name} is {container.State.Status}. Stop or remove it, then retry.");
        if (
            DockerNetworkSettings.IsIdOf(network, container.HostConfig.NetworkMode)
            || !container.NetworkSettings.Networks!.ContainsKey(network.Name)
        )
        {
            Problems.Add(
                $"container {name} refers to the network by its ID, which changes, so it could not start again. "
                    + $"Re-create it with '--network {network.Name}'."
            );
        }

        // Docker 24 and older check a fixed address only when the container starts. Later versions do so on connect.
        foreach (var address in endpoint.Addresses.All.Where(a => !IsInPool(a)))
        {
            Problems.Add(
                $"address {address} of container {name} is outside the network's subnets, so Docker could not "
                    + $"connect it again. Disconnect it with 'docker network disconnect {network.Name} {name}'."
            );
        }

        if (container.State.Running && !network.EnableIPv6 && FindIpv6Sysctl(container, endpoint) is { } sysctl)
        {
            Problems.Add(
                $"container {name} would lose its IPv6 link-local and SLAAC addresses, because Docker applies "
                    + $"--sysctl {sysctl}=0 only when it starts. Run 'docker stop {name}', and start it afterwards."
            );
        }

        if (endpoint.DriverOpts?.ContainsKey(InterfaceNameOption) == true)
            Notes.Add($"container {name} sets {InterfaceNameOption}, which only Docker's own drivers support");
        var settings = endpoint.ToSettings();
        if (HasOwnMacs && FindMac(endpoint, dockerVersion) is { } mac)
        {
            if (!IsBuiltIn(network.Driver))
            {
                Notes.Add(
                    $"Docker's driver may replace MAC address {mac} of container {name}. Re-create it to set that"
                );
            }

            // Docker 26 ignores the field when it connects a container, but keeps a driver option.
            settings = settings with
            {
                MacAddress = mac,
                DriverOpts = new(settings.DriverOpts ?? []) { ["mac_address"] = mac },
            };
        }

        return new(container.Id, name, container.State.Running, settings);
    }

    /// <summary>
    /// Returns the sysctl with which a container enables IPv6, or null if it has none or its endpoint repeats it. In an
    /// IPv4 network, dockerd disables IPv6 on each interface that it connects.
    /// </summary>
    private static string? FindIpv6Sysctl(DockerContainer container, DockerEndpoint endpoint) =>
        endpoint.DriverOpts?.GetValueOrDefault(SysctlsOption)?.Contains(".disable_ipv6=0", StringComparison.Ordinal)
        == true
            ? null
            : (container.HostConfig.Sysctls ?? [])
                .FirstOrDefault(s =>
                    s.Value == "0" && s.Key.Split('.', '/') is [.., not ("lo" or "default"), "disable_ipv6"]
                )
                .Key;

    /// <summary>Returns a container's MAC address, or the one that Docker's driver would give it.</summary>
    private string? FindMac(DockerEndpoint endpoint, string dockerVersion) =>
        endpoint.MacAddress is { Length: > 0 } mac ? mac
        : IsBuiltIn(network.Driver)
        && IsBefore(dockerVersion, VersionWithRandomMacs)
        && endpoint.DriverOpts?.ContainsKey("mac_address") != true
        && Ip.TryParse(endpoint.Addresses.IPv4Address, out var ip)
            ? MacAddresses.Format([0x02, 0x42, .. BitConverter.GetBytes((uint)ip.Low).Reverse()])
        : null;

    private static bool IsBefore(string dockerVersion, int version) =>
        int.TryParse(dockerVersion.Split('.')[0], CultureInfo.InvariantCulture, out var major) && major < version;

    private bool IsInPool(string address) =>
        Ip.TryParse(address, out var ip)
        && network.Pools.Any(p => Prefix.TryParse(p.Subnet, out var s) && s.Contains(ip));

    /// <summary>After a power loss, dockerd still lists a stopped container's last addresses, which are free.</summary>
    private DockerEndpoint GetEndpoint(DockerContainer container)
    {
        var endpoint = container.NetworkSettings.Find(network)!;
        return container.State.Running ? endpoint : endpoint with { IPAddress = null, GlobalIPv6Address = null };
    }

    private bool KeepOption(string key, string value)
    {
        if (BuiltInOptions.Contains(key) || DockerdOptions.Contains(key))
            return true;

        // The other driver's options would change the type of the links, or contradict it.
        var isKnown =
            NetworkOptions.Find(key) is not null
            && key is not ("link" or "macvlan_mode" or "ipvlan_mode" or "ipvlan_flag");
        Notes.Add(
            $"Docker's driver ignores option {key}={value}. "
                + (isKnown ? "ipvland applies it" : "ipvland does not know it, so it is dropped")
        );
        return isKnown;
    }

    /// <summary>Returns the gateway that containers use in an L2 pool, or null if they have none.</summary>
    private string? FindGateway(DockerPool pool, string dockerVersion)
    {
        if (pool.Gateway is { Length: > 0 } || !Prefix.TryParse(pool.Subnet, out var subnet))
            return pool.Gateway;
        // dockerd does not report a gateway that it chose itself, except in the settings of running containers.
        var used = Running
            .SelectMany(e => new[] { e.Gateway, e.IPv6Gateway })
            .FirstOrDefault(g => Ip.TryParse(g, out var ip) && subnet.Contains(ip));
        if (used is not null || !IsBefore(dockerVersion, VersionWithoutDefaultGateway))
            return used;
        var isInRange = Prefix.TryParse(pool.IPRange, out var range) && range.First != subnet.First;
        return (isInRange ? range.First : subnet.First.Offset(1)).ToString();
    }

    private bool HasContainerAtFirstAddress(DockerPool pool) =>
        Prefix.TryParse(pool.Subnet, out var subnet)
        && containers
            .SelectMany(c => GetEndpoint(c).Addresses.All)
            .Any(a => Ip.TryParse(a, out var ip) && ip == subnet.First.Offset(1));
}
