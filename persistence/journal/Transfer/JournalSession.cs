using Akka.Actor;
using Akka.Configuration;

namespace IpvlanActors.Journal.Transfer;

/// <summary>Accesses a file or database journal through its plugin. There must be no other writer.</summary>
internal sealed class JournalSession : IAsyncDisposable
{
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromMinutes(2);

    private static readonly Config QuietConfig = ConfigurationFactory.ParseString(
        """
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        """
    );

    private readonly ActorSystem _system;

    public JournalSession(Config persistence) =>
        _system = ActorSystem.Create(
            "journal",
            QuietConfig.WithFallback(persistence).WithFallback(JournalSerializer.Config)
        );

    /// <exception cref="IOException">The journal cannot be read.</exception>
    public async Task<IReadOnlyList<ExportedEvent>> Read(string id) =>
        (ExportedEvent[])await Ask(id, new JournalCopyActor.Read());

    /// <summary>
    /// Appends events atomically. The caller must have read all existing events of this persistence ID.
    /// </summary>
    /// <exception cref="IOException">The journal cannot be written.</exception>
    public Task Append(string id, IReadOnlyCollection<ExportedEvent> events) =>
        Ask(id, new JournalCopyActor.Append(events));

    public async ValueTask DisposeAsync() => await _system.Terminate();

    private async Task<object> Ask(string id, object request)
    {
        var failed = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        Action<Exception> onFailure = cause => failed.TrySetResult(cause);
        var copyActor = _system.ActorOf(Props.Create<JournalCopyActor>(id, onFailure));
        try
        {
            var reply = copyActor.Ask<object>(request, OperationTimeout);
            if (await Task.WhenAny(reply, failed.Task) == reply)
                return await reply;
            var cause = await failed.Task;
            throw new IOException($"journal operation on {id} failed: {cause.GetBaseException().Message}", cause);
        }
        catch (AskTimeoutException)
        {
            throw new IOException(
                $"journal operation on {id} timed out after {OperationTimeout.TotalMinutes} minutes."
            );
        }
        finally
        {
            await copyActor.GracefulStop(OperationTimeout);
        }
    }
}
