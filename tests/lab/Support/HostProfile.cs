using System.Diagnostics;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>How a real host differs from a plain one. The link with the host's addresses is always eth0.</summary>
[Flags]
public enum HostProfile
{
    Plain = 0,

    /// <summary>Requires the module br_netfilter, as Docker's package loads it.</summary>
    Bridge = 1 << 0,
    Bond = 1 << 1,

    /// <summary>A VLAN on top of the bridge or bond.</summary>
    Vlan = 1 << 2,
    StrictPaths = 1 << 3,

    /// <summary>A further link, eth1, has the address 203.0.113.1.</summary>
    SecondLink = 1 << 4,

    /// <summary>WireGuard takes the default route as with wg-quick. Its server is the LAN's machine 254.</summary>
    Vpn = 1 << 5,
    Ufw = 1 << 6,
    Firewalld = 1 << 7,
    DenyInput = 1 << 8,
    DenyOutput = 1 << 9,

    /// <summary>An nftables forward chain accepts only replies.</summary>
    DenyForward = 1 << 10,

    /// <summary>iptables' FORWARD chain ends in REJECT, as on Oracle's cloud images.</summary>
    RejectForward = 1 << 11,
}

/// <summary>Gives a host its <see cref="HostProfile"/>. Firewalls open only the ports that tests need.</summary>
public sealed class HostSetup(Netns host, HostProfile profile) : IAsyncDisposable
{
    public const int VlanId = 7;

    private static Task<string[]>? _keys;

    private static readonly string[] Ports =
    [
        "4053/tcp",
        "4055/tcp",
        "4055/udp",
        "4056/udp",
        "80/tcp",
        "80/udp",
        "5432/tcp",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-profile-").FullName;
    private readonly List<Process> _processes = [];

    /// <summary>Puts a new eth0, which has no addresses yet, under the profile's links.</summary>
    public async Task StackLinks(string mac)
    {
        if (!Has(HostProfile.Bridge | HostProfile.Bond))
            return;
        var master = Has(HostProfile.Vlan) ? "trunk0" : "eth0";
        await host.Ip([
            "link set eth0 down",
            "link set eth0 name wire0",
            $"link add {master} address {mac} type {(Has(HostProfile.Bridge) ? "bridge" : "bond mode active-backup")}",
            $"link set wire0 master {master}",
            "link set wire0 up",
            $"link set {master} up",
            .. Has(HostProfile.Vlan) ? [$"link add eth0 link trunk0 up type vlan id {VlanId}"] : Array.Empty<string>(),
        ]);
    }

    /// <summary>Deletes the links that do not end with the cable.</summary>
    public Task UnstackLinks() =>
        Has(HostProfile.Bridge | HostProfile.Bond)
            ? host.Ip($"link del {(Has(HostProfile.Vlan) ? "trunk0" : "eth0")}")
            : Task.CompletedTask;

    /// <summary>Applies everything else, as a boot does.</summary>
    /// <param name="subnet">The first three bytes of the LAN's addresses.</param>
    public async Task Boot(string subnet, int number)
    {
        await StopProcesses();
        string[] scripts =
        [
            If(HostProfile.Bridge, "echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables"),
            If(HostProfile.StrictPaths, "echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter"),
            If(
                HostProfile.SecondLink,
                "ip link add eth1 up type veth peer name far0; ip link set far0 up; "
                    + "ip address add 203.0.113.1/24 dev eth1"
            ),
            Has(HostProfile.Vpn) ? ConnectVpn(subnet, number, await GetKeys()) : ":",
            If(HostProfile.Ufw, $"cp -a /etc/ufw/. {_folder}"),
            If(HostProfile.DenyInput, Deny("input", "iif lo accept; th dport { 4053, 4055, 4056 } accept")),
            If(HostProfile.DenyOutput, Deny("output", "oif lo accept; th dport { 4053, 4055, 4056 } accept")),
            If(HostProfile.DenyForward, Deny("forward", "counter")),
            If(HostProfile.RejectForward, "iptables -A FORWARD -j REJECT --reject-with icmp-host-prohibited"),
        ];
        if (profile != HostProfile.Plain)
            await Run(string.Join('\n', scripts));
        if (Has(HostProfile.Ufw))
            await Run($"ufw --force reset; {string.Concat(Ports.Select(p => $"ufw allow {p}; "))} ufw --force enable");
        if (Has(HostProfile.Firewalld))
            await StartFirewalld();
    }

    /// <summary>Returns the private and public key of the hosts, and then those of the VPN server.</summary>
    private static Task<string[]> GetKeys()
    {
        const string Script = "for end in host server; do key=$(wg genkey); echo $key; echo $key | wg pubkey; done";
        return LazyInitializer.EnsureInitialized(ref _keys, async () =>
            (await Shell.Run("sh", ["-ec", Script])).EnsureSuccess().Out.Split('\n')
        );
    }

    /// <summary>Makes a machine the VPN server of a host. Each host has a link of its own there.</summary>
    public static async Task ServeVpn(Netns server, int number)
    {
        var keys = await GetKeys();
        var script = $"""
            ip link add wg{number} up type wireguard
            wg set wg{number} private-key <(echo {keys[2]}) listen-port {51820 + number} \
              peer {keys[1]} allowed-ips 100.64.0.{number}
            ip route add 100.64.0.{number} dev wg{number}
            """;
        (await server.Run("bash", "-ec", script)).EnsureSuccess();
    }

    /// <summary>Runs a script in which ufw and firewall-cmd use this host's configuration.</summary>
    public async Task Run(string script)
    {
        var mount =
            Has(HostProfile.Ufw) && File.Exists($"{_folder}/ufw.conf") ? $"mount --bind {_folder} /etc/ufw; " : "";
        (await host.Run("unshare", "--mount", "bash", "-ec", $"{mount}{ExportBus}; {script}")).EnsureSuccess();
    }

    public async ValueTask DisposeAsync()
    {
        await StopProcesses();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>The address of the message bus on which firewalld listens.</summary>
    public string Bus => $"unix:path={_folder}/bus";

    private string ExportBus => $"export DBUS_SYSTEM_BUS_ADDRESS={Bus}";

    private static string Deny(string hook, string exceptions) =>
        $"nft 'table inet local {{ chain {hook} {{ type filter hook {hook} priority 0; policy drop; "
        + $"ct state established,related accept; meta l4proto ipv6-icmp accept; {exceptions}; }}; }}'";

    private static string ConnectVpn(string subnet, int number, string[] keys) =>
        $"""
            ip link add wg0 up type wireguard
            ip address add 100.64.0.{number}/32 dev wg0
            wg set wg0 private-key <(echo {keys[0]}) fwmark 51820 \
              peer {keys[3]} endpoint {subnet}.254:{51820 + number} allowed-ips 0.0.0.0/0
            ip route add default dev wg0 table 51820
            ip rule add not fwmark 51820 table 51820
            ip rule add table main suppress_prefixlength 0
            echo 1 > /proc/sys/net/ipv4/conf/all/src_valid_mark
            """;

    private bool Has(HostProfile any) => (profile & any) != HostProfile.Plain;

    private string If(HostProfile part, string script) => Has(part) ? script : ":";

    private async Task StartFirewalld()
    {
        await File.WriteAllTextAsync($"{_folder}/firewalld.conf", "");
        await Start("dbus-daemon", "--session", $"--address={Bus}", "--print-address").StandardOutput.ReadLineAsync();
        var log = $"{_folder}/log"; // Not /dev/null, which firewalld would make inaccessible to other users.
        Start("sh", "-c", $"{ExportBus}; exec firewalld --nofork --nopid --log-file {log} --system-config {_folder}");
        await Eventually.Holds(() => Run("firewall-cmd --state"), 20);
        var ports = string.Join(' ', Ports.Select(p => $"--add-port={p}"));
        await Run($"firewall-cmd --permanent {ports}; firewall-cmd --reload");
    }

    private Process Start(params string[] command)
    {
        var start = new ProcessStartInfo("nsenter", [$"--net={host.Path}", .. command])
        {
            RedirectStandardOutput = true,
        };
        _processes.Add(Process.Start(start)!);
        return _processes[^1];
    }

    private async Task StopProcesses()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }

        _processes.Clear();
    }
}
