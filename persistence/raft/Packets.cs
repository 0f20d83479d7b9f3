namespace IpvlanActors.Raft;

/// <summary>Splits requests into packets that fit a cluster message, and joins them again.</summary>
internal sealed class Packets(ReplicaHost host)
{
    /// <summary>The version of raft.proto. Voters ignore other versions, so add fields instead of raising it.</summary>
    public const uint Version = 1;

    private const int MaxDataBytes = 256 * 1024;

    /// <summary>The time that the recipient may take to store each packet's worth of a large request.</summary>
    private static readonly TimeSpan TimePerPacket = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The timeout for a host that may be slow. Replacing it as the leader would only add to the load.
    /// </summary>
    private static readonly TimeSpan SlowTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Exceeds TCP's minimum retransmission timeout, after which a dead host no longer counts as slow.
    /// </summary>
    public static readonly TimeSpan SlowCheckInterval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private (ByteString Transfer, MemoryStream Data)? _incoming;

    public bool MayBeSlow(HostId peer) => host.MayBeSlow(peer);

    /// <param name="timeout">Extended while the recipient may be slow.</param>
    /// <returns>The reply, or null if there is none.</returns>
    public async Task<Wire.Reply?> Send(HostId to, Wire.Request request, TimeSpan timeout)
    {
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

    /// <returns>The request that the packet completes, or null.</returns>
    public Wire.Request? Receive(ReadOnlySpan<byte> bytes)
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
        if (!MayBeSlow(to))
            return await host.Send(to, packet, timeout);
        var reply = host.Send(to, packet, timeout + SlowTimeout);
        for (var wait = timeout; ; wait = SlowCheckInterval)
        {
            try
            {
                return await reply.WaitAsync(wait);
            }
            catch (TimeoutException) when (!reply.IsFaulted && MayBeSlow(to))
            {
                // The host's kernel has acknowledged the packet.
            }
        }
    }
}
