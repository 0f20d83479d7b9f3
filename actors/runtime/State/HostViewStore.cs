using System.Collections.Concurrent;

namespace IpvlanActors.Runtime.State;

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

    /// <summary>
    /// The endpoints whose actors stopped during a write. The journal may have events that the view lacks, until the
    /// actor has recovered.
    /// </summary>
    internal ConcurrentDictionary<EndpointId, bool> UncertainEndpoints { get; } = [];

    public void Update(Func<HostView, HostView> change)
    {
        if (ImmutableInterlocked.Update(ref _current, change))
            _changed.Raise();
    }
}

/// <summary>Notifies waiters that a value has changed. Signaling is cheap when there are no waiters.</summary>
internal sealed class ChangeSignal
{
    private static TaskCompletionSource? _any;
    private TaskCompletionSource? _next;

    /// <summary>Like <see cref="Next"/>, but completes when any value in this process changes.</summary>
    public static Task Any => GetTask(ref _any);

    /// <summary>Completes at the next change. Get it before you read the value, or you may miss a change.</summary>
    public Task Next => GetTask(ref _next);

    /// <summary>Wakes all waiters. Call this after writing the value.</summary>
    public void Raise()
    {
        Interlocked.Exchange(ref _next, null)?.SetResult();
        Interlocked.Exchange(ref _any, null)?.SetResult();
    }

    private static Task GetTask(ref TaskCompletionSource? source)
    {
        var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return (Interlocked.CompareExchange(ref source, next, null) ?? next).Task;
    }
}
