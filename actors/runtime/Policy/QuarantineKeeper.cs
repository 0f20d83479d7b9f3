using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Blocks closed containers on the host until they have their filters. Docker before 28 creates the namespace after the
/// join, and does not wait for the daemon. Runs inside <see cref="FilterActor"/>.
/// </summary>
internal sealed class QuarantineKeeper(Lazy<IFilterTables> tables)
{
    private readonly Dictionary<EndpointId, Quarantine> _desired = [];
    private bool _isOutdated;

    /// <summary>The error of the last write, or null.</summary>
    public KernelFault? Fault { get; private set; }

    public bool Contains(EndpointId endpoint) => _desired.ContainsKey(endpoint);

    /// <param name="quarantine">The quarantine, or null to end it.</param>
    public void Set(EndpointId endpoint, Quarantine? quarantine)
    {
        _isOutdated |= quarantine != _desired.GetValueOrDefault(endpoint);
        if (quarantine is null)
            _desired.Remove(endpoint);
        else
            _desired[endpoint] = quarantine;
    }

    /// <summary>Forces the next write, because another process or a saved firewall may have left tables.</summary>
    public void Invalidate() => _isOutdated = true;

    /// <param name="keepsOthers">Whether some endpoints have not been checked since the start.</param>
    public void Write(Func<bool> keepsOthers)
    {
        if (!_isOutdated)
            return;
        var isPartial = keepsOthers();
        Fault = tables.Value.Apply(_desired.Values, isPartial);
        if (_desired.Count == 0 && Fault is { Class: FaultClass.Unsupported })
            Fault = null;
        _isOutdated = isPartial || Fault is not null;
    }
}
