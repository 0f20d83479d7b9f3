using IpvlanActors.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>
/// Splits requests into packets that fit a cluster message, and joins them again. A request waits for as long as its
/// recipient is storing it. A host whose disk hangs neither sends nor replies, so the others treat it as down.
/// </summary>
internal sealed class Packets(ReplicaHost host, DiskMonitor disk)
{
    /// <summary>The version of raft.proto. Voters ignore other versions, so add fields instead of raising it.</summary>
    public const uint Version = 1;

    private const int MaxDataBytes = 256 * 1024;

    /// <summary>The time that the recipient may take to store each packet's worth of a large request.</summary>
    private static readonly TimeSpan TimePerPacket = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The timeout for a host that may be slow. Replacing it as the leader would only add to the load.
    /// </summary>
    public static readonly TimeSpan SlowTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The longest extension of a timeout. A vote takes two commits.</summary>
    public static readonly TimeSpan MaxWait = 2 * DiskMonitor.MaxHangTime;

    /// <summary>
    /// Exceeds TCP's minimum retransmission timeout, after which a dead host no longer counts as slow.
    /// </summary>
    public static readonly TimeSpan SlowCheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>An empty request, which checks whether the recipient is busy.</summary>
    private static readonly byte[] BusyQuery = new Wire.Packet { Version = Version }.ToByteArray();

    private readonly Lock _lock = new();
    private int _handling;
    private (ByteString Transfer, MemoryStream Data)? _incoming;

    public DiskMonitor Disk => disk;

    /// <param name="timeout">Extended while the recipient is storing a request, or may be overloaded.</param>
    /// <returns>The reply, or null if there is none.</returns>
    public async Task<Wire.Reply?> Send(HostId to, Wire.Request request, TimeSpan timeout)
    {
        if (disk.IsHung)
            return null;
        var data = request.ToByteArray();
        var transfer = data.Length > MaxDataBytes ? Guid.NewGuid().ToBytes() : ByteString.Empty;
        try
        {
            for (var offset = 0; ; offset += MaxDataBytes)
            {
                var length = Math.Min(MaxDataBytes, data.Length - offset);
                var packet = new Wire.Packet
                {
                    Version = Version,
                    Transfer = transfer,
                    Offset = offset,
                    HasMore = offset + length < data.Length,
                    Data = UnsafeByteOperations.UnsafeWrap(data.AsMemory(offset, length)),
                };
                var extra = packet.HasMore ? TimeSpan.Zero : TimePerPacket * (offset / MaxDataBytes);
                var reply = await SendPacket(to, packet.ToByteArray(), timeout + extra);
                if (!packet.HasMore)
                    return Wire.Reply.Parser.ParseFrom(reply);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Handles the request that the packet completes, and returns the reply.</summary>
    public async Task<byte[]> Receive(byte[] packet, Func<Wire.Request, Task<byte[]>> handle)
    {
        if (disk.IsHung || Join(packet) is not { } request)
            return [];
        if (request is not { Group: not null, Sender: not null })
            return new Wire.Reply { IsBusy = Volatile.Read(ref _handling) > 0 }.ToByteArray();
        Interlocked.Increment(ref _handling);
        try
        {
            return await handle(request);
        }
        finally
        {
            Interlocked.Decrement(ref _handling);
        }
    }

    private static async Task<bool> EndsWithin(Task task, TimeSpan time)
    {
        await task.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    /// <returns>The request that the packet completes, or null.</returns>
    private Wire.Request? Join(ReadOnlySpan<byte> bytes)
    {
        var packet = Wire.Packet.Parser.ParseFrom(bytes);
        if (packet.Version != Version)
            return null;
        if (packet.Transfer.IsEmpty)
            return Wire.Request.Parser.ParseFrom(packet.Data);
        lock (_lock)
        {
            if (packet.Offset == 0)
                _incoming = (packet.Transfer, new());
            if (_incoming is not var (transfer, data) || transfer != packet.Transfer || data.Length != packet.Offset)
                return null;
            data.Write(packet.Data.Span);
            if (packet.HasMore)
                return null;
            _incoming = null;
            return Wire.Request.Parser.ParseFrom(data.GetBuffer(), 0, (int)data.Length);
        }
    }

    private async Task<byte[]> SendPacket(HostId to, byte[] packet, TimeSpan timeout)
    {
        var reply = host.Send(to, packet, timeout + MaxWait);
        while (!await EndsWithin(reply, timeout / 2))
        {
            var query = host.Send(to, BusyQuery, timeout);
            if (await EndsWithin(reply, timeout / 2))
                break;
            if (query.IsCompletedSuccessfully && Wire.Reply.Parser.ParseFrom(await query).IsBusy)
                continue;
            for (var waited = TimeSpan.Zero; !reply.IsCompleted; waited += SlowCheckInterval)
            {
                if (waited >= SlowTimeout || !host.MayBeSlow(to))
                    throw new TimeoutException();
                await EndsWithin(reply, SlowCheckInterval);
            }
        }

        return await reply;
    }
}
