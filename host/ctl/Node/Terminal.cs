using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>
/// Queries the terminal with ioctl, because System.Console would read terminfo and write to the terminal.
/// </summary>
internal static partial class Terminal
{
    public const int StandardOutput = 1;
    public const int StandardError = 2;

    /// <summary>TIOCGWINSZ of asm-generic/ioctls.h.</summary>
    private const nuint GetWindowSize = 0x5413;

    /// <summary>Returns the size in columns and rows, or null if the stream is not a terminal.</summary>
    public static (int Width, int Height)? Size(int stream) =>
        Ioctl(stream, GetWindowSize, out var size) == 0 && size is { Columns: > 0, Rows: > 0 }
            ? (size.Columns, size.Rows)
            : null;

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Ioctl(int fd, nuint request, out WindowSize size);

    /// <summary>struct winsize</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly struct WindowSize
    {
        public readonly ushort Rows;
        public readonly ushort Columns;
        public readonly ushort Width;
        public readonly ushort Height;
    }
}
