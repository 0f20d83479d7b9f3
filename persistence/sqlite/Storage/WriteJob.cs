namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// An atomic unit of work for the writer. <see cref="Completion"/> completes when it is durable or has failed.
/// </summary>
/// <param name="persistenceId">The persistence ID whose reads must wait for this job, or null.</param>
/// <param name="rows">The number of rows. A job with none only waits for earlier jobs.</param>
/// <param name="run">
/// Runs the statements and rolls them back if one fails. It is called again in its own transaction if the group commit
/// fails.
/// </param>
internal sealed class WriteJob(
    string? persistenceId,
    int rows,
    long bytes,
    Action<WriteConnection> run,
    CancellationToken cancellationToken
)
{
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string? PersistenceId { get; } = persistenceId;

    public int Rows { get; } = rows;

    public long Bytes { get; } = bytes;

    /// <summary>Whether the job runs alone and outside a transaction, as VACUUM and checkpoints require.</summary>
    public bool IsStandalone { get; init; }

    /// <summary>Whether the job may complete before it is on disk.</summary>
    public bool IsProvisional { get; init; }

    public Task Completion => _completion.Task;

    /// <summary>This job's error, held until all jobs in the same group commit have finished.</summary>
    public Exception? Failure { get; set; }

    public void Run(WriteConnection connection)
    {
        // The caller has already timed out and stopped, so do not store a write that it considers failed.
        cancellationToken.ThrowIfCancellationRequested();
        run(connection);
    }

    public void Complete(Exception? failure)
    {
        if (failure is OperationCanceledException)
            _completion.TrySetCanceled(cancellationToken);
        else if (failure is not null)
            _completion.TrySetException(failure);
        else
            _completion.TrySetResult();
    }
}
