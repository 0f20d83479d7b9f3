using System.Collections.Concurrent;
using IpvlanActors.Domain.Flows;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>The connections and counters of a simulated kernel, which has none unless a test sets them.</summary>
public sealed class FakeFlowReader : IFlowReader
{
    /// <summary>The connections that every namespace knows.</summary>
    public IReadOnlyList<SeenConnection> Connections { get; set; } = [];

    /// <summary>The counters by the path of the namespace.</summary>
    public ConcurrentDictionary<string, LinkCounters> Counters { get; } = new();

    /// <summary>Called with the path of each container's namespace before it is read.</summary>
    public Action<string>? OnRead { get; set; }

    public LinkCounters? ReadCounters(Sandbox sandbox, string alias)
    {
        OnRead?.Invoke(sandbox.Path);
        return Counters.GetValueOrDefault(sandbox.Path, new(0, 0, 0, 0, 0));
    }

    public IReadOnlyList<SeenConnection>? ReadContainer(Sandbox sandbox, string alias, bool addsSockets)
    {
        OnRead?.Invoke(sandbox.Path);
        return Connections;
    }

    public IReadOnlyList<SeenConnection> ReadHost() => Connections;

    public void Dispose() { }
}
