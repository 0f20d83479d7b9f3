using System.Diagnostics;

namespace IpvlanActors.Tests;

/// <summary>
/// A PostgreSQL server for this test run, with its files and socket in a temporary directory and durability disabled.
/// </summary>
/// <param name="netns">The network namespace to run in, or null for the current one.</param>
/// <param name="address">The address to listen on, or empty for the Unix socket only.</param>
public sealed class PostgresServer(string? netns = null, string address = "") : IAsyncDisposable
{
    private const string InstallRoot = "/usr/lib/postgresql";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-pg-").FullName;
    private bool _initialized;

    /// <summary>The reason PostgreSQL is unavailable, or null if it is available.</summary>
    public static string? SkipReason { get; } =
        FindBinDirectory() is null
            ? $"PostgreSQL not found in {InstallRoot}. Install it with 'apt-get install postgresql'."
        : IsRoot && !UserExists("postgres") ? "PostgreSQL cannot run as root, and user 'postgres' does not exist."
        : null;

    private static bool IsRoot => Environment.UserName == "root";

    private string Data => Path.Combine(_folder, "data");

    /// <summary>The data directory of a simulated lagging replica.</summary>
    private string Replica => Path.Combine(_folder, "replica");

    public async Task Initialize()
    {
        File.SetUnixFileMode(_folder, (UnixFileMode)0b111_111_111);
        await Run("initdb", "-D", Data, "-A", "trust", "-U", "postgres", "--no-sync", "-E", "UTF8", "--locale=C");
        if (address.Length > 0)
            await File.AppendAllTextAsync(Path.Combine(Data, "pg_hba.conf"), "host all all samenet trust\n");
        _initialized = true;
        await Start();
    }

    public Task Start() =>
        Run(
            "pg_ctl",
            "start",
            "-w",
            "-t",
            "120",
            "-D",
            Data,
            "-l",
            Path.Combine(_folder, "data", "log"),
            "-o",
            $"-k {_folder} -h '{address}' -c fsync=off -c shared_buffers=16MB -c max_connections=90"
        );

    public Task Stop() => Run("pg_ctl", "stop", "-w", "-t", "120", "-m", "immediate", "-D", Data);

    /// <summary>Takes a crash-consistent copy of the data directory.</summary>
    public Task Replicate() =>
        Run(
            "sh",
            "-c",
            """
            server=$(head -n 1 "$1/postmaster.pid")
            kill -STOP "$server"
            all="$server $(pgrep -P "$server")"
            kill -STOP $all
            rm -rf "$2" && cp -a "$1" "$2" && rm "$2/postmaster.pid"
            copied=$?
            kill -CONT $all
            exit $copied
            """,
            "sh",
            Data,
            Replica
        );

    /// <summary>Replaces the server's data with the latest copy, losing all later commits.</summary>
    /// <param name="promotes">Whether the copy is promoted like a replica, instead of started like a backup.</param>
    public async Task FailOver(bool promotes = false)
    {
        await Stop();
        await Run("rm", "-rf", Data);
        await Run("mv", Replica, Data);
        if (promotes)
            await Run("touch", Path.Combine(Data, "standby.signal"));
        await Start();
        if (promotes)
            await Promote();
    }

    /// <returns>A standby with this server's current data. It is read-only until promoted.</returns>
    public async Task<PostgresServer> CreateStandby()
    {
        var standby = new PostgresServer();
        File.SetUnixFileMode(standby._folder, (UnixFileMode)0b111_111_111);
        await Replicate();
        await Run("mv", Replica, standby.Data);
        await Run("touch", Path.Combine(standby.Data, "standby.signal"));
        standby._initialized = true;
        await standby.Start();
        return standby;
    }

    public Task Promote() => Run("pg_ctl", "promote", "-w", "-t", "120", "-D", Data);

    /// <returns>The connection string of a new, empty database.</returns>
    public async Task<string> Create(string database)
    {
        await Run("createdb", "-h", _folder, "-U", "postgres", database);
        return Connection(database);
    }

    public string Connection(string database, string user = "postgres") =>
        $"Host={(address.Length > 0 ? address : _folder)};Username={user};Database={database};Maximum Pool Size=8";

    public async ValueTask DisposeAsync()
    {
        if (_initialized)
            await Stop();
        await Run("rm", "-rf", Data, Replica); // owned by postgres if the tests run as root
        Directory.Delete(_folder, recursive: true);
    }

    private static string? FindBinDirectory() =>
        !Directory.Exists(InstallRoot)
            ? null
            : Directory
                .EnumerateDirectories(InstallRoot)
                .Select(d => Path.Combine(d, "bin"))
                .Where(d => File.Exists(Path.Combine(d, "initdb")))
                .OrderDescending(StringComparer.Ordinal)
                .FirstOrDefault();

    private static bool UserExists(string user) =>
        File.ReadLines("/etc/passwd").Any(l => l.StartsWith(user + ':', StringComparison.Ordinal));

    /// <summary>
    /// Runs a program as a non-root user, as PostgreSQL requires. Its output is not piped, because a server that
    /// inherited the pipe would keep it open.
    /// </summary>
    private async Task Run(string program, params string[] arguments)
    {
        var path = Path.Combine(FindBinDirectory()!, program);
        string[] command = [File.Exists(path) ? path : program, .. arguments];
        string[] nsenter = netns is null ? [] : ["nsenter", $"--net={netns}", "--"];
        string[] user = IsRoot ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--"] : [];
        var output = Path.Combine(_folder, $"{program}.log");
        using var process = Process.Start(
            new ProcessStartInfo(
                "sh",
                ["-c", "exec \"$@\" > \"$0\" 2>&1 < /dev/null", output, .. nsenter, .. user, .. command]
            )
            {
                WorkingDirectory = "/",
            }
        )!;
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"'{string.Join(' ', command)}' exited with code {process.ExitCode}: {File.ReadAllText(output)}"
            );
        }
    }
}
