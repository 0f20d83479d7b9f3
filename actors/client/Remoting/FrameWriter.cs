using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Writes frames in order without blocking. An idle writer sends on the caller's thread and holds no buffer. Frames
/// that arrive during a write are queued and sent together. A failed write closes the stream.
/// </summary>
internal sealed class FrameWriter(Stream stream, long maxQueuedBytes)
{
    private const int BatchBytes = 64 * 1024;

    private readonly Lock _lock = new();
    private readonly Queue<ByteString> _queue = new();
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _queuedBytes;
    private bool _isWriting;
    private bool _isCompleted;

    /// <summary>Sends or queues a frame. Discards it if the writer has completed or failed.</summary>
    /// <returns>False if the queue is full.</returns>
    public bool TryWrite(ByteString frame)
    {
        lock (_lock)
        {
            if (_isCompleted)
                return true;
            if (_queuedBytes + SizeOf(frame) > maxQueuedBytes)
                return false;
            _queue.Enqueue(frame);
            _queuedBytes += SizeOf(frame);
            if (_isWriting)
                return true;
            _isWriting = true;
        }

        _ = Drain();
        return true;
    }

    /// <summary>Stops accepting frames, and waits until the queue has been written or a write has failed.</summary>
    public Task Complete(CancellationToken cancel)
    {
        lock (_lock)
        {
            _isCompleted = true;
            return _isWriting ? _drained.Task.WaitAsync(cancel) : Task.CompletedTask;
        }
    }

    private static int SizeOf(ByteString frame) => FrameReader.HeaderBytes + frame.Length;

    private async Task Drain()
    {
        try
        {
            while (TakeBatch() is { Array: { } buffer } batch)
            {
                await stream.WriteAsync(batch.AsMemory()).ConfigureAwait(false);
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }
        catch (Exception e) when (Tcp.IsDisconnect(e))
        {
            lock (_lock)
            {
                _isCompleted = true;
                _queue.Clear();
            }

            _drained.TrySetResult();
            await stream.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <returns>Encoded frames in a pooled array, or a segment without an array if the writer is now idle.</returns>
    private ArraySegment<byte> TakeBatch()
    {
        lock (_lock)
        {
            if (!_queue.TryPeek(out var first))
            {
                _isWriting = false;
                if (_isCompleted)
                    _drained.TrySetResult();
                return default;
            }

            var buffer = ArrayPool<byte>.Shared.Rent(Math.Max(SizeOf(first), (int)Math.Min(_queuedBytes, BatchBytes)));
            var length = 0;
            while (_queue.TryPeek(out var frame) && length + SizeOf(frame) <= buffer.Length)
            {
                BinaryPrimitives.WriteInt32LittleEndian(buffer.AsSpan(length), frame.Length);
                frame.CopyTo(buffer, length + FrameReader.HeaderBytes);
                length += SizeOf(_queue.Dequeue());
            }

            _queuedBytes -= length;
            return new(buffer, 0, length);
        }
    }
}
