using System.Diagnostics;
using System.Text;
using System.Threading.Channels;

namespace IpvlanActors.Tests.Lab.Support;

/// <param name="Cluster">
/// The configuration's "cluster" section, or empty for a standalone host that listens on loopback.
/// </param>
/// <param name="Security">The configuration's "security" section. Used only for clustered hosts.</param>
public sealed record DaemonConfig(string Host, string Cluster = "", string Security = "")
{
    /// <summary>
    /// The configuration's "docker" section. The plugin is disabled by default because all namespaces share its
    /// directory.
    /// </summary>
    public string Docker { get; init; } = "enabled = off";

    /// <summary>Additional configuration lines.</summary>
    public string ExtraSettings { get; init; } = "";

    /// <summary>Creates the configuration of a cluster member. The first seed runs the registry.</summary>
    /// <param name="certificates">The output directory of <c>ipvland certs</c>.</param>
    public static DaemonConfig InCluster(string host, string address, string certificates, params string[] seeds) =>
        new(
            host,
            $$"""
              bind = "{{address}}"
              port = 4053
              seeds = [{{string.Join(", ", seeds.Select(Seed))}}]
              registry = {{(address == seeds[0] ? "true" : "false")}}
            """,
            Tls(certificates, host)
        );

    private static string Seed(string address) =>
        address.Contains(':', StringComparison.Ordinal) ? $"\"[{address}]:4053\"" : $"\"{address}:4053\"";

    /// <summary>Returns the "security" section for a host's files from <c>ipvland certs</c>.</summary>
    public static string Tls(string folder, string host) =>
        $$"""
            tls { ca = "{{folder}}/ca.pem", certificate = "{{folder}}/{{host}}.pem", key = "{{folder}}/{{host}}.key" }
            """;

    /// <summary>Enables the registry on this host too. A SQLite cluster allows only one registry host.</summary>
    public DaemonConfig WithRegistry() =>
        this with
        {
            Cluster = Cluster.Replace("registry = false", "registry = true", StringComparison.Ordinal),
        };

    public override string ToString() =>
        $$"""
            ipvland {
              host.name = "{{Host}}"
              docker {
                {{Docker}}
              }
              {{ExtraSettings}}
              {{(Cluster.Length == 0 ? "" : $"cluster {{\n{Cluster}\n}}\n  security {{\n{Security}\n}}")}}
            }
            """;
}

/// <summary>
/// An <c>ipvland</c> in a host's namespace, with a data directory and a socket of its own, which live as long as this
/// object.
/// </summary>
public sealed class DaemonProcess(Netns host, DaemonConfig config) : IAsyncDisposable
{
    private const int SigTerm = 15;
    private const int LogTailLines = 60;
    private const string StartMark = "=== start";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-lab-").FullName;
    private readonly StringBuilder _log = new();
    private readonly Lock _logLock = new();
    private Process? _process;
    private Preload? _preload;

    private string CrashFile => Path.Combine(_folder, "crash-at");

    /// <summary>The configuration. Changes take effect at the next start.</summary>
    public DaemonConfig Config { get; set; } = config;

    /// <summary>The deliberate bugs to enable through IPVLAND_BREAK. See tests/faults/FaultInjection.cs.</summary>
    public string? InjectedBugs { get; set; }

    /// <summary>The address of the host's system bus, or null for that of this machine.</summary>
    public string? SystemBus { get; set; }

    /// <summary>
    /// A simulated boot ID, or null to use the kernel's. All test hosts share one kernel and /run/netns. With the same
    /// boot ID, a daemon on a cloned data directory would treat the original's containers as its own.
    /// </summary>
    public Guid? BootId { get; set; }

    /// <summary>
    /// A simulated machine ID and product UUID, or null for the real ones. Requires <see cref="BootId"/>.
    /// </summary>
    public Guid? MachineId { get; set; }

    /// <summary>Supplies the nsenter options when the daemon needs more than a network namespace.</summary>
    public Func<IEnumerable<string>>? NsenterArguments { get; set; }

    /// <summary>The directory with the programs. Changes take effect at the next start.</summary>
    public string Programs { get; set; } = Machine.BinDirectory;

    /// <summary>Faults of the disk and the clock. They apply to a daemon that starts after the first use.</summary>
    public Preload Preload => _preload ??= new(Path.Combine(_folder, "preload"));

    public string Data => Path.Combine(_folder, "data");

    /// <summary>The journal's file, which can be read with the daemon up or down.</summary>
    public string Journal => Path.Combine(Data, "journal.db");

    public string ConfigFile => Path.Combine(_folder, "ipvland.conf");

    public string Socket => Path.Combine(_folder, "api.sock");

    /// <summary>The daemon's output so far.</summary>
    public string Log
    {
        get
        {
            lock (_logLock)
                return _log.ToString();
        }
    }

    private string LogSinceStart => Log[Log.LastIndexOf(StartMark, StringComparison.Ordinal)..];

    public bool Running => _process is { HasExited: false };

    /// <summary>The line that the daemon printed when it became ready.</summary>
    public string ReadyLine { get; private set; } = "";

    /// <summary>Starts the daemon and waits until it is ready.</summary>
    /// <param name="crashAt">The crash point at which the daemon kills itself.</param>
    public async Task Start(string? crashAt = null)
    {
        if (Running)
            throw new LabException("The daemon is already running.");
        SetCrashPoint(crashAt);
        var ready = Launch(crashAt, _preload is null ? [] : await _preload.GetPrefix());
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(30));
        try
        {
            ReadyLine = await ready.ReadAsync(timeout.Token);
        }
        catch (ChannelClosedException)
        {
            await _process!.WaitForExitAsync(timeout.Token); // Also drains the remaining output.
            // The daemon may reach the crash point before it is ready.
            if (crashAt is null || !LogSinceStart.Contains($"crash point {crashAt}", StringComparison.Ordinal))
                throw new LabException($"The daemon exited before it was ready.\n{LogTail()}");
        }
        catch (OperationCanceledException)
        {
            throw new LabException(
                $"The daemon was not ready after {Machine.ScaleTimeout(30).TotalSeconds} s.\n{LogTail()}"
            );
        }
    }

    /// <summary>Arms a crash point until the next start. Null disarms it.</summary>
    public void SetCrashPoint(string? point)
    {
        if (point is null)
        {
            File.Delete(CrashFile);
            return;
        }

        File.WriteAllText(CrashFile + ".new", point);
        File.Move(CrashFile + ".new", CrashFile, overwrite: true);
    }

    /// <summary>Stops the daemon with SIGTERM, as systemd does.</summary>
    /// <returns>The exit code, or 0 if it was not running.</returns>
    public async Task<int> Stop()
    {
        if (!Running)
            return 0;
        await Shell.Run("kill", [$"-{SigTerm}", $"{_process!.Id}"]);
        return await WaitForExit(20);
    }

    /// <summary>Kills the daemon with SIGKILL.</summary>
    public async Task Kill()
    {
        if (!Running)
            return;
        _process!.Kill();
        await WaitForExit(5);
    }

    /// <summary>Kills the daemon and starts it again.</summary>
    public async Task Restart(Action? whileStopped = null)
    {
        await Kill();
        whileStopped?.Invoke();
        await Start();
    }

    /// <summary>Stops the daemon and replaces its journal with the output of <c>journal backup</c>.</summary>
    public async Task RestoreJournal(string backup)
    {
        await Stop();
        foreach (var file in Directory.EnumerateFiles(Data, "journal.db-*"))
            File.Delete(file);
        File.Copy(backup, Journal, overwrite: true);
    }

    /// <summary>Sends SIGSTOP or SIGCONT.</summary>
    public Task SetSuspended(bool suspended) => Shell.Run("kill", [suspended ? "-STOP" : "-CONT", $"{_process!.Id}"]);

    /// <summary>Runs an action while the daemon is suspended.</summary>
    public async Task WhileSuspended(Func<Task> action)
    {
        await SetSuspended(true);
        try
        {
            await action();
        }
        finally
        {
            await SetSuspended(false);
        }
    }

    /// <summary>Runs one of the daemon's offline commands, such as <c>certs</c>. Throws if it fails.</summary>
    public async Task RunProgram(params string[] arguments) =>
        (await Shell.Run(Path.Combine(Programs, "ipvland"), arguments, seconds: 30)).EnsureSuccess();

    /// <summary>Waits for the daemon to exit and returns its exit code (137 for SIGKILL).</summary>
    public async Task<int> WaitForExit(double seconds)
    {
        try
        {
            await _process!.WaitForExitAsync().WaitAsync(Machine.ScaleTimeout(seconds));
            return _process.ExitCode;
        }
        catch (TimeoutException)
        {
            throw new LabException(
                $"The daemon did not exit within {Machine.ScaleTimeout(seconds).TotalSeconds} s.\n{LogTail()}"
            );
        }
    }

    public string LogTail()
    {
        lock (_logLock)
        {
            var lines = _log.ToString().Split('\n');
            return $"--- last lines of ipvland on {Config.Host} ---\n{string.Join('\n', lines.TakeLast(LogTailLines))}";
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Running)
            await Kill();
        _process?.Dispose();
        SaveLog();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>
    /// Starts the process and returns a channel that yields its ready line and completes when it exits.
    /// </summary>
    private ChannelReader<string> Launch(string? crashAt, string[] prefix)
    {
        var program = Path.Combine(Programs, "ipvland");
        if (!File.Exists(program))
            throw new LabException($"{program} not found. Run 'host/build'.");
        File.WriteAllText(ConfigFile, Config.ToString());

        string[] command = [.. prefix, program, "--config", ConfigFile, "--data", Data, "--socket", Socket];
        var start = new ProcessStartInfo(
            "nsenter",
            [.. NsenterArguments?.Invoke() ?? [$"--net={host.Path}", .. BuildBootIdPrefix()], .. command]
        )
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _folder,
        };
        start.Environment["IPVLAND_CRASH_AT"] = CrashFile;
        if (SystemBus is not null)
            start.Environment["DBUS_SYSTEM_BUS_ADDRESS"] = SystemBus;
        if (InjectedBugs is not null)
            start.Environment["IPVLAND_BREAK"] = InjectedBugs;

        var ready = Channel.CreateUnbounded<string>();
        var process = new Process { StartInfo = start, EnableRaisingEvents = true };
        process.Exited += (_, _) => ready.Writer.TryComplete();
        process.ErrorDataReceived += (_, line) => AppendLog(line.Data);
        process.OutputDataReceived += (_, line) =>
        {
            AppendLog(line.Data);
            if (line.Data?.StartsWith("ready", StringComparison.Ordinal) == true)
                ready.Writer.TryWrite(line.Data);
        };
        AppendLog($"{StartMark} {crashAt}");
        process.Start();
        process.BeginErrorReadLine();
        process.BeginOutputReadLine();
        _process = process; // Assign only after the start, because other tasks may read Running concurrently.
        return ready.Reader;
    }

    /// <summary>
    /// Returns a command prefix that overrides boot_id in a new mount namespace. It uses MS_SLAVE mount propagation, so
    /// that the daemon still sees later changes to /run/netns.
    /// </summary>
    private string[] BuildBootIdPrefix()
    {
        if (BootId is not { } boot)
            return [];
        var file = Path.Combine(_folder, "boot_id");
        File.WriteAllText(file, $"{boot}\n");
        var machine = Path.Combine(_folder, "machine-id");
        File.WriteAllText(machine, $"{MachineId:N}\n");
        var mountMachine = MachineId is null
            ? ""
            : "[ -e /etc/machine-id ] || touch /etc/machine-id;"
                + " for id in /etc/machine-id /sys/class/dmi/id/product_uuid;"
                + $" do [ ! -e $id ] || mount --bind {machine} $id || exit; done; ";
        return
        [
            "unshare",
            "--mount",
            "--propagation",
            "slave",
            "sh",
            "-c",
            $"{mountMachine}mount --bind {file} /proc/sys/kernel/random/boot_id && exec \"$@\"",
            "sh",
        ];
    }

    private void AppendLog(string? line)
    {
        if (line is null)
            return;
        lock (_logLock)
            _log.Append(line).Append('\n');
    }

    private void SaveLog()
    {
        if (Machine.ResultsDirectory is not { } folder)
            return;
        lock (_logLock)
            File.WriteAllText(Path.Combine(folder, $"{host.Name}-{Config.Host}.log"), _log.ToString());
    }
}
