namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Limits the clients of all relayed ports together, which protects the daemon's memory and descriptors. At the limit,
/// the port with the most clients loses its least recently active one, so that no port can lock out another.
/// Thread-safe.
/// </summary>
/// <param name="replacesOwn">Whether the busiest port may also replace its own clients. UDP flows never end.</param>
internal sealed class RelayClients(int limit, bool replacesOwn)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<object, HashSet<RelayClient>> _byPort = [];
    private int _count;

    /// <summary>Admits a client, and ends another one if that is necessary and fair.</summary>
    /// <returns>False if there is no room for the client.</returns>
    public bool TryAdd(RelayClient client)
    {
        RelayClient? replaced = null;
        lock (_lock)
        {
            if (_count >= limit)
            {
                var busiest = _byPort.Values.MaxBy(clients => clients.Count)!;
                if (!replacesOwn && busiest.Count <= (_byPort.GetValueOrDefault(client.Port)?.Count ?? 0) + 1)
                    return false;
                Remove(replaced = busiest.MinBy(c => c.LastActive)!);
            }

            _byPort.TryAdd(client.Port, []);
            _byPort[client.Port].Add(client);
            _count++;
        }

        replaced?.End();
        return true;
    }

    /// <summary>Frees a client's place, unless another client has taken it.</summary>
    public void Remove(RelayClient client)
    {
        lock (_lock)
        {
            if (!_byPort.TryGetValue(client.Port, out var clients) || !clients.Remove(client))
                return;
            _count--;
            if (clients.Count == 0)
                _byPort.Remove(client.Port);
        }
    }
}

/// <summary>A TCP connection or a UDP flow of a relayed port.</summary>
/// <param name="end">Stops relaying for this client. It may be called after the client has ended.</param>
internal sealed class RelayClient(object port, Action end)
{
    public object Port => port;

    /// <summary>The <see cref="System.Diagnostics.Stopwatch"/> timestamp of the last data.</summary>
    public long LastActive { get; private set; } = TimeProvider.System.GetTimestamp();

    public void OnData() => LastActive = TimeProvider.System.GetTimestamp();

    public void End() => end();
}
