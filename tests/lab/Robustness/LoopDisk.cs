using System.Diagnostics;
using System.Runtime.InteropServices;
using IpvlanActors.Tests.Lab.Rounds;
using IpvlanActors.Tests.Lab.Support;
using Microsoft.Win32.SafeHandles;

namespace IpvlanActors.Tests.Lab.Robustness;

/// <summary>
/// A machine's data directory on its own ext4 image. It is mounted only in the machine's namespace, so it cannot
/// outlive the tests.
/// </summary>
internal sealed class LoopDisk(LabMachine machine) : IDisposable
{
    /// <summary>EXT4_IOC_SHUTDOWN.</summary>
    private const uint ShutdownRequest = 0x8004587D;

    /// <summary>EXT4_GOING_FLAGS_NOLOGFLUSH: writes neither cached data nor the file system's journal.</summary>
    private const uint WithoutFlush = 2;

    /// <summary>Thaws the disk when stdin closes, even if the tests were killed.</summary>
    private const string StallScript = """cd "$1" && fsfreeze -f . && echo frozen && cat && fsfreeze -u .""";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-disk-").FullName;
    private Process? _stall;

    /// <summary>The mount point as this process sees it while the machine is on.</summary>
    public string Root => $"/proc/{machine.InitPid}/root{machine.Daemon.Data}";

    /// <summary>A directory that exists only in the image. Faults use it, so they cannot hit another disk.</summary>
    private string Anchor => $"{Root}/lost+found";

    private string Image => Path.Combine(_folder, "disk");

    private string SnapshotImage => Path.Combine(_folder, "snapshot");

    /// <summary>Mounts the disk, and formats it first if it is new.</summary>
    public async Task Mount()
    {
        if (!File.Exists(Image))
            await Run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", Image, "64M");
        Directory.CreateDirectory(machine.Daemon.Data);
        (await machine.Run("mount", "-o", "loop", Image, machine.Daemon.Data)).EnsureSuccess();
        await File.WriteAllBytesAsync($"{Anchor}/handle", []);
    }

    /// <summary>Fails all further writes, and drops those that have not reached the image.</summary>
    public async Task CutPower()
    {
        using (var handle = File.OpenHandle($"{Anchor}/handle"))
        {
            var flags = WithoutFlush;
            if (Ioctl(handle, ShutdownRequest, ref flags) != 0)
                throw new LabException($"Failed to shut down {Image}: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        await EndStall();
    }

    public async Task Unmount() => (await machine.Run("umount", machine.Daemon.Data)).EnsureSuccess();

    /// <summary>Blocks all writes until <see cref="EndStall"/>.</summary>
    public async Task Stall()
    {
        if (_stall is not null)
            return;
        var start = new ProcessStartInfo("sh", ["-c", StallScript, "sh", Anchor])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        _stall = Process.Start(start)!;
        if (await _stall.StandardOutput.ReadLineAsync() != "frozen")
            throw new LabException($"Failed to freeze {Image}.");
    }

    public async Task EndStall()
    {
        using var stall = Interlocked.Exchange(ref _stall, null);
        stall?.StandardInput.Close();
        await (stall?.WaitForExitAsync() ?? Task.CompletedTask);
    }

    public Task Fill() => Shell.Run("dd", ["if=/dev/zero", $"of={Anchor}/filler", "bs=64k"], seconds: 60);

    public void Free() => File.Delete($"{Anchor}/filler");

    /// <summary>Copies the mounted image, as a hypervisor does. Files keep their inodes and birth times.</summary>
    public async Task TakeSnapshot()
    {
        await Stall();
        await Run("cp", "--sparse=always", Image, SnapshotImage);
        await EndStall();
    }

    /// <summary>Replaces this unmounted disk with a disk's last snapshot.</summary>
    public Task LoadSnapshot(LoopDisk source) => Run("cp", "--remove-destination", source.SnapshotImage, Image);

    public void Erase() => File.Delete(Image);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static async Task Run(string program, params string[] arguments) =>
        (await Shell.Run(program, arguments, seconds: 60)).EnsureSuccess();

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Ioctl(SafeFileHandle file, nuint request, ref uint argument);
}
