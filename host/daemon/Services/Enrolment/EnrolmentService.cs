using System.Threading.Channels;
using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Owns the enrolment components, and runs one membership change at a time.</summary>
internal sealed class EnrolmentService
{
    /// <summary>Leaves time for a rollback within the timeout of ipvlanctl.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(45);

    /// <summary>Holds an item while an operation runs.</summary>
    private readonly Channel<bool> _running = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public EnrolmentService(DaemonContext daemon)
    {
        Context = new(daemon);
        AuthorityKey = new(Context);
        Server = new(Context, AuthorityKey);
    }

    public EnrolmentContext Context { get; }

    public AuthorityKey AuthorityKey { get; }

    public EnrolmentServer Server { get; }

    /// <summary>Completes when the host has left its cluster and the node must restart.</summary>
    public Task WhenLeft => _left.Task;

    /// <inheritdoc cref="LeaveHandler.Handle"/>
    public Task<bool> Leave(bool force, CancellationToken cancel) =>
        RunExclusive(
            async deadline => await new LeaveHandler(Context).Handle(force, deadline) && _left.TrySetResult(),
            cancel
        );

    /// <param name="operation">Receives its deadline.</param>
    /// <param name="cancel">Cancels only the wait for other operations.</param>
    public async Task<T> RunExclusive<T>(Func<CancellationToken, Task<T>> operation, CancellationToken cancel)
    {
        await _running.Writer.WriteAsync(true, cancel);
        try
        {
            if (WhenLeft.IsCompleted)
                throw new EnrolmentException(RefusalCodes.NotReady, "this host is leaving its cluster. Retry shortly.");
            using var deadline = new CancellationTokenSource(Timeout);
            return await operation(deadline.Token);
        }
        finally
        {
            Context.Progress = "";
            _running.Reader.TryRead(out _);
        }
    }
}
