using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Testing.Internal;

/// <summary>Records the filters of a <see cref="FakeKernel"/>, which carries no traffic. Thread-safe.</summary>
public sealed class FakeFilterTables(FakeKernel kernel) : IFilterTables, ISharedGroups
{
    private readonly System.Collections.Concurrent.ConcurrentDictionary<EndpointId, ContainerFilter> _containers = [];

    public IReadOnlyDictionary<EndpointId, ContainerFilter> Containers => _containers;

    public HostFilter Host { get; private set; } = HostFilter.Empty;

    public ImmutableArray<Quarantine> Quarantines { get; private set; } = [];

    /// <summary>The shared groups, or null until they are created.</summary>
    public GroupMembers? Shared { get; private set; }

    /// <summary>The error of every write, or null.</summary>
    public KernelFault? Fault { get; set; }

    /// <summary>The denials that each container reports. The time of one, if set, determines its idle time.</summary>
    public ImmutableArray<Denial> Denials { get; set; } = [];

    /// <summary>Called before each write to a container.</summary>
    public Action<ContainerFilter>? OnApply { get; set; }

    public FilterResult Apply(ContainerFilter container, FilterMode mode)
    {
        OnApply?.Invoke(container);
        if (container.Filter is null)
            _containers.TryRemove(container.Endpoint, out _);
        if (
            Fault is not null
            || container.Filter is null
            || kernel.ResolveSandbox(container.Sandbox.Path).Sandbox is not { } sandbox
        )
        {
            return new(container.Filter is null ? null : Fault);
        }
        var alias = Ownership.SlaveAlias(container.Network, container.Endpoint);
        var hasLink = ((IKernel)kernel).ObserveSandbox(sandbox).Slaves.Any(s => s.Link.Alias == alias);
        var wasMissing = hasLink && !_containers.ContainsKey(container.Endpoint);
        if (hasLink || mode == FilterMode.Prepare)
            _containers[container.Endpoint] = container;
        return new(null)
        {
            HasSandbox = true,
            HasLink = hasLink,
            WasMissing = wasMissing,
        };
    }

    public FilterResult Apply(HostFilter host, FilterMode mode)
    {
        if (Fault is not null)
            return new(Fault);
        var wasMissing = Host.Endpoints.IsEmpty && !host.Endpoints.IsEmpty;
        Host = host;
        return new(null) { WasMissing = wasMissing };
    }

    public KernelFault? Apply(IReadOnlyCollection<Quarantine> quarantines, bool keepsOthers)
    {
        if (Fault is null)
            Quarantines = [.. quarantines];
        return quarantines.Count > 0 ? Fault : null;
    }

    public ISharedGroups? OpenSharedGroups(HostId host, bool creates) => creates || Shared is not null ? this : null;

    public KernelFault? Update(GroupMembers members, bool keepsPeers, bool keepsOthers)
    {
        if (Fault is null)
            Shared = members;
        return Fault;
    }

    public KernelFault? Probe() => Fault;

    public bool HasLostConnections() => false;

    public ImmutableArray<Denial> ReadDenials(ContainerFilter? container) =>
        container is null
            ? []
            : [.. Denials.Select(d => d with { Idle = TimeProvider.System.GetUtcNow() - d.Last ?? d.Idle })];

    public IDisposable? Watch(Action onDeleted) => null;

    public void Dispose() { }
}
