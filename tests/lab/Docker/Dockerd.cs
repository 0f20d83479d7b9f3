using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// A real dockerd in a host's namespace, with a dedicated containerd that survives dockerd restarts. Data is on tmpfs,
/// and the only image, <c>alpine</c>, is actually busybox. Concurrent instances share only the plugin directory.
/// </summary>
/// <remarks>The programs are found on the PATH, where tests/run puts those of Debian 13 first.</remarks>
public sealed class Dockerd(Netns host) : IAsyncDisposable
{
    public const string Program = "dockerd";
    public const string Containerd = "containerd";
    public const string Client = "docker";
    public const string Compose = "docker-compose";

    /// <summary>The dockerd of this machine's distribution, which is 20.10 on Debian 12.</summary>
    public const string InstalledProgram = "/usr/sbin/dockerd";

    public static readonly string[] Programs = [Program, Containerd, Client, Compose];

    private const int LogTailLines = 40;
    private static int _instanceCount;

    private readonly string _folder =
        $"/run/lab-docker-{Environment.ProcessId}-{Interlocked.Increment(ref _instanceCount)}";
    private readonly StringBuilder _log = new();
    private Process? _containerd;
    private Process? _process;
    private HttpClient? _api;

    public string Socket => _folder + "/docker.sock";

    /// <summary>The file that <see cref="RunCompose"/> reads.</summary>
    public string ComposeFile => _folder + "/compose.yaml";

    /// <summary>Whether dockerd creates its bridge and iptables rules. That requires a kernel with NAT.</summary>
    public bool HasFirewall { get; init; }

    /// <summary>The file that dockerd sees as /etc/resolv.conf, or null for this machine's.</summary>
    public string? ResolvConf { get; init; }

    /// <summary>
    /// The nsenter arguments that run a program on the host with <see cref="ResolvConf"/>. It shares dockerd's mounts.
    /// </summary>
    public string[] NsenterArguments
    {
        get
        {
            const string Script = """
                mount --make-slave "$(findmnt -fno TARGET -T /etc/resolv.conf)"
                mount --bind "$0" /etc/resolv.conf
                exec "$@"
                """;
            return ResolvConf is null
                ? [$"--net={host.Path}"]
                :
                [
                    $"--net={host.Path}",
                    "unshare",
                    "--mount",
                    "--propagation=unchanged",
                    "sh",
                    "-ec",
                    Script,
                    ResolvConf,
                ];
        }
    }

    public async Task Start(string options = "", string program = Program)
    {
        if (_containerd is null)
            await Prepare();
        else if (_containerd.HasExited)
            StartContainerd();
        _process = Launch(
            program,
            [
                .. HasFirewall ? Array.Empty<string>() : ["--iptables=false", "--ip6tables=false", "--bridge=none"],
                "--storage-driver=overlay2",
                "--containerd",
                $"{_folder}/containerd.sock",
                "--data-root",
                $"{_folder}/data",
                "--exec-root",
                $"{_folder}/exec",
                "--pidfile",
                $"{_folder}/pid",
                "-H",
                $"unix://{Socket}",
                .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            ]
        );
        await Eventually.Holds(EnsureResponding, 30);
        if ((await Get("/images/json"))!.AsArray().Count == 0)
            await RunChecked($"import {_folder}/alpine.tar alpine");
    }

    /// <summary>
    /// Stops dockerd with SIGTERM, as systemd does. Containers stop too unless live restore is enabled.
    /// </summary>
    public async Task Stop()
    {
        await Shell.Run("kill", [$"{_process!.Id}"]);
        await _process.WaitForExitAsync().WaitAsync(Machine.ScaleTimeout(30));
    }

    /// <summary>Kills dockerd with SIGKILL. Containers keep running.</summary>
    public async Task Kill()
    {
        _process!.Kill();
        await _process.WaitForExitAsync().WaitAsync(Machine.ScaleTimeout(5));
    }

    /// <summary>Sends SIGSTOP or SIGCONT to containerd.</summary>
    public Task SetContainerdSuspended(bool suspended) =>
        Shell.Run("kill", [suspended ? "-STOP" : "-CONT", $"{_containerd!.Id}"]);

    /// <summary>
    /// Kills dockerd, containerd and the containers, and discards the state that a reboot loses.
    /// <see cref="Start"/> boots them again.
    /// </summary>
    public async Task PowerOff()
    {
        const string Script = """
            for file in $0/containerd-state/*/moby/*/init.pid; do
              [ -e $file ] && pid=$(cat $file) && shim=$(ps -o ppid= $pid) && kill -9 $shim $pid
            done
            findmnt -rno TARGET | grep -E "^$0/(data|exec|containerd-state)/" | sort -r | xargs -r umount -l
            rm -rf $0/exec $0/containerd-state $0/pid
            """;
        _containerd!.Kill();
        await Kill();
        await _containerd.WaitForExitAsync();
        (await Shell.Run("sh", ["-c", Script, _folder])).EnsureSuccess();
    }

    /// <summary>Runs <c>docker</c> with the given arguments.</summary>
    public Task<ShellResult> Run(string line, int seconds = 40) =>
        Shell.Run(
            Client,
            ["-H", $"unix://{Socket}", .. line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)],
            seconds: seconds
        );

    /// <summary>Runs <c>docker</c> and returns its output. Throws if it fails.</summary>
    public async Task<string> RunChecked(string line)
    {
        var result = await Run(line);
        return result.ExitCode == 0 ? result.Out.Trim() : throw new LabException($"{result}\n{LogTail()}");
    }

    /// <summary>Runs a Compose command. Throws if it fails.</summary>
    public async Task RunCompose(string line, string project = "shop")
    {
        string[] options = ["-H", $"unix://{Socket}", "-p", project, "-f", ComposeFile];
        (await Shell.Run(Compose, [.. options, .. line.Split(' ')], seconds: 60)).EnsureSuccess();
    }

    /// <summary>Installs the Compose plugin, and returns the variables that lead the clients to this dockerd.</summary>
    public string[] PrepareClient(string driver)
    {
        var plugin = Path.Combine(Directory.CreateDirectory($"{_folder}/client/cli-plugins").FullName, Compose);
        var programs = Environment.GetEnvironmentVariable("PATH")!.Split(':').Select(d => Path.Combine(d, Compose));

        // Debian 12's docker-compose is version 1, which is no plugin.
        var source = programs.First(p => new FileInfo(p).LinkTarget is { } target && IsPlugin(target));
        if (!File.Exists(plugin))
            File.CreateSymbolicLink(plugin, source);
        return [$"DOCKER_HOST=unix://{Socket}", $"DOCKER_CONFIG={_folder}/client", $"IPVLAND_DOCKER_DRIVER={driver}"];

        static bool IsPlugin(string path) => path.Contains("/cli-plugins/", StringComparison.Ordinal);
    }

    /// <summary>Runs <c>ipvlanctl compose</c> with <see cref="ComposeFile"/>.</summary>
    public Task<ShellResult> RunPlaced(LabHost machine, string driver, string line, string project = "shop")
    {
        string[] command =
        [
            machine.Ctl.Program,
            "--socket",
            machine.Daemon.Socket,
            "compose",
            "-p",
            project,
            "-f",
            ComposeFile,
        ];
        return Shell.Run("env", [.. PrepareClient(driver), .. command, .. line.Split(' ')], seconds: 120);
    }

    /// <summary>A container's namespace as <c>ip</c> shows it.</summary>
    public async Task<NetnsSnapshot> Snapshot(string container) => await Netns.SnapshotProcess(await GetPid(container));

    /// <summary>Returns the PID of the container's init process, or 0 if it is not running.</summary>
    public async Task<int> GetPid(string container) =>
        (await Get($"/containers/{container}/json"))?["State"]!["Pid"]!.GetValue<int>()
        ?? throw new LabException($"Container {container} not found.\n{LogTail()}");

    /// <summary>Pings an address from a container, retrying for up to <paramref name="seconds"/> seconds.</summary>
    public async Task<bool> CanPing(string container, string address, double seconds = 5)
    {
        var process = $"{await GetPid(container)}";
        var deadline = DateTime.UtcNow + Machine.ScaleTimeout(seconds);
        do
        {
            if (
                (
                    await Shell.Run("nsenter", ["-t", process, "-n", "ping", "-n", "-q", "-c", "1", "-W", "1", address])
                ).ExitCode == 0
            )
            {
                return true;
            }
        } while (DateTime.UtcNow < deadline);
        return false;
    }

    /// <summary>Sends a GET request to dockerd and returns the JSON response, or null on an error status.</summary>
    public async Task<JsonNode?> Get(string path)
    {
        using var response = await _api!.GetAsync(path);
        return response.IsSuccessStatusCode ? JsonNode.Parse(await response.Content.ReadAsStringAsync()) : null;
    }

    /// <summary>Calls a plugin method as dockerd would, and throws if it returns an error.</summary>
    public static async Task CallPlugin(string method, string body)
    {
        using var plugin = CreateUnixSocketClient("/run/docker/plugins/ipvland.sock");
        using var response = await plugin.PostAsync("/" + method, new StringContent(body));
        var responseBody = await response.Content.ReadAsStringAsync();
        if (responseBody.Contains("\"Err\"", StringComparison.Ordinal))
            throw new LabException($"{method}: {responseBody}");
    }

    /// <summary>Returns the names of the networks that use a driver.</summary>
    public async Task<IReadOnlyList<string>> ListNetworks(string driver) =>
        [
            .. (await Get("/networks"))!
                .AsArray()
                .Where(n => n!["Driver"]!.GetValue<string>() == driver)
                .Select(n => n!["Name"]!.GetValue<string>())
                .Order(),
        ];

    /// <summary>Removes all containers, then all networks of a driver.</summary>
    public async Task Clear(string driver)
    {
        var containers = (await Get("/containers/json?all=1"))!
            .AsArray()
            .Select(c => c!["Id"]!.GetValue<string>())
            .ToList();
        if (containers.Count > 0)
            await RunChecked($"rm -f {string.Join(' ', containers)}");
        if (await ListNetworks(driver) is { Count: > 0 } networks)
            // Ignore failures, because ipvland also removes the networks that it auto-created.
            await Run($"network rm {string.Join(' ', networks)}");
    }

    public string LogTail()
    {
        lock (_log)
        {
            return "--- last lines of dockerd "
                + $"---\n{string.Join('\n', _log.ToString().Split('\n').TakeLast(LogTailLines))}";
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is { HasExited: false })
            await Stop();
        _process?.Dispose();
        if (_containerd is { HasExited: false })
        {
            _containerd.Kill();
            await _containerd.WaitForExitAsync();
        }

        _containerd?.Dispose();
        _api?.Dispose();
        if (Machine.ResultsDirectory is { } results)
            await File.WriteAllTextAsync(Path.Combine(results, $"{Path.GetFileName(_folder)}.log"), _log.ToString());
        await Shell.Run("umount", ["-l", _folder]);
    }

    /// <summary>
    /// Mounts the directories. A daemon in a mount namespace of its own sees them only if it starts later.
    /// </summary>
    public async Task Prepare()
    {
        const string Image = """
            mkdir -p $0/root/bin $0/root/etc $0/root/proc $0/root/sys $0/root/dev $0/root/tmp
            cp $(command -v busybox) $0/root/bin/busybox
            for a in sh sleep ping ping6 ip nslookup cat; do ln -s busybox $0/root/bin/$a; done
            echo root:x:0:0:root:/root:/bin/sh > $0/root/etc/passwd
            tar cf $0/alpine.tar -C $0/root .
            mkdir $0/bin && printf '%s' "$1" > $0/bin/iptables && chmod +x $0/bin/iptables
            """;
        // A container's embedded DNS server listens on a random port, and dockerd uses NAT to redirect port 53 to it.
        const string Iptables = """
            #!/bin/sh
            case "$*" in
              --version) echo "iptables v1.8.9 (legacy)" ;;
              *"-p udp"*"--to-destination 127.0.0.11:"*)
                all=$* port=${all##*:}
                tc qdisc add dev lo clsact
                tc filter add dev lo egress protocol ip flower ip_proto udp dst_ip 127.0.0.11 dst_port 53 \
                  action pedit ex munge udp dport set $port pipe csum udp
                tc filter add dev lo egress protocol ip flower ip_proto udp src_ip 127.0.0.11 src_port $port \
                  action pedit ex munge udp sport set 53 pipe csum udp ;;
            esac
            """;
        Directory.CreateDirectory(_folder);
        (await Shell.Run("mount", ["-t", "tmpfs", "lab-docker", _folder])).EnsureSuccess();

        // runc makes the mount of a container's root private, which would hide new namespaces from a managed plugin.
        (await Shell.Run("mount", ["--mkdir", "-t", "tmpfs", "lab-docker", $"{_folder}/data"])).EnsureSuccess();
        (await Shell.Run("mount", ["--make-rshared", _folder])).EnsureSuccess();
        (await Shell.Run("sh", ["-ec", Image, _folder, Iptables])).EnsureSuccess();
        StartContainerd();
        _api = CreateUnixSocketClient(Socket);
    }

    private void StartContainerd() =>
        _containerd = Launch(
            Containerd,
            [
                "--root",
                $"{_folder}/containerd",
                "--state",
                $"{_folder}/containerd-state",
                "--address",
                $"{_folder}/containerd.sock",
            ]
        );

    public static HttpClient CreateUnixSocketClient(string socket) =>
        new(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancellationToken) =>
                {
                    var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), cancellationToken);
                    return new NetworkStream(connection, ownsSocket: true);
                },
            }
        )
        {
            BaseAddress = new("http://docker"),
            Timeout = Machine.ScaleTimeout(40), // A starting dockerd accepts connections long before it responds.
        };

    private async Task EnsureResponding()
    {
        try
        {
            await Get("/version");
        }
        catch (HttpRequestException e)
        {
            throw new LabException($"dockerd is not responding: {e.Message}\n{LogTail()}", e);
        }
    }

    private Process Launch(string program, string[] arguments)
    {
        var start = new ProcessStartInfo("nsenter", [.. NsenterArguments, program, .. arguments])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };
        // Put a replacement iptables script on the PATH for kernels without NAT.
        if (!HasFirewall)
            start.Environment["PATH"] = $"{_folder}/bin:{Environment.GetEnvironmentVariable("PATH")}";
        var process = new Process { StartInfo = start };
        process.ErrorDataReceived += (_, line) => Log(line.Data);
        process.OutputDataReceived += (_, line) => Log(line.Data);
        process.Start();
        process.BeginErrorReadLine();
        process.BeginOutputReadLine();
        return process;
    }

    private void Log(string? line)
    {
        if (line is null)
            return;
        lock (_log)
            _log.Append(line).Append('\n');
    }
}
