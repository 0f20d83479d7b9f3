using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>A network that connects the machines and a database, and can be partitioned.</summary>
internal sealed class Rack : IAsyncDisposable
{
    public const string DatabaseAddress = "10.0.0.99";

    /// <summary>The switch port of each machine that has booted.</summary>
    private readonly Dictionary<int, string> _ports = [];
    private readonly Netns _database;

    private Rack(Netns switches, Netns database) => (Switch, _database) = (switches, database);

    public Netns Switch { get; }

    /// <summary>The database server's network namespace.</summary>
    public string DatabaseNamespace => _database.Path;

    public static string GetAddress(int machine) => $"10.0.0.{machine + 1}";

    public static async Task<Rack> Create()
    {
        var spaces = await Netns.Create("sw", "db");
        var rack = new Rack(spaces[0], spaces[1]);
        await Netns.Batch(
            $"link add here netns {rack.Switch.Name} type bridge",
            $"link add there netns {rack.Switch.Name} type bridge",
            $"link add eth0 netns {rack._database.Name} type veth peer name db netns {rack.Switch.Name}"
        );
        await rack.Switch.Ip("link set here up", "link set there up", "link set db master here up");
        await rack._database.Ip("link set lo up", "link set eth0 up", $"addr add {DatabaseAddress}/24 dev eth0");
        return rack;
    }

    /// <summary>
    /// Deletes a powered-off machine's link. The kernel can take half a minute to clean up the namespace, and would
    /// keep responding at its address until then.
    /// </summary>
    public Task Disconnect(int machine) => RunOnSwitch($"link del {_ports[machine]}");

    public async Task Connect(int machine, int boot, int process)
    {
        var port = _ports[machine] = $"m{machine + 1}-{boot}";
        await Switch.Ip($"link add {port} type veth peer name eth0 netns {process}", $"link set {port} master here up");
    }

    /// <summary>Pulls a machine's cable, or plugs it in again.</summary>
    public Task SetConnected(int machine, bool connected) =>
        RunOnSwitch($"link set {_ports[machine]} {(connected ? "up" : "down")}");

    /// <summary>Partitions the database and the given machines from all others.</summary>
    public async Task Partition(IReadOnlyCollection<int> withDatabase)
    {
        foreach (var (machine, port) in _ports)
            await RunOnSwitch($"link set {port} master {(withDatabase.Contains(machine) ? "here" : "there")}");
    }

    public Task HealPartition() => Partition(_ports.Keys);

    /// <summary>Drops the IPv4 packets from one machine to another, also after a reboot. ARP still passes.</summary>
    public Task Drop(IEnumerable<(int From, int To)> paths) =>
        RunNft(
            paths
                .Select(p =>
                    $"add rule bridge rack drops ip saddr {GetAddress(p.From)} ip daddr {GetAddress(p.To)} drop"
                )
                .Prepend("add table bridge rack; add chain bridge rack drops { type filter hook forward priority 0; }")
        );

    public Task StopDropping() => RunNft(["flush ruleset"]);

    public async ValueTask DisposeAsync()
    {
        await Switch.DisposeAsync();
        await _database.DisposeAsync();
    }

    private async Task RunNft(IEnumerable<string> commands) =>
        (await Switch.Run("nft", string.Join("; ", commands))).EnsureSuccess();

    /// <summary>
    /// Runs an ip command on the switch. Ignores missing ports, since powered-off machines have none. The kernel
    /// removes such a port asynchronously, so it can also vanish after ip has resolved its name.
    /// </summary>
    private async Task RunOnSwitch(string line)
    {
        var result = await Shell.Run("ip", ["-n", Switch.Name, .. line.Split(' ')]);
        string[] missing = ["Cannot find device", "No such device"];
        if (!missing.Any(text => result.Err.Contains(text, StringComparison.Ordinal)))
            result.EnsureSuccess();
    }
}
