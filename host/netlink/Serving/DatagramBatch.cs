using System.Buffers.Binary;
using System.Runtime.InteropServices;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Serving;

/// <summary>Receives a batch of datagrams with one system call, and sends the responses with another.</summary>
internal sealed unsafe partial class DatagramBatch : IDisposable
{
    private const int Capacity = 32;

    // sizeof(sockaddr_in6) rounded up, and the offsets of the port, sin_addr and sin6_addr.
    private const int AddressSize = 32;
    private const int PortOffset = 2;
    private const int V4AddressOffset = 4;
    private const int V6AddressOffset = 8;

    private readonly int _size;

    // Each array has the requests in its first half and the responses in its second.
    private readonly Message* _messages = (Message*)NativeMemory.AllocZeroed(2 * Capacity, (nuint)sizeof(Message));
    private readonly Buffer* _buffers = (Buffer*)NativeMemory.AllocZeroed(2 * Capacity, (nuint)sizeof(Buffer));
    private readonly byte* _data;
    private readonly byte* _addresses = (byte*)NativeMemory.AllocZeroed(Capacity, AddressSize);

    public DatagramBatch(int maxDatagramSize)
    {
        _size = maxDatagramSize;
        _data = (byte*)NativeMemory.AllocZeroed(2 * Capacity, (nuint)_size);
        for (var i = 0; i < 2 * Capacity; i++)
        {
            _buffers[i] = new() { Start = _data + (i * _size), Length = (nuint)_size };
            _messages[i].Buffers = &_buffers[i];
            _messages[i].BufferCount = 1;
        }

        for (var i = 0; i < Capacity; i++)
            _messages[i].Address = _addresses + (i * AddressSize);
    }

    /// <summary>Responds to the datagrams waiting on a socket, up to one batch. Never blocks.</summary>
    public void Serve(int socket, DatagramHandler handler)
    {
        for (var i = 0; i < Capacity; i++)
            _messages[i].AddressLength = AddressSize;
        var received = Receive(socket, _messages, Capacity, MSG_DONTWAIT, null);
        var responses = _messages + Capacity;
        var count = 0;
        for (var i = 0; i < received; i++)
        {
            var request = &_messages[i];
            var response = &responses[count];
            var length = handler(
                new(ReadAddress(request->Address), ReadPort(request->Address)),
                new(request->Buffers->Start, (int)request->Length),
                new(response->Buffers->Start, _size)
            );
            if (length == 0)
                continue;
            response->Buffers->Length = (nuint)length;
            response->Address = request->Address;
            response->AddressLength = request->AddressLength;
            count++;
        }

        // sendmmsg stops at a datagram that it cannot send. Skip that one: its client will retry.
        for (var sent = 0; sent < count; )
            sent += Math.Max(1, Send(socket, responses + sent, (uint)(count - sent), MSG_DONTWAIT));
    }

    public void Dispose()
    {
        NativeMemory.Free(_messages);
        NativeMemory.Free(_buffers);
        NativeMemory.Free(_data);
        NativeMemory.Free(_addresses);
    }

    private static ushort ReadPort(byte* address) =>
        BinaryPrimitives.ReadUInt16BigEndian(new(address + PortOffset, sizeof(ushort)));

    private static Ip ReadAddress(byte* address) =>
        Ip.FromNetworkBytes(
            *(ushort*)address == (ushort)IpFamily.V4
                ? new ReadOnlySpan<byte>(address + V4AddressOffset, 4)
                : new ReadOnlySpan<byte>(address + V6AddressOffset, 16)
        );

    [LibraryImport("libc", EntryPoint = "recvmmsg")]
    private static partial int Receive(int socket, Message* messages, uint count, int flags, void* timeout);

    [LibraryImport("libc", EntryPoint = "sendmmsg")]
    private static partial int Send(int socket, Message* messages, uint count, int flags);

    /// <summary>struct iovec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Buffer
    {
        public byte* Start;
        public nuint Length;
    }

    /// <summary>struct mmsghdr on 64-bit Linux. The omitted fields stay zero.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    private struct Message
    {
        [FieldOffset(0)]
        public byte* Address;

        [FieldOffset(8)]
        public uint AddressLength;

        [FieldOffset(16)]
        public Buffer* Buffers;

        [FieldOffset(24)]
        public nuint BufferCount;

        [FieldOffset(56)]
        public uint Length;
    }
}
