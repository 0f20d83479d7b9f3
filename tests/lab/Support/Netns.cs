using IpvlanActors.Tests.Lab.Kernel;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>A network namespace of this run: a host, a container, a switch or a router.</summary>
public sealed class Netns : IAsyncDisposable
{
    private static readonly IpProcess RootIp = new(null);
    private static int _counter;
    private IpProcess _ip;
    private bool _disposed;

    private Netns(string name) => (Name, _ip) = (name, new(name));

    public string Name { get; }

    public string Path => $"/run/netns/{Name}";

    /// <summary>
    /// The link that is deleted with the namespace, or null. A closing socket keeps a deleted namespace alive, where it
    /// would answer for its successor's address.
    /// </summary>
    public string? Uplink { get; set; }

    /// <summary>Creates namespaces whose names include their purpose and the PID of this test run.</summary>
    public static async Task<Netns[]> Create(params string[] purposes)
    {
        var created = purposes
            .Select(p => new Netns($"lab{Environment.ProcessId}-{Interlocked.Increment(ref _counter)}-{p}"))
            .ToArray();
        await RootIp.Run([.. created.Select(n => $"netns add {n.Name}")]);
        return created;
    }

    /// <summary>Runs a batch of <c>ip</c> commands in this namespace.</summary>
    public async Task Ip(params string[] lines) =>
        (await Shell.Run("ip", ["-n", Name, "-batch", "-"], string.Join('\n', lines) + "\n")).EnsureSuccess();

    /// <summary>Runs a batch of <c>tc</c> commands in this namespace.</summary>
    public async Task Tc(params string[] lines) =>
        (await Shell.Run("tc", ["-n", Name, "-batch", "-"], string.Join('\n', lines) + "\n")).EnsureSuccess();

    /// <summary>Runs <c>ip</c> commands in the namespace of the test process.</summary>
    public static Task Batch(params string[] lines) => RootIp.Run(lines);

    /// <summary>Takes a snapshot of a process's network namespace.</summary>
    public static async Task<NetnsSnapshot> SnapshotProcess(int process)
    {
        var result = await Shell.Run(
            "nsenter",
            ["-t", $"{process}", "-n", "ip", "-j", "-d", "-batch", "-"],
            string.Join('\n', NetnsSnapshot.Queries) + "\n"
        );
        return NetnsSnapshot.Parse(result.EnsureSuccess().Out.Split('\n'));
    }

    public async Task<NetnsSnapshot> Snapshot() => NetnsSnapshot.Parse(await _ip.Show(NetnsSnapshot.Queries));

    /// <summary>Runs any program in this namespace.</summary>
    public Task<ShellResult> Run(params string[] command) => Shell.Run("nsenter", [$"--net={Path}", .. command]);

    /// <summary>Calls a function in this namespace without starting a process.</summary>
    public T Enter<T>(Func<T> function) => KernelHost.RunInNamespace(Path, function);

    public async Task<string> Sysctl(string file) =>
        (await Run("cat", $"/proc/sys/net/{file}")).EnsureSuccess().Out.Trim();

    public async Task SetSysctl(string file, string value) =>
        (await Run("sh", "-c", $"echo {value} > /proc/sys/net/{file}")).EnsureSuccess();

    public Task EnableForwarding() =>
        Task.WhenAll(SetSysctl("ipv4/ip_forward", "1"), SetSysctl("ipv6/conf/all/forwarding", "1"));

    /// <summary>Replaces the namespace with an empty one of the same name.</summary>
    public async Task Recreate()
    {
        await _ip.DisposeAsync();
        _ip = new(Name);
        await RootIp.Run($"netns del {Name}", $"netns add {Name}");
        await Ip("link set lo up");
    }

    /// <summary>Pings an address, retrying for up to <paramref name="seconds"/> seconds.</summary>
    public async Task<bool> CanReach(string address, double seconds = 5)
    {
        var until = DateTime.UtcNow + Machine.ScaleTimeout(seconds);
        while (!await PingOnce(address))
        {
            if (DateTime.UtcNow > until)
                return false;
            await Task.Delay(100);
        }

        return true;
    }

    /// <summary>Sends a single ping without retrying. Use it to check that an address is unreachable.</summary>
    public async Task<bool> PingOnce(string address) =>
        (await Run("ping", "-n", "-q", "-c", "1", "-W", "1", address)).ExitCode == 0;

    public async ValueTask DisposeAsync()
    {
        if (_disposed)
            return;
        _disposed = true;
        if (Uplink is not null)
            await Run("ip", "link", "del", Uplink); // Fails if a test has already removed it.
        await _ip.DisposeAsync();
        await RootIp.Run($"netns del {Name}");
    }
}
