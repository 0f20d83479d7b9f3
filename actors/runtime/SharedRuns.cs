namespace IpvlanActors.Runtime;

/// <summary>
/// Runs one operation per key at a time. Callers that arrive during a run share the next one, so every caller gets a
/// run that started after its call.
/// </summary>
internal sealed class SharedRuns<TKey>
    where TKey : notnull
{
    private readonly Lock _lock = new();

    /// <summary>The keys with a run in progress, each with its next run, or null if no caller is waiting.</summary>
    private readonly Dictionary<TKey, TaskCompletionSource?> _next = [];

    /// <param name="operation">Must be equivalent in all calls with this key.</param>
    public Task Run(TKey key, Func<Task> operation)
    {
        var run = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (!_next.TryAdd(key, null))
                return (_next[key] ??= run).Task;
        }

        _ = RunWhileRequested(key, operation, run);
        return run.Task;
    }

    private async Task RunWhileRequested(TKey key, Func<Task> operation, TaskCompletionSource first)
    {
        for (var run = first; run is not null; run = TakeNext(key))
        {
            try
            {
                await operation();
                run.SetResult();
            }
            catch (Exception e)
            {
                run.SetException(e);
            }
        }
    }

    private TaskCompletionSource? TakeNext(TKey key)
    {
        lock (_lock)
        {
            if (_next.Remove(key, out var next) && next is not null)
                _next[key] = null;
            return next;
        }
    }
}
