using System.Buffers.Binary;
using Google.Protobuf;

namespace IpvlanActors.Client.Remoting;

/// <summary>Reads Akka.Remote frames: a 4-byte little-endian length, followed by that many bytes.</summary>
internal sealed class FrameReader(Stream stream)
{
    public const int HeaderBytes = sizeof(uint);

    private readonly byte[] _buffer = new byte[2048];
    private Memory<byte> _unread;

    /// <returns>The next frame, or null if the stream ended between frames.</returns>
    /// <exception cref="InvalidDataException">The frame is longer than <paramref name="maxBytes"/>.</exception>
    /// <exception cref="EndOfStreamException">The stream ended inside a frame.</exception>
    public async ValueTask<ByteString?> Read(int maxBytes, CancellationToken cancel)
    {
        while (_unread.Length < HeaderBytes)
        {
            _unread.CopyTo(_buffer);
            var count = await stream.ReadAsync(_buffer.AsMemory(_unread.Length), cancel).ConfigureAwait(false);
            if (count == 0)
                return _unread.IsEmpty ? null : throw new EndOfStreamException();
            _unread = _buffer.AsMemory(0, _unread.Length + count);
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(_unread.Span);
        if (length > maxBytes)
            throw new InvalidDataException($"sent a frame of {length} bytes, but the limit is {maxBytes}");

        var frame = new byte[length];
        var buffered = Math.Min(frame.Length, _unread.Length - HeaderBytes);
        _unread.Slice(HeaderBytes, buffered).CopyTo(frame);
        _unread = _unread[(HeaderBytes + buffered)..];
        await stream.ReadExactlyAsync(frame.AsMemory(buffered), cancel).ConfigureAwait(false);
        return UnsafeByteOperations.UnsafeWrap(frame);
    }
}
