using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// A simulated machine with its own mount and network namespaces. Only its disk survives a power loss. Its containers
/// are namespaces in a private /run/netns, so that other machines cannot adopt them.
/// </summary>
internal sealed class LabMachine(Rack rack, int number, DaemonConfig config) : IAsyncDisposable
{
    /// <summary>The init script. It shuts the machine down when stdin closes, even if the tests were killed.</summary>
    private const string InitScript = """
        umount -l /run/netns 2> /dev/null # a lazy unmount detaches hundreds of submounts in one call
        mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns
        cat /proc/sys/kernel/random/uuid > "$1" && mount --bind "$1" /proc/sys/kernel/random/boot_id
        echo up
        cat > /dev/null
        here=$(readlink /proc/self/ns/mnt | tr -cd 0-9)
        all=$(find /proc -maxdepth 3 -path '/proc/[0-9]*/ns/mnt' -lname "*$here*" 2> /dev/null | cut -d/ -f3)
        kill -9 $(echo "$all" | grep -vx $$) 2> /dev/null
        """;

    private const string AddressesScript = """
        cd /run/netns
        for c in *; do [ ! -e "$c" ] || ip -n "$c" -o -4 addr show scope global | awk -v c="$c" '{ print c, $4 }'; done
        """;

    private readonly string _bootId = Path.GetTempFileName();
    private Process? _init;

    public string Name => config.Host;

    public int Number => number;

    /// <summary>The address that other machines connect to.</summary>
    public string Address => Rack.GetAddress(number);

    public DaemonProcess Daemon { get; } = new(rack.Switch, config);

    public Support.Ctl Ctl => field ??= new(Daemon);

    /// <summary>The PID of the machine's init process.</summary>
    public int InitPid => _init!.Id;

    public bool IsOn => _init is not null;

    public int Boots { get; private set; }

    public async Task Boot()
    {
        string[] command = ["--mount", "--net", "--", "sh", "-c", InitScript, "sh", _bootId];
        var start = new ProcessStartInfo("unshare", command)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        _init = Process.Start(start)!;
        if (await _init.StandardOutput.ReadLineAsync() != "up")
            throw new LabException($"Machine {Name} failed to boot.");
        Daemon.NsenterArguments = () => NsenterArguments;
        await rack.Connect(number, ++Boots, _init.Id);
        await Run("ip", "link", "set", "lo", "up");
        await Run("ip", "link", "set", "eth0", "up");
        await Run("ip", "addr", "add", $"{Address}/24", "dev", "eth0");
    }

    /// <summary>Terminates everything on the machine, including its containers.</summary>
    public async Task PowerOff()
    {
        await Daemon.Kill();
        if (Interlocked.Exchange(ref _init, null) is not { } init)
            return;
        init.StandardInput.Close();
        await init.WaitForExitAsync();
        init.Dispose();
        await rack.Disconnect(number);
    }

    public async Task AddContainer(string name) => (await Run("ip", "netns", "add", name)).EnsureSuccess();

    /// <summary>Removes a container, unless a power loss has already done so.</summary>
    public Task RemoveContainer(string name) => IsOn ? Run("ip", "netns", "del", name) : Task.CompletedTask;

    /// <summary>Reads each container's addresses from the kernel.</summary>
    public async Task<ILookup<string, string>> ReadContainerAddresses()
    {
        var lines = (await Run("sh", "-c", AddressesScript))
            .EnsureSuccess()
            .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return lines.Select(l => l.Split(' ')).ToLookup(l => l[0], l => l[1].Split('/')[0]);
    }

    /// <summary>Sends a request on a new connection, because the daemon may have restarted.</summary>
    public async Task<NodeCallResult> Send(HttpMethod method, string path, object? body = null, double seconds = 8)
    {
        using var client = new NodeClient(Daemon.Socket, TimeSpan.FromSeconds(seconds));
        return await client.Send(method, path, body is null ? null : Json(body), CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await PowerOff();
        await Daemon.DisposeAsync();
        File.Delete(_bootId);
    }

    private IEnumerable<string> NsenterArguments =>
        _init is { } init
            ? ["-t", init.Id.ToString(CultureInfo.InvariantCulture), "--mount", "--net", "--"]
            : throw new LabException($"Machine {Name} is powered off.");

    private static byte[] Json(object body) =>
        JsonSerializer.SerializeToUtf8Bytes(body, body.GetType(), ContractJson.Default);

    /// <summary>Runs a program on the machine.</summary>
    public Task<ShellResult> Run(params string[] command) => Shell.Run("nsenter", [.. NsenterArguments, .. command]);

    /// <summary>Runs shell commands on the machine, stopping at the first failure.</summary>
    public Task<ShellResult> RunScript(string commands, double seconds) =>
        Shell.Run("nsenter", [.. NsenterArguments, "bash", "-eu", "-o", "pipefail"], commands, seconds);
}
