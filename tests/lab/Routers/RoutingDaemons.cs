using System.Diagnostics;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Routers;

/// <summary>A test that is skipped unless BIRD and FRR are installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RouterFactAttribute : FactAttribute
{
    public RouterFactAttribute() =>
        Skip = Machine.SkipReason
            ?? (
                new[] { RoutingDaemons.Bird, RoutingDaemons.Frr + "bgpd" }.FirstOrDefault(p => !File.Exists(p)) is { } p
                    ? $"{p} not found. Run 'apt-get install bird2 frr', or run 'tests/run' as root."
                    : null
            );
}

/// <summary>Runs BIRD or FRR in a namespace, with private control sockets.</summary>
internal sealed class RoutingDaemons : IAsyncDisposable
{
    public const string Bird = "/usr/sbin/bird";
    public const string Frr = "/usr/lib/frr/";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-bgp-").FullName;
    private readonly List<Process> _processes = [];

    private RoutingDaemons(bool isBird) => Control = isBird ? Path.Combine(_folder, "bird.ctl") : _folder;

    /// <summary>The argument for <c>ipvlanctl bgp status --control</c>.</summary>
    public string Control { get; }

    /// <param name="configuration">The output of <c>ipvlanctl bgp config</c>.</param>
    public static async Task<RoutingDaemons> Start(Netns netns, string configuration, bool isBird)
    {
        var daemons = new RoutingDaemons(isBird);
        var file = Path.Combine(daemons._folder, "conf");
        await File.WriteAllTextAsync(file, configuration);
        if (isBird)
        {
            (await Shell.Run(Bird, ["-p", "-c", file])).EnsureSuccess();
            daemons.Run(netns, [Bird, "-f", "-c", file, "-s", daemons.Control, "-P", file + ".pid"]);
            return daemons;
        }

        // Each FRR daemon needs its own file, because it rejects the settings of the others.
        foreach (var name in new[] { "zebra", "bfdd", "bgpd" })
        {
            var daemonConfig = $"{file}.{name}";
            await File.WriteAllTextAsync(daemonConfig, name == "bgpd" ? configuration : "");
            (await Shell.Run("chown", ["-R", "frr:frr", daemons._folder])).EnsureSuccess();
            string[] extraArguments = name == "bfdd" ? ["--bfdctl", file + ".bfd"] : [];
            daemons.Run(
                netns,
                [
                    Frr + name,
                    "-f",
                    daemonConfig,
                    "-i",
                    daemonConfig + ".pid",
                    "-z",
                    file + ".zserv",
                    "--vty_socket",
                    daemons._folder,
                    .. extraArguments,
                ]
            );
            var socket = $"{daemons._folder}/{name}.vty";
            await Eventually.IsTrue(() => File.Exists(socket), $"{name} did not create {socket}.", seconds: 10);
        }

        return daemons;
    }

    /// <summary>Returns the daemon's neighbour status, for diagnosing missing routes.</summary>
    public async Task<string> GetNeighbourStatus()
    {
        var result =
            Control == _folder
                ? await Shell.Run(
                    "vtysh",
                    ["--vty_socket", _folder, "-c", "show bgp summary", "-c", "show bfd peers brief"]
                )
                : await Shell.Run("birdc", ["-s", Control, "show", "protocols"]);
        return result.ToString();
    }

    public ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    /// <summary>Starts a program in the namespace. nsenter execs it, so the tracked PID is the program's.</summary>
    private void Run(Netns netns, IReadOnlyList<string> command) =>
        _processes.Add(Process.Start(new ProcessStartInfo("nsenter", [$"--net={netns.Path}", .. command]))!);
}
