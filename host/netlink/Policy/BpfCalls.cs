using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace IpvlanActors.Netlink.Policy;

/// <summary>The commands of bpf(2) for a hash map that is used as a set, and for programs that look into it.</summary>
internal static unsafe partial class BpfCalls
{
    private const uint HashMap = 1;
    private const uint SocketFilter = 1;
    private const int NameLength = 16;

    private enum Command
    {
        CreateMap = 0,
        UpdateElement = 2,
        DeleteElement = 3,
        GetNextKey = 4,
        LoadProgram = 5,
        GetNextMapId = 12,
        OpenMap = 14,
        GetInfo = 15,
    }

    /// <summary>
    /// Preallocates the elements. Otherwise the kernel takes them from a small cache that it refills asynchronously,
    /// and a burst of additions can fail with ENOMEM.
    /// </summary>
    public static SafeFileHandle CreateMap(string name, uint keyLength, uint capacity)
    {
        Span<uint> request = [HashMap, keyLength, 1, capacity, 0, 0, 0, 0, 0, 0, 0];
        Encoding.ASCII.GetBytes(name, MemoryMarshal.AsBytes(request[7..]));
        return ToHandle(Call(Command.CreateMap, request), "bpf(BPF_MAP_CREATE)");
    }

    /// <summary>Returns the hash map with this name and key length, or null.</summary>
    public static SafeFileHandle? FindMap(string name, uint keyLength)
    {
        for (Span<uint> ids = [0, 0]; Call(Command.GetNextMapId, ids) == 0; ids[0] = ids[1])
        {
            if (Call<uint>(Command.OpenMap, [ids[1]]) is not (>= 0 and var fd))
                continue;
            var map = new SafeFileHandle(fd, ownsHandle: true);
            if (Describe(map) is var info && (info.Type, info.KeyLength, info.Name) == (HashMap, keyLength, name))
                return map;
            map.Dispose();
        }

        return null;
    }

    public static (uint Type, uint Id, uint KeyLength, string Name) Describe(SafeFileHandle map)
    {
        // struct bpf_map_info begins with six numbers and the name.
        const uint Length = (6 * sizeof(uint)) + NameLength;
        var info = stackalloc uint[(int)Length / sizeof(uint)];
        if (Call<ulong>(Command.GetInfo, [GetNumber(map) | ((ulong)Length << 32), (ulong)info]) != 0)
            throw GetLastError("bpf(BPF_OBJ_GET_INFO_BY_FD)");
        return (info[0], info[1], info[2], Marshal.PtrToStringUTF8((nint)(info + 6))!);
    }

    public static List<byte[]> ReadKeys(SafeFileHandle map, int length)
    {
        var keys = new List<byte[]>();
        for (var next = new byte[length]; Call(Command.GetNextKey, map, keys.LastOrDefault(), next); next = [.. next])
            keys.Add(next);
        return keys;
    }

    /// <summary>Returns the error, or null.</summary>
    public static KernelFault? Add(SafeFileHandle map, byte[] key) =>
        Call(Command.UpdateElement, map, key, [1]) ? null : GetLastError("bpf(BPF_MAP_UPDATE_ELEM)").Fault;

    /// <summary>Fails only if the key is missing.</summary>
    public static void Remove(SafeFileHandle map, byte[] key) => Call(Command.DeleteElement, map, key, null);

    public static SafeFileHandle LoadFilter(ulong[] instructions)
    {
        byte license = 0;
        fixed (ulong* code = instructions)
        {
            Span<ulong> request = [SocketFilter | ((ulong)instructions.Length << 32), (ulong)code, (ulong)&license];
            return ToHandle(Call(Command.LoadProgram, request), "bpf(BPF_PROG_LOAD)");
        }
    }

    public static uint GetNumber(SafeFileHandle file) => (uint)file.DangerousGetHandle();

    private static NetlinkException GetLastError(string operation) =>
        new(Errno.Fault(Marshal.GetLastPInvokeError(), operation));

    private static SafeFileHandle ToHandle(nint result, string operation) =>
        result < 0 ? throw GetLastError(operation) : new(result, ownsHandle: true);

    private static bool Call(Command command, SafeFileHandle map, byte[]? key, byte[]? value)
    {
        fixed (
            byte* first = key,
                second = value
        )
        {
            return Call<ulong>(command, [GetNumber(map), (ulong)first, (ulong)second]) == 0;
        }
    }

    /// <param name="request">The start of a union bpf_attr. The kernel takes the rest to be zero.</param>
    private static nint Call<T>(Command command, Span<T> request)
        where T : unmanaged
    {
        var number = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 321 : 280;
        fixed (T* attributes = request)
            return SystemCall(number, (nint)command, attributes, request.Length * sizeof(T));
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint SystemCall(nint number, nint command, void* attributes, nint length);
}
