using System.Collections.Immutable;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime;

/// <summary>
/// Holds this host's current state (<see cref="HostView"/>). Actors update it synchronously before they publish an
/// event, so subscribers always see state that includes the event, regardless of message order.
/// </summary>
public sealed class HostViewStore(HostView loaded)
{
    private readonly ChangeSignal _changed = new();
    private HostView _current = loaded;

    public HostView Current => Volatile.Read(ref _current);

    /// <inheritdoc cref="ChangeSignal.Next"/>
    public Task NextChange => _changed.Next;

    public void Update(Func<HostView, HostView> change)
    {
        if (ImmutableInterlocked.Update(ref _current, change))
            _changed.Raise();
    }
}
