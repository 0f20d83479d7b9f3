using System.Collections.Immutable;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime;

/// <summary>
/// Holds the shared <see cref="HostView"/>. Each persistent actor updates it before announcing an event. It is a plain
/// object rather than an actor, so code that reacts to an event always finds it in the view, regardless of message
/// order.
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
