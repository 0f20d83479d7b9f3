namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Slows down kernel changes that do not stick. Every change raises a notification, which starts another run. If the
/// change failed halfway or another program undid it, that run would repeat it immediately, without end. Each operation
/// has its own delay, so other repairs are not held up.
/// </summary>
public sealed class ChangeBackoff
{
    /// <summary>The number of times that an operation is repeated without delay.</summary>
    public const int ImmediateAttempts = 8;

    /// <summary>The delay doubles from one second up to 16 seconds.</summary>
    private const int MaxDoublings = 4;

    /// <summary>The time after its last attempt at which an operation counts as new again.</summary>
    private static readonly TimeSpan Expiry = TimeSpan.FromSeconds(30);

    private Dictionary<object, Attempts> _attempts = [];

    /// <summary>The time until the first operation deferred by the last <see cref="Select"/> is due, or null.</summary>
    public TimeSpan? NextAttemptIn { get; private set; }

    /// <summary>Forgets all attempts. After the desired state has changed, a repetition may be legitimate.</summary>
    public void Reset() => _attempts = [];

    /// <summary>Splits operations into those to apply now, which count as attempted, and those to defer.</summary>
    public (ImmutableArray<KernelOp> Due, ImmutableArray<(KernelOp Op, KernelFault Fault)> Deferred) Select(
        ImmutableArray<KernelOp> ops,
        DateTimeOffset now
    )
    {
        var previous = _attempts.Where(a => a.Value.Last <= now && now - a.Value.Last < Expiry).ToDictionary();
        (_attempts, NextAttemptIn) = ([with(previous)], null);
        var due = ImmutableArray.CreateBuilder<KernelOp>();
        var deferred = ImmutableArray.CreateBuilder<(KernelOp, KernelFault)>();
        foreach (var op in ops)
        {
            var attempts = previous.GetValueOrDefault(GetKey(op));
            if (attempts is not null && attempts.Next > now)
            {
                deferred.Add((op, attempts.Fault ?? CreateUndoneFault(op)));
                if (NextAttemptIn is null || attempts.Next - now < NextAttemptIn)
                    NextAttemptIn = attempts.Next - now;
            }
            else
            {
                due.Add(op);
                _attempts[GetKey(op)] = new((attempts?.Count ?? 0) + 1, now, null);
            }
        }

        return (due.DrainToImmutable(), deferred.DrainToImmutable());
    }

    /// <summary>Records an attempt's error, which is then reported while the operation is deferred.</summary>
    public void RecordFailure(KernelOp op, KernelFault fault)
    {
        if (_attempts.TryGetValue(GetKey(op), out var attempts))
            _attempts[GetKey(op)] = attempts with { Fault = fault };
    }

    /// <summary>Identifies an operation across runs. Slaves contain arrays, which compare by reference.</summary>
    private static object GetKey(KernelOp op) =>
        op switch
        {
            PlugSlave plug => (nameof(PlugSlave), plug.Slave.Endpoint),
            RepairSlave repair => (nameof(RepairSlave), repair.Slave.Endpoint),
            UpdateSlave update => (nameof(UpdateSlave), update.Slave.Endpoint),
            _ => op,
        };

    private static KernelFault CreateUndoneFault(KernelOp op) =>
        new(
            FaultClass.Transient,
            Errno.EAGAIN,
            $"{KernelText.Format(op)}: this change is undone repeatedly, so it is now retried with a delay. Run "
                + "'ip monitor' or 'tc monitor' to see what another program changes"
        );

    private sealed record Attempts(int Count, DateTimeOffset Last, KernelFault? Fault)
    {
        public DateTimeOffset Next =>
            Count < ImmediateAttempts ? Last : Last.AddSeconds(1 << Math.Min(Count - ImmediateAttempts, MaxDoublings));
    }
}
