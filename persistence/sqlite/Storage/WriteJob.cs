namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// An atomic unit of work for the writer. <see cref="Done"/> completes when it is durable or has failed.
/// </summary>
/// <param name="persistenceId">The ID whose reads must wait for this job, or null.</param>
/// <param name="rows">The number of rows. A job with none only waits for earlier jobs.</param>
/// <param name="run">
/// Runs the statements and rolls them back if one fails. It is called again on its own if its group fails.
/// </param>
internal sealed class WriteJob(
    string? persistenceId,
    int rows,
    long bytes,
    Action<WriteConnection> run,
    CancellationToken abandoned
)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string? PersistenceId { get; } = persistenceId;

    public int Rows { get; } = rows;

    public long Bytes { get; } = bytes;

    public Task Done => _done.Task;

    /// <summary>This job's own error, held until its group completes.</summary>
    public Exception? Failure { get; set; }

    public void Run(WriteConnection connection)
    {
        // The caller has already timed out and stopped, so do not store a write that it considers failed.
        abandoned.ThrowIfCancellationRequested();
        run(connection);
    }

    public void Settle(Exception? failure)
    {
        if (failure is OperationCanceledException)
            _done.TrySetCanceled(abandoned);
        else if (failure is not null)
            _done.TrySetException(failure);
        else
            _done.TrySetResult();
    }
}
