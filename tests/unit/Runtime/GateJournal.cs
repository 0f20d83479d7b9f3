using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Records journal writes and blocks them until the test releases them.</summary>
internal sealed class Gate
{
    private static readonly ConditionalWeakTable<ActorSystem, Gate> Gates = [];
    private readonly Lock _lock = new();
    private readonly List<ImmutableArray<object>> _writes = [];
    private TaskCompletionSource _open = CreateOpen();

    /// <summary>The events of each requested write, including writes that have not completed.</summary>
    public ImmutableArray<ImmutableArray<object>> Writes
    {
        get
        {
            lock (_lock)
                return [.. _writes];
        }
    }

    /// <summary>Called with the id of each actor that recovers, before its first event.</summary>
    public Func<string, Task> BeforeReplay { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Writes that contain an event of this type fail.</summary>
    public Type? FailBeforeWrite { get; set; }

    /// <summary>
    /// Writes that contain an event of this type are stored but reported as failed, as after an fsync error.
    /// </summary>
    public Type? FailAfterWrite { get; set; }

    public static Gate Of(ActorSystem system) => Gates.GetOrCreateValue(system);

    public void Close()
    {
        lock (_lock)
            _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Allows pending and future writes to proceed.</summary>
    public void Open() => Current().TrySetResult();

    /// <summary>Fails pending and future writes.</summary>
    public void Break(Exception error) => Current().TrySetException(error);

    internal Task Pass(IEnumerable<object> events)
    {
        lock (_lock)
        {
            _writes.Add([.. events]);
            if (_writes[^1].Any(e => e.GetType() == FailBeforeWrite))
                throw new IOException("No space left on device");
            return _open.Task.WaitAsync(TimeSpan.FromMinutes(1));
        }
    }

    private TaskCompletionSource Current()
    {
        lock (_lock)
            return _open;
    }

    private static TaskCompletionSource CreateOpen()
    {
        var open = new TaskCompletionSource();
        open.SetResult();
        return open;
    }
}

/// <summary>
/// Akka's in-memory journal, controlled by a <see cref="Gate"/>. Write failures are reported like disk errors.
/// </summary>
internal sealed class GateJournal : MemoryJournal
{
    public static readonly Config Config = ConfigurationFactory.ParseString(
        $$"""
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.persistence.journal.plugin = "akka.persistence.journal.gate"
        akka.persistence.journal.gate {
          class = "{{typeof(GateJournal).AssemblyQualifiedName}}"
          plugin-dispatcher = "akka.actor.default-dispatcher"
        }
        """
    );

    private readonly Gate _gate = Gate.Of(Context.System);

    /// <summary>Runs the replay hook. Every recovery starts with this call, even if the actor has no events.</summary>
    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId,
        long fromSequenceNr,
        CancellationToken cancellationToken
    )
    {
        await _gate.BeforeReplay(persistenceId);
        return await base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);
    }

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages,
        CancellationToken cancellationToken
    )
    {
        var writes = messages.ToList();
        var events = writes
            .SelectMany(w => (IEnumerable<IPersistentRepresentation>)w.Payload)
            .Select(p => p.Payload)
            .ToList();
        await _gate.Pass(events);
        var written = await base.WriteMessagesAsync(writes, cancellationToken);
        return events.Any(e => e.GetType() == _gate.FailAfterWrite)
            ? throw new IOException("Input/output error")
            : written;
    }
}
