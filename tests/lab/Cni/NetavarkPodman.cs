using System.Runtime.InteropServices;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cni;

/// <summary>
/// Debian 13's Podman with netavark and ipvland's plugin, in a host's namespace. It runs in a disposable overlay of the
/// system that tests/runtimes/prepare installs. Its only image, <c>alpine</c>, is actually busybox.
/// </summary>
/// <remarks><c>podman exec</c> does not work in a chroot. Use <see cref="GetPid"/> to enter a container.</remarks>
public sealed class NetavarkPodman(LabHost host) : IAsyncDisposable
{
    public static readonly string SystemRoot = Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "ipvland/runtimes"
    );

    /// <summary>Cgroups are not used, because all tests share one kernel. That kernel may also lack seccomp.</summary>
    private const string SetupScript = """
        folder=$0 system=$1 plugin=$2 socket=$3
        shift 3
        mount -t tmpfs --make-private lab-podman $folder
        cd $folder
        mkdir -p root upper work bin image/bin
        mount -t overlay -o lowerdir=$system,upperdir=upper,workdir=work overlay root
        for path in run var/lib/containers; do mount --mkdir -t tmpfs tmpfs root/$path; done
        for path in /proc /sys /dev /run/netns; do mount --mkdir --rbind $path root$path; done
        for path in ${socket%/*} "$@"; do mount --mkdir --bind $path root$path; done
        for file in /usr/lib/*/libstdc++.so.6; do [ -e root$file ] || cp -L $file root$file; done
        mkdir -p root/run/ipvland root/usr/local/lib/netavark
        ln -s $socket root/run/ipvland/api.sock
        ln -sf $plugin root/usr/local/lib/netavark/ipvland
        printf '%s\n' [containers] 'cgroups = "disabled"' 'seccomp_profile = "unconfined"' \
          [engine] 'cgroup_manager = "cgroupfs"' 'events_logger = "none"' > root/etc/containers/containers.conf
        printf '#!/bin/sh\nDOTNET_ROOT=%s exec chroot %s podman "$@"\n' $1 $folder/root > bin/podman
        chmod +x bin/podman
        cp root/usr/bin/busybox image/bin/
        for name in sh sleep; do ln -s busybox image/bin/$name; done
        tar -C image -c . | bin/podman import --quiet - alpine
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("lab-podman-").FullName;

    /// <summary>The directory with the <c>podman</c> command, for the PATH of a script.</summary>
    public string BinDirectory => Path.Combine(_folder, "bin");

    /// <summary>The directory that Podman sees as the host's root.</summary>
    public string Root => Path.Combine(_folder, "root");

    public async Task Install()
    {
        // A development build of the plugin is a link into the repository, and needs the .NET runtime and libstdc++.
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        string[] shared = [dotnet, Machine.Repository, Machine.BinDirectory];
        var plugin = Path.Combine(Machine.BinDirectory, "netavark", "ipvland");
        string[] arguments = ["-ec", SetupScript, _folder, SystemRoot, plugin, host.Daemon.Socket, .. shared];
        (await Shell.Run("sh", arguments, seconds: 60)).EnsureSuccess();
    }

    public Task<ShellResult> Run(string line) =>
        Shell.Run("nsenter", [$"--net={host.Namespace.Path}", $"{BinDirectory}/podman", .. line.Split(' ')], null, 60);

    /// <summary>Runs <c>podman</c> and returns its output. Throws if it fails.</summary>
    public async Task<string> RunChecked(string line) => (await Run(line)).EnsureSuccess().Out.Trim();

    public async Task<int> GetPid(string container) =>
        int.Parse(await RunChecked($"inspect -f {{{{.State.Pid}}}} {container}"), provider: null);

    public async ValueTask DisposeAsync()
    {
        if (Directory.Exists(BinDirectory))
            await Run("rm -a -f -t 0");
        // Unmounting a shared mount would also unmount the original.
        await Shell.Run("sh", ["-c", "mount --make-rprivate $0 && umount -l $0; rmdir $0", _folder]);
    }
}

/// <summary>A test that is skipped unless <see cref="NetavarkPodman"/> and the given programs are installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NetavarkFactAttribute : FactAttribute
{
    public NetavarkFactAttribute(params string[] programs) => Skip = Machine.SkipReason ?? GetSkipReason(programs);

    public static string? GetSkipReason(params string[] programs) =>
        !File.Exists(NetavarkPodman.SystemRoot + ".packages") ? "needs Debian 13. Run 'tests/runtimes/prepare'."
        : Array.Find(programs, p => !File.Exists(p)) is { } missing ? $"{missing} not found"
        : null;
}
