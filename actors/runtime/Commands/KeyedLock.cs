namespace IpvlanActors.Runtime.Commands;

/// <summary>Runs work for the same key sequentially, in call order. Different keys run in parallel.</summary>
internal sealed class KeyedLock<TKey>
    where TKey : notnull
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TKey, Task> _last = [];

    public async Task<T> Run<T>(TKey key, Func<Task<T>> work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var previous = Enqueue(key, done.Task);
        try
        {
            await previous;
            return await work();
        }
        finally
        {
            Remove(key, done.Task);
            done.SetResult();
        }
    }

    private Task Enqueue(TKey key, Task work)
    {
        lock (_lock)
        {
            var previous = _last.GetValueOrDefault(key, Task.CompletedTask);
            _last[key] = work;
            return previous;
        }
    }

    private void Remove(TKey key, Task work)
    {
        lock (_lock)
        {
            if (_last[key] == work)
                _last.Remove(key);
        }
    }
}
