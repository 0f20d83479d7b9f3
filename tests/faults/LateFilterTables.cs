using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// A deliberate bug: reports success for a container's stricter filter, but installs it only after 20 s. See
/// FaultInjection.cs.
/// </summary>
internal sealed class LateFilterTables(IFilterTables tables) : IFilterTables
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private readonly Dictionary<EndpointId, (ContainerFilter Container, FilterResult Result)> _installed = [];
    private readonly Dictionary<EndpointId, ContainerFilter> _delayed = [];

    public FilterResult Apply(ContainerFilter container, FilterMode mode)
    {
        lock (_lock)
        {
            var id = container.Endpoint;
            if (container.Filter is null || !_installed.TryGetValue(id, out var last) || !IsStricter(last.Container))
                return Install(container, mode);
            if (!_delayed.ContainsKey(id))
                _ = InstallLater(id);
            _delayed[id] = container;
            return last.Result with { HasChanged = false, WasMissing = false };
        }

        bool IsStricter(ContainerFilter other) => CountGrants(container) < CountGrants(other);
    }

    public FilterResult Apply(HostFilter host, FilterMode mode) => Locked(() => tables.Apply(host, mode));

    public KernelFault? Apply(IReadOnlyCollection<Quarantine> quarantines, bool keepsOthers) =>
        Locked(() => tables.Apply(quarantines, keepsOthers));

    public ISharedGroups? OpenSharedGroups(HostId host, bool creates) => null;

    public KernelFault? Probe() => Locked(tables.Probe);

    public bool HasLostConnections() => Locked(tables.HasLostConnections);

    public ImmutableArray<Denial> ReadDenials(ContainerFilter? container) =>
        Locked(() => tables.ReadDenials(container));

    public IDisposable? Watch(Action onDeleted) => Locked(() => tables.Watch(onDeleted));

    public void Dispose()
    {
        lock (_lock)
        {
            _delayed.Clear();
            tables.Dispose();
        }
    }

    private static int CountGrants(ContainerFilter container) =>
        container.Filter?.Addresses.Sum(a => a.Inbound.Grants.Length + a.Outbound.Grants.Length) ?? 0;

    private FilterResult Install(ContainerFilter container, FilterMode mode)
    {
        var result = tables.Apply(container, mode);
        _installed[container.Endpoint] = (container, result);
        _delayed.Remove(container.Endpoint);
        return result;
    }

    private async Task InstallLater(EndpointId id)
    {
        await Task.Delay(Delay);
        lock (_lock)
        {
            if (_delayed.TryGetValue(id, out var container))
                Install(container, FilterMode.Update);
        }
    }

    private T Locked<T>(Func<T> call)
    {
        lock (_lock)
            return call();
    }
}
