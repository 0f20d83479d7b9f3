using System.Collections.Concurrent;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// Serializes operations per persistence ID, while different IDs run concurrently. Recovery therefore sees every
/// earlier write for its ID, including one that the actor has timed out on.
/// </summary>
internal sealed class PerIdQueue
{
    private readonly ConcurrentDictionary<string, Task> _last = new(StringComparer.Ordinal);

    /// <summary>
    /// Queues the work. Only the plugin's actor calls this, so the code before the first await never runs concurrently.
    /// </summary>
    public async Task<T> Enqueue<T>(string id, Func<Task<T>> work)
    {
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var previous = _last.GetValueOrDefault(id, Task.CompletedTask);
        _last[id] = completion.Task;
        try
        {
            await previous;
            return await work();
        }
        finally
        {
            _last.TryRemove(new(id, completion.Task));
            completion.SetResult();
        }
    }
}
