using System.Runtime.InteropServices;

namespace IpvlanActors.Daemon.Machine;

/// <summary>File metadata from statx(2) that .NET does not expose.</summary>
internal sealed class FileStatus
{
    private const int CurrentDirectory = -100;
    private const int NoSuchFile = 2;
    private const uint StatxType = 0x1;
    private const uint StatxIno = 0x100;
    private const uint StatxBtime = 0x800;
    private const int ModeOffset = 28;
    private const int InodeOffset = 32;
    private const int BirthTimeOffset = 80;
    private const int DeviceOffset = 136;
    private const int StatxBytes = 256;
    private const int TypeMask = 0xF000;
    private const int SocketType = 0xC000;

    private readonly byte[] _stat = new byte[StatxBytes];

    private FileStatus() { }

    public bool IsSocket => (BitConverter.ToUInt16(_stat, ModeOffset) & TypeMask) == SocketType;

    public ulong Inode => BitConverter.ToUInt64(_stat, InodeOffset);

    /// <summary>The birth time, or null if the file system does not record it.</summary>
    public (long Seconds, uint Nanoseconds)? BirthTime =>
        (BitConverter.ToUInt32(_stat, 0) & StatxBtime) == 0
            ? null
            : (
                BitConverter.ToInt64(_stat, BirthTimeOffset),
                BitConverter.ToUInt32(_stat, BirthTimeOffset + sizeof(long))
            );

    public (uint Major, uint Minor) Device =>
        (BitConverter.ToUInt32(_stat, DeviceOffset), BitConverter.ToUInt32(_stat, DeviceOffset + sizeof(uint)));

    /// <returns>The status, or null if the file does not exist.</returns>
    /// <exception cref="IOException">statx failed for another reason.</exception>
    public static FileStatus? Read(string path)
    {
        var status = new FileStatus();
        if (Statx(CurrentDirectory, path, 0, StatxType | StatxIno | StatxBtime, status._stat) == 0)
            return status;
        var error = Marshal.GetLastPInvokeError();
        return error == NoSuchFile
            ? null
            : throw new IOException($"failed to stat {path}: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    [DllImport("libc", EntryPoint = "statx", SetLastError = true)]
    private static extern int Statx(
        int directory,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path,
        int flags,
        uint mask,
        byte[] stat
    );
}
