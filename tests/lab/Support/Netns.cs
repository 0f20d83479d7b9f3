namespace IpvlanActors.Tests.Lab.Support;

/// <summary>A network namespace of this run: a host, a container, a switch or a router.</summary>
public sealed class Netns : IAsyncDisposable
{
    private static readonly IpProcess Outside = new(null);
    private static int _made;
    private readonly IpProcess _eye;
    private bool _gone;

    private Netns(string name) => (Name, _eye) = (name, new(name));

    public string Name { get; }

    public string Path => $"/run/netns/{Name}";

    /// <summary>Creates namespaces whose names include their purpose and the PID of this test run.</summary>
    public static async Task<Netns[]> Make(params string[] purposes)
    {
        var made = purposes
            .Select(p => new Netns($"lab{Environment.ProcessId}-{Interlocked.Increment(ref _made)}-{p}"))
            .ToArray();
        await Outside.Do([.. made.Select(n => $"netns add {n.Name}")]);
        return made;
    }

    /// <summary>Runs a batch of <c>ip</c> commands in this namespace.</summary>
    public async Task Ip(params string[] lines) =>
        (await Shell.Run("ip", ["-n", Name, "-batch", "-"], string.Join('\n', lines) + "\n")).Must();

    /// <summary>Runs a batch of <c>tc</c> commands in this namespace.</summary>
    public async Task Tc(params string[] lines) =>
        (await Shell.Run("tc", ["-n", Name, "-batch", "-"], string.Join('\n', lines) + "\n")).Must();

    /// <summary>Runs <c>ip</c> commands in the namespace of the test process.</summary>
    public static Task Batch(params string[] lines) => Outside.Do(lines);

    /// <summary>Takes a snapshot of a process's network namespace.</summary>
    public static async Task<View> LookAt(int process)
    {
        var said = await Shell.Run(
            "nsenter",
            ["-t", $"{process}", "-n", "ip", "-j", "-d", "-batch", "-"],
            string.Join('\n', View.Questions) + "\n"
        );
        return View.Parse(said.Must().Out.Split('\n'));
    }

    public async Task<View> Look() => View.Parse(await _eye.Show(View.Questions));

    /// <summary>Runs any program in this namespace.</summary>
    public Task<Said> Run(params string[] command) => Shell.Run("nsenter", [$"--net={Path}", .. command]);

    public async Task<string> Sysctl(string file) => (await Run("cat", $"/proc/sys/net/{file}")).Must().Out.Trim();

    public async Task SetSysctl(string file, string value) =>
        (await Run("sh", "-c", $"echo {value} > /proc/sys/net/{file}")).Must();

    /// <summary>Pings an address, retrying for up to <paramref name="seconds"/> seconds.</summary>
    public async Task<bool> Reaches(string address, double seconds = 5)
    {
        var until = DateTime.UtcNow + Machine.Patience(seconds);
        while (!await Answers(address))
        {
            if (DateTime.UtcNow > until)
                return false;
            await Task.Delay(100);
        }

        return true;
    }

    /// <summary>Sends a single ping without retrying. Use it to check that an address is unreachable.</summary>
    public async Task<bool> Answers(string address) =>
        (await Run("ping", "-n", "-q", "-c", "1", "-W", "1", address)).Code == 0;

    public async ValueTask DisposeAsync()
    {
        if (_gone)
            return;
        _gone = true;
        await _eye.DisposeAsync();
        await Outside.Do($"netns del {Name}");
    }
}
