namespace IpvlanActors.Runtime;

/// <summary>Notifies waiters that a value has changed. Signaling is cheap when there are no waiters.</summary>
internal sealed class ChangeSignal
{
    private TaskCompletionSource? _next;

    /// <summary>Completes at the next change. Get it before you read the value, or you may miss a change.</summary>
    public Task Next
    {
        get
        {
            var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _next, next, null) ?? next).Task;
        }
    }

    /// <summary>Wakes all waiters. Call this after writing the value.</summary>
    public void Raise() => Interlocked.Exchange(ref _next, null)?.SetResult();
}
